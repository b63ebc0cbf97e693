// Package main is etcd's Go client for testing/fault-injection. It ends when its standard input is closed.
//
//	harness calls ENDPOINTS
//	harness holders ENDPOINTS CLIENTS TTL
//	harness lockers ENDPOINTS CLIENTS
package main

import (
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

func main() {
	endpoints := strings.Split(os.Args[2], ",")
	switch os.Args[1] {
	case "calls":
		serveCalls(endpoints)
	case "lockers":
		compete(endpoints, must(strconv.Atoi(os.Args[3])))
	default:
		hold(endpoints, must(strconv.Atoi(os.Args[3])), must(strconv.Atoi(os.Args[4])))
	}
}

// connect uses the settings of a user who wants to leave a dead host soon.
func connect(endpoints []string, options ...grpc.DialOption) *clientv3.Client {
	return must(clientv3.New(clientv3.Config{
		Endpoints: endpoints,
		// The shortest time that gRPC allows.
		DialKeepAliveTime: 10 * time.Second,
		// gRPC also sets TCP_USER_TIMEOUT to this, so a connection with unacknowledged data ends after it.
		DialKeepAliveTimeout: time.Second,
		DialOptions:          options,
		Logger:               zap.NewNop(),
	}))
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
