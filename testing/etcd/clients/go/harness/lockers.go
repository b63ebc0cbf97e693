package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// The same names and steps as in testing/fault-injection/procedures/locks.ts.
const (
	lockName      = "lock"
	fencedKey     = "fenced"
	writesInATurn = 3
	lateBy        = 20 * time.Millisecond
)

// compete takes the lock again and again, until the standard input is closed.
func compete(endpoints []string, clients int) {
	var isOver atomic.Bool
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			client := connect(endpoints)
			defer client.Close()
			for !isOver.Load() {
				takeTurn(client)
			}
		})
	}
	must(io.Copy(io.Discard, os.Stdin))
	isOver.Store(true)
	all.Wait()
}

func takeTurn(client *clientv3.Client) {
	ctx := context.Background()
	session := must(concurrency.NewSession(client, concurrency.WithTTL(10)))
	mutex := concurrency.NewMutex(session, lockName)
	check(mutex.Lock(ctx))
	revision := must(client.Get(ctx, mutex.Key())).Kvs[0].CreateRevision
	write := func(kind string) {
		value := fmt.Sprintf("go %d ", revision)
		must(client.Txn(ctx).If(mutex.IsOwner()).
			Then(clientv3.OpPut(fencedKey, value+kind)).
			Else(clientv3.OpPut(fencedKey, value+"refused")).Commit())
	}
	for range writesInATurn {
		write("owner")
	}
	check(session.Close())
	time.Sleep(lateBy)
	write("late")
}
