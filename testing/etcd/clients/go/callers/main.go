// Package main is a closed loop of etcd's Go client, for npm run bench. It reads its task and prints its result as JSON.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

type task struct {
	Endpoints                 []string
	Kind                      string
	Keys, ValueBytes, Callers int
	WarmUpMs, MeasureMs       float64
}

func main() {
	var given task
	if err := json.NewDecoder(os.Stdin).Decode(&given); err != nil {
		log.Fatal(err)
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: given.Endpoints})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	if err := json.NewEncoder(os.Stdout).Encode(run(client, given)); err != nil {
		log.Fatal(err)
	}
}

func run(client *clientv3.Client, given task) map[string]any {
	value := strings.Repeat("v", given.ValueBytes)
	begin := time.Now().Add(time.Duration(given.WarmUpMs) * time.Millisecond)
	end := begin.Add(time.Duration(given.MeasureMs) * time.Millisecond)
	// So each call has a deadline, as in real programs.
	ctx, cancel := context.WithDeadline(context.Background(), end.Add(30*time.Second))
	defer cancel()
	var started, failed atomic.Int64
	var callers sync.WaitGroup
	latencies := make([][]float64, given.Callers)
	for caller := range given.Callers {
		callers.Go(func() {
			for start := time.Now(); start.Before(end); start = time.Now() {
				key := fmt.Sprintf("k%07d", started.Add(1)*7919%int64(given.Keys))
				operation := clientv3.OpGet(key)
				if given.Kind == "put" {
					operation = clientv3.OpPut(key, value)
				}
				if _, err := client.Do(ctx, operation); err != nil {
					failed.Add(1)
				} else if now := time.Now(); now.After(begin) && now.Before(end) {
					latencies[caller] = append(latencies[caller], now.Sub(start).Seconds()*1000)
				}
			}
		})
	}
	callers.Wait()
	all := slices.Concat(latencies...)
	if len(all) == 0 {
		log.Fatal("no call succeeded")
	}
	slices.Sort(all)
	return map[string]any{
		"operations": started.Load() - failed.Load(),
		"failed":     failed.Load(),
		"rate":       float64(len(all)) * 1000 / given.MeasureMs,
		"p50":        all[len(all)/2],
		"p99":        all[len(all)*99/100],
		"p999":       all[len(all)*999/1000],
	}
}
