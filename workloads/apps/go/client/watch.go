// The mode `watch`: lists the keys under the prefix and prints their changes, for a plan's `view`.

package main

import (
	"context"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
)

type watcher struct {
	*client
	// next is the first revision that has not been printed. 0: the keys have to be listed.
	next int64
}

// follow returns when the client ends the watch. The next call resumes it, on the member that the balancer picks.
func (w *watcher) follow() error {
	if w.next == 0 {
		if err := w.list(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	for response := range w.etcd.Watch(ctx, w.prefix, clientv3.WithPrefix(), clientv3.WithRev(w.next)) {
		if response.CompactRevision != 0 {
			w.next = 0
		}
		if err := response.Err(); err != nil {
			return err
		}
		for _, event := range response.Events {
			if event.Type == clientv3.EventTypeDelete {
				fmt.Printf("delete %s\n", event.Kv.Key)
			} else {
				fmt.Printf("put %s %s\n", event.Kv.Key, event.Kv.Value)
			}
			w.next = event.Kv.ModRevision + 1
		}
	}
	return errors.New("the channel closed")
}

func (w *watcher) list() error {
	ctx, cancel := w.requestContext()
	defer cancel()
	response, err := w.etcd.Get(ctx, w.prefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	fmt.Println("listing at revision", response.Header.Revision)
	for _, kv := range response.Kvs {
		fmt.Printf("put %s %s\n", kv.Key, kv.Value)
	}
	w.next = response.Header.Revision + 1
	return nil
}
