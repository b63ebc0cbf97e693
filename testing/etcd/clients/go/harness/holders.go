package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"
)

const (
	watchedKey = "watched"
	putEvery   = 200 * time.Millisecond
)

// holder is one client with a lease and a watch. The exported fields are its report.
type holder struct {
	LostLease bool `json:"lostLease"`
	// The longest time without an event.
	SilenceMs int64 `json:"silenceMs"`
	// Events that were not the next version of the key.
	WrongEvents int `json:"wrongEvents"`
	// For Watch and LeaseKeepAlive: the endpoint of each stream that the client opened, in order.
	Streams map[string][]string `json:"streams"`

	mutex   sync.Mutex
	session *concurrency.Session
	heardAt time.Time
}

// hold prints "ready" when all clients have a lease and a watch, and their reports at the end. One more client changes
// the watched key all the time, and knows only the first endpoint.
func hold(endpoints []string, clients, ttlSeconds int) {
	writer := connect(endpoints[:1])
	go func() {
		for range time.Tick(putEvery) {
			must(writer.Put(context.Background(), watchedKey, ""))
		}
	}()
	holders := make([]*holder, clients)
	var starting sync.WaitGroup
	for at := range holders {
		holders[at] = &holder{Streams: map[string][]string{}}
		starting.Go(func() { holders[at].start(endpoints, ttlSeconds, at) })
	}
	starting.Wait()
	fmt.Println("ready")
	must(io.Copy(io.Discard, os.Stdin))
	for _, each := range holders {
		// The lock is kept, so that the report no longer changes.
		each.mutex.Lock()
		each.noteSilence()
	}
	for _, each := range holders {
		left := must(writer.TimeToLive(context.Background(), each.session.Lease()))
		each.LostLease = left.TTL < 0 || each.session.Ctx().Err() != nil
	}
	check(json.NewEncoder(os.Stdout).Encode(holders))
}

// start returns after the first event.
func (h *holder) start(endpoints []string, ttlSeconds, number int) {
	// It learns of the other endpoints only when its streams are open, so each endpoint has the same number of streams.
	client := connect([]string{endpoints[number%len(endpoints)]}, grpc.WithChainStreamInterceptor(h.noteStream))
	defer client.SetEndpoints(endpoints...)
	h.session = must(concurrency.NewSession(client, concurrency.WithTTL(ttlSeconds)))
	heard := make(chan struct{})
	go h.watch(client, sync.OnceFunc(func() { close(heard) }))
	<-heard
}

// watch requires a leader, and watches again after an error, as Kubernetes does.
func (h *holder) watch(client *clientv3.Client, heard func()) {
	var next, version int64
	for ; ; time.Sleep(putEvery) {
		for response := range client.Watch(clientv3.WithRequireLeader(context.Background()), watchedKey, clientv3.WithRev(next)) {
			for _, event := range response.Events {
				h.mutex.Lock()
				if version != 0 && event.Kv.Version != version+1 {
					h.WrongEvents++
				}
				h.noteSilence()
				h.mutex.Unlock()
				next, version = event.Kv.ModRevision+1, event.Kv.Version
				heard()
			}
		}
	}
}

func (h *holder) noteSilence() {
	if !h.heardAt.IsZero() {
		h.SilenceMs = max(h.SilenceMs, time.Since(h.heardAt).Milliseconds())
	}
	h.heardAt = time.Now()
}

func (h *holder) noteStream(ctx context.Context, about *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := open(ctx, about, conn, method, options...)
	if err != nil {
		return nil, err
	}
	if server, ok := peer.FromContext(stream.Context()); ok {
		h.mutex.Lock()
		defer h.mutex.Unlock()
		name := path.Base(method)
		h.Streams[name] = append(h.Streams[name], server.Addr.String())
	}
	return stream, nil
}
