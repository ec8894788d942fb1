// Makes steady calls with etcd's Go client, and logs each one. ../plan.ts describes the variables and the lines.
// It is built in the module workloads/apps/go, which pins the client.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

type attemptsKey struct{}

// countAttempt runs inside the client's own interceptor, which retries.
func countAttempt(ctx context.Context, method string, request, response any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	if attempts, ok := ctx.Value(attemptsKey{}).(*int); ok {
		*attempts++
	}
	return invoke(ctx, method, request, response, conn, options...)
}

func must[Value any](value Value, err error) Value {
	if err != nil {
		panic(err)
	}
	return value
}

func milliseconds(variable string) time.Duration {
	return time.Duration(must(strconv.Atoi(os.Getenv(variable)))) * time.Millisecond
}

func call(etcd *clientv3.Client) {
	attempts, start := 0, time.Now()
	ctx := context.WithValue(context.Background(), attemptsKey{}, &attempts)
	ctx, cancel := context.WithTimeout(ctx, milliseconds("TIMEOUT_MS"))
	defer cancel()
	var err error
	if os.Getenv("REQUEST") == "put" {
		_, err = etcd.Put(ctx, "calls/go", "value")
	} else {
		_, err = etcd.Get(ctx, "calls/go")
	}
	line := map[string]any{"startMs": start.UnixMilli(), "attempts": attempts, "error": nil}
	if err != nil {
		line["error"] = err.Error()
	}
	fmt.Println(string(must(json.Marshal(line))))
}

func main() {
	config := clientv3.Config{
		Endpoints:   strings.Split(os.Getenv("ETCD_ENDPOINTS"), ","),
		DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(countAttempt)},
		Logger:      zap.NewNop(),
	}
	if os.Getenv("RETRIES") == "off" {
		// This is the number of attempts, in spite of its name.
		config.MaxUnaryRetries = 1
	}
	etcd := must(clientv3.New(config))
	for range time.Tick(milliseconds("INTERVAL_MS")) {
		go call(etcd)
	}
}
