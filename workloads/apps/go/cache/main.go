// A cache of the keys under config/, which lists them and then watches from the revision of the list.
// With BUG=on, it relies on the client to resume the watch, which the client cannot do after a compaction.
package main

import (
	"context"
	"log"
	"log/slog"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const prefix = "config/"

var hasBug = os.Getenv("BUG") == "on"

func main() {
	slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stdout, nil)))
	client, err := clientv3.NewFromURLs(strings.Split(os.Getenv("ETCD_ENDPOINTS"), ","))
	if err != nil {
		log.Fatal(err)
	}
	for {
		slog.Warn("watch ended", "error", follow(client))
		if hasBug {
			select {}
		}
		time.Sleep(time.Second)
	}
}

// follow fills the cache, and keeps it current until the watch ends.
func follow(client *clientv3.Client) error {
	// Without WithRequireLeader, a watch on a member that has lost its cluster stays open and silent.
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(client.Ctx()))
	defer cancel()

	list, err := client.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	entries := map[string]string{}
	for _, kv := range list.Kvs {
		entries[string(kv.Key)] = string(kv.Value)
	}
	slog.Info("loaded", "entries", entries)

	for response := range client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(list.Header.Revision+1)) {
		if err := response.Err(); err != nil {
			return err
		}
		for _, event := range response.Events {
			slog.Info(event.Type.String(), "key", string(event.Kv.Key), "value", string(event.Kv.Value))
		}
	}
	return ctx.Err()
}
