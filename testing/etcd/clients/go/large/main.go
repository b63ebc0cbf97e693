// Large responses beside small puts. The argument is the address of a proxy or of etcd.
// It ends with status 1 if a request fails.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	valueBytes = 256 << 10
	// 100 MiB in all.
	keys = 400
)

func key(at int) string   { return fmt.Sprintf("large/%03d", at) }
func value(at int) []byte { return bytes.Repeat([]byte{'a' + byte(at%26)}, valueBytes) }

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect() *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:2]})
	must(err)
	return client
}

// check ends the program unless these are the first `count` keys with their values.
func check(pairs []*mvccpb.KeyValue, count int) {
	if len(pairs) != count {
		log.Fatalf("got %d pairs instead of %d", len(pairs), count)
	}
	for at, pair := range pairs {
		if string(pair.Key) != key(at) || !bytes.Equal(pair.Value, value(at)) {
			log.Fatalf("pair %d is wrong", at)
		}
	}
}

// step runs `read` so many times at once. Meanwhile each client makes small puts.
func step(ctx context.Context, name string, times int, clients []*clientv3.Client, read func()) {
	began := time.Now()
	var readers, writers sync.WaitGroup
	var isOver atomic.Bool
	puts := make([]int, len(clients))
	longest := make([]time.Duration, len(clients))
	for at, client := range clients {
		writers.Go(func() {
			for ; !isOver.Load(); time.Sleep(10 * time.Millisecond) {
				sent := time.Now()
				_, err := client.Put(ctx, "small", "v")
				must(err)
				puts[at]++
				longest[at] = max(longest[at], time.Since(sent).Round(time.Millisecond))
			}
		})
	}
	for range times {
		readers.Go(read)
	}
	readers.Wait()
	isOver.Store(true)
	writers.Wait()
	fmt.Printf("%s: %v; puts %v, none failed, the longest took %v\n", name, time.Since(began).Round(time.Millisecond), puts, longest)
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	reader := connect()
	// Puts on the connection of the large reads, and on another one from the same address.
	clients := []*clientv3.Client{reader, connect()}
	for at := range keys {
		_, err := reader.Put(ctx, key(at), string(value(at)))
		must(err)
	}
	upTo := func(count int) clientv3.OpOption { return clientv3.WithRange(key(count)) }
	list := func(count int) func() {
		return func() {
			response, err := reader.Get(ctx, key(0), upTo(count))
			must(err)
			check(response.Kvs, count)
		}
	}
	txn := func(others ...clientv3.Op) func() {
		return func() {
			response, err := reader.Txn(ctx).Then(append(others, clientv3.OpGet(key(0), upTo(keys/2)))...).Commit()
			must(err)
			check(response.Responses[len(others)].GetResponseRange().Kvs, keys/2)
		}
	}
	step(ctx, "a list of 100 MiB", 1, clients, list(keys))
	step(ctx, "10 lists of 5 MiB", 10, clients, list(keys/20))
	step(ctx, "3 lists of 100 MiB", 3, clients, list(keys))
	step(ctx, "a transaction that reads 50 MiB", 1, clients, txn())
	step(ctx, "the same with a put", 1, clients, txn(clientv3.OpPut("other", "v")))
	step(ctx, "a delete with 50 MiB of previous pairs", 1, clients, func() {
		response, err := reader.Delete(ctx, key(0), upTo(keys/2), clientv3.WithPrevKV())
		must(err)
		check(response.PrevKvs, keys/2)
	})
}
