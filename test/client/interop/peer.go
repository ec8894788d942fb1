// The Go side of main.ts: runs one command per input line with etcd's Go client, and prints one line for each.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx := context.Background()
	client := must(clientv3.New(clientv3.Config{Endpoints: os.Args[1:]}))
	session := must(concurrency.NewSession(client))
	defer session.Close()
	mutex := concurrency.NewMutex(session, "job")
	election := concurrency.NewElection(session, "primary")
	service := must(endpoints.NewManager(client, "web"))

	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		command, argument, _ := strings.Cut(input.Text(), " ")
		var result any = "ok"
		switch command {
		case "lock":
			check(mutex.Lock(ctx))
		case "try-lock":
			if err := mutex.TryLock(ctx); errors.Is(err, concurrency.ErrLocked) {
				result = "locked"
			} else {
				check(err)
			}
		case "unlock":
			check(mutex.Unlock(ctx))
		case "campaign":
			check(election.Campaign(ctx, argument))
			result = election.Rev()
		case "proclaim":
			check(election.Proclaim(ctx, argument))
		case "resign":
			check(election.Resign(ctx))
		case "leader":
			result = string(must(election.Leader(ctx)).Kvs[0].Value)
		case "register":
			record := endpoints.Endpoint{Addr: argument, Metadata: map[string]string{"from": "go"}}
			check(service.AddEndpoint(ctx, "web/"+argument, record, clientv3.WithLease(session.Lease())))
		case "list":
			result = must(service.List(ctx))
		default:
			log.Fatalf("unknown command %q", command)
		}
		fmt.Println(string(must(json.Marshal(result))))
	}
}
