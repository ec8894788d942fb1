// A billing job that works on one account at a time, under that account's mutex, and skips one that is busy.
// With BUG=on, it ignores the error of Lock, and so works without the mutex after a timeout.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	ttlSeconds  = 10
	lockTimeout = 500 * time.Millisecond
	workTime    = 2 * time.Second
)

var hasBug = os.Getenv("BUG") == "on"

func main() {
	client, err := clientv3.NewFromURLs(strings.Split(os.Getenv("ETCD_ENDPOINTS"), ","))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("started")
	for {
		for _, account := range []string{"alice", "bob"} {
			if err := bill(client, account); err != nil {
				log.Print(err)
				time.Sleep(time.Second)
			}
		}
	}
}

func bill(client *clientv3.Client, account string) error {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(ttlSeconds))
	if err != nil {
		return err
	}
	// Closing the session revokes its lease, which releases the mutex.
	defer session.Close()

	ctx, cancel := context.WithTimeout(session.Ctx(), lockTimeout)
	defer cancel()
	if err := concurrency.NewMutex(session, "billing/"+account).Lock(ctx); err != nil && !hasBug {
		return err
	}
	fmt.Println("locked", account)
	select {
	case <-time.After(workTime):
	case <-session.Done():
	}
	fmt.Println("unlocking", account)
	return nil
}
