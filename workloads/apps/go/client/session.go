// The modes `session` and `election`, which both last as long as a session of etcd's package concurrency.

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// withSession does the work in a new session. By default the program exits if the client ends that session, as many
// services do, and the check app-exits then says which instance lost its session and when.
func (c *client) withSession(work func(*concurrency.Session) error) error {
	session, err := c.newSession()
	if err != nil {
		return err
	}
	defer session.Close()

	lost := sync.OnceFunc(func() {
		reason := fmt.Errorf("lost its session of %v: the keepalive channel closed", c.sessionTTL)
		if c.onSessionLoss == "exit" {
			exit(exitSessionLost, reason)
		}
		fmt.Println(reason)
	})
	// The work may be stuck in a call when the session ends.
	stop := context.AfterFunc(session.Ctx(), lost)
	defer stop()
	err = work(session)
	select {
	case <-session.Done():
		lost()
		return nil
	default:
		return err
	}
}

// newSession returns after the first keepalive, so that the stream of keepalives is open before the client is ready.
func (c *client) newSession() (*concurrency.Session, error) {
	ctx, cancel := c.requestContext()
	defer cancel()
	ttl := int(c.sessionTTL.Seconds())
	lease, err := c.etcd.Grant(ctx, int64(ttl))
	if err != nil {
		return nil, err
	}
	keepalives, err := c.etcd.KeepAlive(ctx, lease.ID)
	if err != nil {
		return nil, err
	}
	if _, isAlive := <-keepalives; !isAlive {
		return nil, errors.New("the first keepalive did not succeed")
	}
	return concurrency.NewSession(c.etcd, concurrency.WithLease(lease.ID), concurrency.WithTTL(ttl), concurrency.WithContext(c.ctx))
}

// register keeps a key for as long as the session lasts, as a service does for its address.
func (c *client) register(session *concurrency.Session) error {
	ctx, cancel := c.requestContext()
	defer cancel()
	if _, err := c.etcd.Put(ctx, c.prefix+c.instance, "alive", clientv3.WithLease(session.Lease())); err != nil {
		return err
	}
	fmt.Printf("registered with lease %x\n", session.Lease())
	c.ready()
	<-session.Done()
	return nil
}

// lead campaigns, and then leads until the session ends. It prints the lines for a plan's `leads`.
func (c *client) lead(session *concurrency.Session) error {
	// NewElection adds the slash.
	election := concurrency.NewElection(session, strings.TrimSuffix(c.prefix, "/"))
	if err := election.Campaign(session.Ctx(), c.instance); err != nil {
		return err
	}
	// Campaign also succeeds if the candidate's own key was deleted while it waited. Proclaim does not.
	ctx, cancel := c.requestContext()
	defer cancel()
	if err := election.Proclaim(ctx, c.instance); err != nil {
		return err
	}
	fmt.Println("leading with token", election.Rev())
	c.ready()
	<-session.Done()
	fmt.Println("stepped down")
	return nil
}
