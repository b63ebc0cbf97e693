// Package main puts load on a server with etcd's Go client, for npm run bench. It reads tasks from its input,
// and prints one result for each, all as lines of JSON. The first task prepares the keys, watches and
// leases before it runs.
package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"log"
	"math"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

type task struct {
	Endpoints []string
	Kind      string
	// A name in httpAPIs. With it, the callers use HTTP instead of etcd's client, and the kind is one of httpKinds.
	API   string
	HTTP2 bool
	// Keys is also the number of watches or leases.
	Keys, ValueBytes, Callers int
	// The puts write these values in turn.
	Values [][]byte
	// A folder with the certificates of a client, as Relevo makes it. Without it, connections have no TLS.
	TLSDirectory   string
	User, Password string
	// The program of the kind "command" with its arguments, and its standard input.
	Command []string
	Input   string
	// The number of connections that share the watches of the kind "events", or of addresses for the kind "polls".
	Clients int
	// If it is set, an operation starts at this interval, and there are no callers.
	IntervalMs float64
	// The timeout of each operation that starts at an interval.
	TimeoutMs float64
	// The load runs for RampMs before it is measured.
	RampMs, MeasureMs float64
}

// An operation gets a number that is different in each call.
type operation func(ctx context.Context, caller, n int) error

// A load is measured by its operation. The operation beside it, if any, runs in one more caller,
// and has its own latencies. The operation before it, if any, is not measured.
type load struct{ measured, beside, before operation }

func main() {
	log.SetFlags(0)
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var prepared *load
	for {
		var given task
		if err := input.Decode(&given); err == io.EOF {
			return
		} else {
			check(err)
		}
		if prepared == nil {
			prepared = new(prepare(given))
		}
		check(output.Encode(run(*prepared, given)))
	}
}

func prepare(given task) load {
	if kind, isKnown := kinds[given.Kind]; isKnown && given.API == "" {
		return kind(connect(given))
	}
	kind, isKnown := httpKinds[given.Kind]
	if !isKnown || httpAPIs[given.API] == nil {
		log.Fatalf("there is no kind %q for the API %q", given.Kind, given.API)
	}
	return kind(connectHTTP(given))
}

// Returns nil if the connections have no TLS.
func tlsOf(given task) *tls.Config {
	if given.TLSDirectory == "" {
		return nil
	}
	folder := given.TLSDirectory + "/"
	files := transport.TLSInfo{TrustedCAFile: folder + "client-ca.pem", CertFile: folder + "client.pem", KeyFile: folder + "client.key"}
	return must(files.ClientConfig())
}

func connect(given task) *store {
	config := clientv3.Config{
		Endpoints:          given.Endpoints,
		Username:           given.User,
		Password:           given.Password,
		DialTimeout:        time.Minute,
		MaxCallRecvMsgSize: math.MaxInt32,
		Logger:             zap.NewNop(),
		TLS:                tlsOf(given),
	}
	s := &store{Client: must(clientv3.New(config)), task: given}
	for _, value := range given.Values {
		s.values = append(s.values, string(value))
	}
	return s
}

func run(work load, given task) map[string]any {
	begin := time.Now().Add(time.Duration(given.RampMs) * time.Millisecond)
	end := begin.Add(time.Duration(given.MeasureMs) * time.Millisecond)
	// So each call has a deadline, as in real programs.
	ctx, cancel := context.WithDeadline(context.Background(), end.Add(2*time.Minute))
	defer cancel()
	// Some operations wait on a stream that outlives the deadline.
	defer time.AfterFunc(time.Until(end)+3*time.Minute, func() { log.Fatal("an operation got no answer") }).Stop()
	var measured, beside tally
	var callers sync.WaitGroup
	for caller := range given.Callers {
		callers.Go(func() { measured.loop(ctx, work, caller, begin, end) })
	}
	if work.beside != nil {
		callers.Go(func() { beside.loop(ctx, load{measured: work.beside}, 0, begin, end) })
	}
	if given.IntervalMs > 0 {
		measured.pace(ctx, work, given, begin, end)
	}
	callers.Wait()
	result := measured.result(given.MeasureMs)
	if work.beside != nil {
		result["beside"] = beside.result(given.MeasureMs)
	}
	return result
}

var lastNumber atomic.Int64

type tally struct {
	sync.Mutex
	operations, failed int
	// An operation counts with the share of its time that is within the measurement, because a round may have only a few.
	inTime      float64
	latencies   []float64
	lastSuccess time.Time
	// The longest time between two successes.
	pause time.Duration
}

func (t *tally) loop(ctx context.Context, work load, caller int, begin, end time.Time) {
	for start := time.Now(); start.Before(end); start = time.Now() {
		n := int(lastNumber.Add(1))
		if work.before != nil {
			check(work.before(ctx, caller, n))
			start = time.Now()
		}
		t.record(work.measured(ctx, caller, n), start, begin, end)
	}
}

// Starts operations until the end, without waiting for earlier ones, which may hang at a frozen server. Then it lets
// each reach its answer or its timeout.
func (t *tally) pace(ctx context.Context, work load, given task, begin, end time.Time) {
	var calls sync.WaitGroup
	ticks := time.Tick(time.Duration(given.IntervalMs) * time.Millisecond)
	for (<-ticks).Before(end) {
		calls.Go(func() {
			limited, cancel := context.WithTimeout(ctx, time.Duration(given.TimeoutMs)*time.Millisecond)
			defer cancel()
			n := int(lastNumber.Add(1))
			var err error
			if work.before != nil {
				err = work.before(limited, 0, n)
			}
			start := time.Now()
			t.record(errors.Join(err, work.measured(limited, 0, n)), start, begin, end)
		})
	}
	calls.Wait()
	// A pause that outlasts the load counts until the end.
	t.pause = max(t.pause, end.Sub(t.lastSuccess))
}

// Counts an operation that has just ended.
func (t *tally) record(err error, start, begin, end time.Time) {
	t.Lock()
	defer t.Unlock()
	if err != nil {
		if t.failed++; t.failed == 1 {
			log.Print(err)
		}
		return
	}
	now := time.Now()
	if t.operations++; t.operations > 1 && now.After(begin) {
		t.pause = max(t.pause, now.Sub(t.lastSuccess))
	}
	t.lastSuccess = now
	if took := now.Sub(start); now.After(begin) {
		within := min(took, end.Sub(start)) - max(0, begin.Sub(start))
		t.inTime += float64(max(0, within)) / float64(took)
		t.latencies = append(t.latencies, took.Seconds()*1000)
	}
}

func (t *tally) result(measureMs float64) map[string]any {
	all := t.latencies
	if len(all) == 0 {
		return map[string]any{"operations": t.operations, "failed": t.failed, "rate": 0}
	}
	slices.Sort(all)
	return map[string]any{
		"operations": t.operations,
		"failed":     t.failed,
		"rate":       t.inTime * 1000 / measureMs,
		"medianMs":   all[len(all)/2],
		"p99Ms":      all[len(all)*99/100],
		"pauseMs":    t.pause.Seconds() * 1000,
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](result T, err error) T {
	check(err)
	return result
}
