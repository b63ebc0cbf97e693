// Package main puts many calls, cancellations and logins on one server with etcd's Go client.
// Any error ends it with status 1.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
)

var (
	endpoint = flag.String("endpoint", "127.0.0.1:2379", "host:port of the server")
	calls    = flag.Int("calls", 5000, "how many calls one client has open")
	clients  = flag.Int("clients", 1000, "how many clients log in at once")
	users    = flag.Int("users", 10, "how many users they share")
	ctx      = context.Background()
)

func main() {
	flag.Parse()
	log.SetFlags(0)
	client := connect("")
	cases := map[string]func(*clientv3.Client) string{
		"watches": watches, "locks": locks, "puts": puts, "cancels": cancels, "logins": logins,
	}
	for _, name := range flag.Args() {
		run, isKnown := cases[name]
		if !isKnown {
			log.Fatalf("there is no case %q", name)
		}
		began := time.Now()
		fmt.Printf("%s (%.1f s)\n", run(client), time.Since(began).Seconds())
	}
}

// Each watch has a stream of its own, as with the Rust client.
func watches(client *clientv3.Client) string {
	open, cancel := context.WithCancel(ctx)
	defer cancel()
	create := &etcdserverpb.WatchCreateRequest{Key: []byte("watched")}
	streams := make([]etcdserverpb.Watch_WatchClient, *calls)
	atOnce(*calls, func(at int) {
		streams[at] = must(etcdserverpb.NewWatchClient(client.ActiveConnection()).Watch(open))
		check(streams[at].Send(&etcdserverpb.WatchRequest{
			RequestUnion: &etcdserverpb.WatchRequest_CreateRequest{CreateRequest: create},
		}))
		expect(must(streams[at].Recv()).Created, "a watch was not created")
	})
	must(client.Put(ctx, "watched", "1"))
	atOnce(*calls, func(at int) { expect(len(must(streams[at].Recv()).Events) == 1, "an event is missing") })
	cancel()
	must(client.Put(ctx, "watched", "2"))
	return fmt.Sprintf("%d watch streams got their event, and were cancelled", *calls)
}

// The holder unlocks only when all others wait. The first hundred then get the lock in turn,
// and the rest give up together.
func locks(client *clientv3.Client) string {
	service := v3lockpb.NewLockClient(client.ActiveConnection())
	lock := func(within context.Context) (*v3lockpb.LockResponse, error) {
		lease := must(client.Grant(ctx, 3600))
		return service.Lock(within, &v3lockpb.LockRequest{Name: []byte("lock"), Lease: int64(lease.ID)})
	}
	held := must(lock(ctx))
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	winners := make(chan *v3lockpb.LockResponse, *calls)
	go atOnce(*calls, func(int) {
		if won, err := lock(waiting); waiting.Err() == nil {
			winners <- must(won, err)
		}
	})
	awaitCandidates(client, *calls+1)
	turns := min(100, *calls)
	for range turns {
		expect(len(winners) == 0, "two callers have the lock")
		must(service.Unlock(ctx, &v3lockpb.UnlockRequest{Key: held.Key}))
		held = <-winners
	}
	giveUp()
	awaitCandidates(client, 1)
	must(service.Unlock(ctx, &v3lockpb.UnlockRequest{Key: held.Key}))
	return fmt.Sprintf("%d callers waited for a lock, %d got it, and the others left no key", *calls, turns)
}

func awaitCandidates(client *clientv3.Client, count int) {
	for must(client.Get(ctx, "lock/", clientv3.WithPrefix(), clientv3.WithCountOnly())).Count != int64(count) {
		time.Sleep(200 * time.Millisecond)
	}
}

func puts(client *clientv3.Client) string {
	atOnce(*calls, func(at int) {
		key := fmt.Sprintf("key/%d", at)
		must(client.Put(ctx, key, key))
		expect(string(must(client.Get(ctx, key)).Kvs[0].Value) == key, "a value is wrong")
	})
	return fmt.Sprintf("%d callers put a key and read it", *calls)
}

// KeepAliveOnce cancels its stream each time.
func cancels(client *clientv3.Client) string {
	const callers = 50
	lease := must(client.Grant(ctx, 3600))
	atOnce(callers, func(int) {
		for range *calls / callers {
			must(client.KeepAliveOnce(ctx, lease.ID))
			must(client.Put(ctx, "beside", "1"))
		}
	})
	return fmt.Sprintf("%d streams were cancelled beside as many puts", *calls/callers*callers)
}

// It enables authentication, so it must be the last case.
func logins(client *clientv3.Client) string {
	nameOf := func(at int) string { return fmt.Sprintf("user%d", at%*users) }
	must(client.UserAdd(ctx, "root", "root"))
	must(client.UserGrantRole(ctx, "root", "root"))
	for at := range *users {
		must(client.UserAdd(ctx, nameOf(at), nameOf(at)))
		must(client.UserGrantRole(ctx, nameOf(at), "root"))
	}
	must(client.AuthEnable(ctx))
	began := time.Now()
	atOnce(*clients, func(at int) { must(connect(nameOf(at)).Put(ctx, "logged in", "1")) })
	return fmt.Sprintf("%d clients of %d users logged in and wrote within %.1f s", *clients, *users, time.Since(began).Seconds())
}

// The password of a user is its name.
func connect(user string) *clientv3.Client {
	return must(clientv3.New(clientv3.Config{Endpoints: []string{*endpoint}, Username: user, Password: user}))
}

func atOnce(count int, run func(int)) {
	var all sync.WaitGroup
	for at := range count {
		all.Go(func() { run(at) })
	}
	all.Wait()
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect(isTrue bool, problem string) {
	if !isTrue {
		check(errors.New(problem))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
