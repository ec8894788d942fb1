// A scheduler of which one instance leads at a time. It uses etcd's election with the default TTL of 60 s.
// With BUG=on, the leader waits to be told of its successor, which it cannot be while it is cut off.
package main

import (
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

var hasBug = os.Getenv("BUG") == "on"

func main() {
	client, err := clientv3.NewFromURLs(strings.Split(os.Getenv("ETCD_ENDPOINTS"), ","))
	if err != nil {
		log.Fatal(err)
	}
	for {
		if err := lead(client, os.Getenv("FAULTLINE_INSTANCE")); err != nil {
			log.Print(err)
			time.Sleep(time.Second)
		}
	}
}

// lead campaigns, and returns when the leadership has ended.
func lead(client *clientv3.Client, name string) error {
	session, err := concurrency.NewSession(client)
	if err != nil {
		return err
	}
	defer session.Close()

	fmt.Println("campaigning")
	election := concurrency.NewElection(session, "scheduler")
	if err := election.Campaign(session.Ctx(), name); err != nil {
		return err
	}
	// Campaign also succeeds if the candidate's own key was deleted while it waited. Proclaim does not.
	if err := election.Proclaim(session.Ctx(), name); err != nil {
		return err
	}
	fmt.Println("leading with token", election.Rev())
	defer fmt.Println("stepped down")

	if hasBug {
		for leader := range election.Observe(client.Ctx()) {
			if string(leader.Kvs[0].Value) != name {
				return nil
			}
		}
	}
	// The session ends by the client's own clock, one TTL after the last keepalive.
	<-session.Done()
	return nil
}
