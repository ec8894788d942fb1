// The mode `requests`: sends one kind of request at a fixed rate. faultline measures the calls on their way.

package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// The kinds differ in what they need of a member, and in whether the client retries them: it retries only reads after
// an error that leaves the outcome unknown.
var requestKinds = map[string]func(ctx context.Context, etcd *clientv3.Client, key, value string) error{
	"put": func(ctx context.Context, etcd *clientv3.Client, key, value string) error {
		return errorOf(etcd.Put(ctx, key, value))
	},
	"txn": func(ctx context.Context, etcd *clientv3.Client, key, value string) error {
		exists := clientv3.Compare(clientv3.Version(key), ">", 0)
		return errorOf(etcd.Txn(ctx).If(exists).Then(clientv3.OpDelete(key)).Else(clientv3.OpPut(key, value)).Commit())
	},
	"get-linearizable": func(ctx context.Context, etcd *clientv3.Client, key, _ string) error {
		return errorOf(etcd.Get(ctx, key))
	},
	"get-serializable": func(ctx context.Context, etcd *clientv3.Client, key, _ string) error {
		return errorOf(etcd.Get(ctx, key, clientv3.WithSerializable()))
	},
	"grant": func(ctx context.Context, etcd *clientv3.Client, _, _ string) error {
		return errorOf(etcd.Grant(ctx, 1))
	},
	"member-list": func(ctx context.Context, etcd *clientv3.Client, _, _ string) error {
		return errorOf(etcd.MemberList(ctx))
	},
}

func errorOf[Response any](_ Response, err error) error {
	return err
}

// sendRequests never returns. It sends nothing while CLIENT_CONCURRENCY requests are unanswered.
func (c *client) sendRequests() error {
	send, key, value := requestKinds[c.request], c.prefix+c.instance, strings.Repeat("x", c.valueBytes)
	unanswered := make(chan struct{}, c.concurrency)
	for ticks := time.Tick(time.Second / time.Duration(c.rate)); ; <-ticks {
		unanswered <- struct{}{}
		go func() {
			defer func() { <-unanswered }()
			ctx, cancel := c.requestContext()
			defer cancel()
			start := time.Now()
			if err := send(ctx, c.etcd, key, value); err != nil {
				fmt.Printf("%s failed after %v: %v\n", c.request, time.Since(start).Round(time.Millisecond), err)
				return
			}
			c.ready()
		}()
	}
}
