// Transfers between accounts with concurrency.NewSTM. The argument is the address of a proxy or of etcd.
// The program prints "halfway" after half of them, and the rate at the end. It ends with status 1 if a transfer fails,
// or if the accounts are wrong.
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	transfers    = 5000
	callers      = 8
	accounts     = 100
	firstBalance = 1000
	prefix       = "stm/"
)

func key(account int) string { return prefix + strconv.Itoa(account%accounts) }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// transfer reads two accounts and writes both. STM makes the second read serializable, at the revision of the first.
func transfer(stm concurrency.STM) error {
	first := rand.N(accounts)
	from, to := key(first), key(first+1+rand.N(accounts-1))
	fromBalance := must(strconv.Atoi(stm.Get(from)))
	toBalance := must(strconv.Atoi(stm.Get(to)))
	stm.Put(from, strconv.Itoa(fromBalance-1))
	stm.Put(to, strconv.Itoa(toBalance+1))
	return nil
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	client := must(clientv3.New(clientv3.Config{Endpoints: os.Args[1:2]}))
	for account := range accounts {
		must(client.Put(ctx, key(account), strconv.Itoa(firstBalance)))
	}

	began := time.Now()
	var begun atomic.Int64
	var group sync.WaitGroup
	for range callers {
		group.Go(func() {
			for number := begun.Add(1); number <= transfers; number = begun.Add(1) {
				if number == transfers/2 {
					fmt.Println("halfway")
				}
				must(concurrency.NewSTM(client, transfer, concurrency.WithAbortContext(ctx)))
			}
		})
	}
	group.Wait()
	seconds := time.Since(began).Seconds()

	sum, writes := 0, int64(0)
	for _, pair := range must(client.Get(ctx, prefix, clientv3.WithPrefix())).Kvs {
		sum += must(strconv.Atoi(string(pair.Value)))
		writes += pair.Version - 1
	}
	if sum != accounts*firstBalance || writes != 2*transfers {
		log.Fatalf("the accounts have the sum %d after %d writes, instead of %d after %d", sum, writes, accounts*firstBalance, 2*transfers)
	}
	fmt.Printf("%d transactions of %d callers in %.1f s: %.0f per second, no error, the sum is intact\n", transfers, callers, seconds, transfers/seconds)
}
