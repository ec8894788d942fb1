// Creates etcd's client from the settings, and decides on which member its first streams are opened.

package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

// connectTimeout is gRPC's default, which has to be repeated where its backoff is set.
const connectTimeout = 20 * time.Second

type client struct {
	*settings
	etcd *clientv3.Client
	// ctx is the parent of every call's context, and carries require-leader.
	ctx context.Context
	// ready is called once the mode has opened its streams. Only the first call has an effect.
	ready func()
}

// connect gives the client only the endpoint of CLIENT_START_ON until it is ready, and all of them from then on. A
// stream stays on its member until it fails. Left to the balancer, all instances' streams could avoid the one member
// that a fault affects.
func connect(s *settings) (*client, error) {
	config := s.config
	isPinned := len(s.startOn) > 0 && !isRestart(s)
	if isPinned {
		config.Endpoints = s.startOn
	}
	reconnect := backoff.DefaultConfig
	reconnect.BaseDelay, reconnect.MaxDelay = min(reconnect.BaseDelay, s.reconnectMax), s.reconnectMax
	config.DialOptions = []grpc.DialOption{
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: connectTimeout}),
	}
	etcd, err := clientv3.New(config)
	if err != nil {
		return nil, err
	}
	c := &client{settings: s, etcd: etcd, ctx: etcd.Ctx()}
	if s.requireLeader {
		c.ctx = clientv3.WithRequireLeader(c.ctx)
	}
	c.ready = sync.OnceFunc(func() {
		if isPinned {
			etcd.SetEndpoints(s.config.Endpoints...)
			// Without the file, a restart is only pinned like the first start.
			_ = os.WriteFile(startedFile(s), []byte(strings.Join(s.members, ",")), 0o644)
		}
		fmt.Println("ready")
	})
	etcd.Watcher = readyWatcher{etcd.Watcher, c.ready}
	return c, nil
}

// isRestart tells whether this instance has been ready before in this run, whose endpoints are its own. Its member may
// be down by now, and waiting for that one would be an outage that the client did not cause.
func isRestart(s *settings) bool {
	members, err := os.ReadFile(startedFile(s))
	return err == nil && string(members) == strings.Join(s.members, ",")
}

// startedFile is beside the program, which a plan builds into the instance's data directory.
func startedFile(s *settings) string {
	return os.Args[0] + "." + s.instance + ".started"
}

// readyWatcher reports that a watch exists. That includes the one inside Campaign, which does not return meanwhile.
type readyWatcher struct {
	clientv3.Watcher
	ready func()
}

func (w readyWatcher) Watch(ctx context.Context, key string, options ...clientv3.OpOption) clientv3.WatchChan {
	// Watch returns when the member has answered the request to create it.
	defer w.ready()
	return w.Watcher.Watch(ctx, key, options...)
}

// requestContext is the context of one unary call.
func (c *client) requestContext() (context.Context, context.CancelFunc) {
	if c.requestTimeout == 0 {
		return context.WithCancel(c.ctx)
	}
	return context.WithTimeout(c.ctx, c.requestTimeout)
}

// secure adds the login and the certificates that faultline provides for etcdctl, if the plan has any.
func secure(config *clientv3.Config, variables map[string]string) error {
	config.Username, config.Password, _ = strings.Cut(variables["ETCDCTL_USER"], ":")
	if variables["ETCDCTL_CACERT"] == "" {
		return nil
	}
	bundle, err := os.ReadFile(variables["ETCDCTL_CACERT"])
	if err != nil {
		return err
	}
	config.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
	config.TLS.RootCAs.AppendCertsFromPEM(bundle)
	if variables["ETCDCTL_CERT"] == "" {
		return nil
	}
	certificate, err := tls.LoadX509KeyPair(variables["ETCDCTL_CERT"], variables["ETCDCTL_KEY"])
	config.TLS.Certificates = []tls.Certificate{certificate}
	return err
}
