// Package main lets etcd's robustness tests judge a cluster, for testing/fault-injection. It imports their traffic and
// their validation unchanged. README.md lists how their use differs from that in etcd.
//
//	robustness etcd|kubernetes ENDPOINT,ENDPOINT
//
// The store must be new. The program prints a line when its traffic runs, and ends the traffic at the end of its
// input. Then it prints a verdict as a line of JSON. The log of etcd's code goes to the standard error.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.uber.org/zap"
	"golang.org/x/time/rate"
)

var kinds = map[string]traffic.Traffic{"etcd": traffic.EtcdPutDeleteLease, "kubernetes": traffic.Kubernetes}

// etcd allows 200 ms for a request, and 500 ms for a watch. With this time, both live through a failover.
const timeout = 2 * time.Second

// The time for all that follows the traffic, except the validation.
const endTimeout = 2 * time.Minute

// Only this program's two lines go here. etcd's validation prints its differences to os.Stdout.
var output = os.Stdout

func main() {
	log.SetFlags(0)
	os.Stdout = os.Stderr
	if len(os.Args) != 3 || kinds[os.Args[1]] == nil {
		log.Fatal("usage: robustness etcd|kubernetes ENDPOINTS")
	}
	kind, endpoints := os.Args[1], strings.Split(os.Args[2], ",")
	traffic.RequestTimeout, traffic.WatchTimeout = timeout, timeout
	logger := must(zap.NewDevelopment(zap.AddStacktrace(zap.FatalLevel)))

	reports, revisions := record(logger, kinds[kind], endpoints)
	check(json.NewEncoder(output).Encode(judge(logger, kind, reports, revisions)))
}

// Runs the traffic until the input ends. Returns what each client has seen, and all revisions of the store.
func record(logger *zap.Logger, kind traffic.Traffic, endpoints []string) ([]report.ClientReport, []revision) {
	ctx := context.Background()
	clients := client.NewSet(identity.NewIDProvider(), time.Now())
	defer clients.Close()
	check(traffic.CheckEmptyDatabaseAtStart(ctx, logger, endpoints, clients))
	history := followHistory(endpoints)

	// As in etcd, one long watch at each endpoint runs beside the short watches of the traffic.
	var longWatches, loops sync.WaitGroup
	lastRevision, finish := make(chan int64, 1), make(chan struct{})
	longWatches.Go(func() {
		check(client.CollectClusterWatchEvents(ctx, client.CollectClusterWatchEventsParam{
			Lg: logger, Endpoints: endpoints, MaxRevisionChan: lastRevision, ClientSet: clients,
		}))
	})
	startTraffic(ctx, logger, kind, endpoints, clients, &loops, finish)
	compactor := must(clients.NewClient(endpoints))
	loops.Go(func() { compact(ctx, compactor, history, finish) })
	fmt.Fprintln(output, "the traffic runs")

	must(io.Copy(io.Discard, os.Stdin))
	watchdog := time.AfterFunc(endTimeout, func() { log.Fatal("a request or a watch has not reached its end") })
	defer watchdog.Stop()
	close(finish)
	loops.Wait()
	// The validation needs a last operation that succeeds.
	lastRevision <- must(must(clients.NewClient(endpoints)).Put(ctx, "last", "true")).Header.Revision
	longWatches.Wait()
	return clients.Reports(), history.complete(ctx)
}

// Starts the clients of etcd's medium profile, and those of its watches.
func startTraffic(ctx context.Context, logger *zap.Logger, kind traffic.Traffic, endpoints []string,
	clients *client.ClientSet, loops *sync.WaitGroup, finish <-chan struct{},
) {
	profile, watches := traffic.KeyValueMedium, traffic.WatchDefault
	limiter := rate.NewLimiter(rate.Limit(profile.MaximalQPS), profile.BurstableQPS)
	keys, storage := traffic.NewKeyStore(10, "key"), traffic.NewKubernetesStorage()
	check(traffic.SimulateKeyValueTraffic(ctx, loops, &profile, endpoints, clients, kind, traffic.RunTrafficLoopParam{
		QPSLimiter:                         limiter,
		IDs:                                clients.IdentityProvider(),
		LeaseIDStorage:                     identity.NewLeaseIDStorage(),
		NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(profile.MaxNonUniqueRequestConcurrency),
		KeyStore:                           keys,
		Storage:                            storage,
		Finish:                             finish,
	}))
	check(traffic.SimulateWatchTraffic(ctx, loops, &watches, endpoints, clients, kind, traffic.RunWatchLoopParam{
		Config: watches, QPSLimiter: limiter, KeyStore: keys, Storage: storage, Finish: finish, Logger: logger,
	}))
}

// Compacts at etcd's rate. etcd's own loop would also remove revisions that `history` has not seen yet.
func compact(ctx context.Context, compactor *client.RecordingClient, history *history, finish <-chan struct{}) {
	for compacted := int64(1); ; {
		select {
		case <-finish:
			return
		case <-time.After(traffic.CompactionDefault.Period):
		}
		target := compacted + rand.Int64N(history.newest()-compacted+1)
		// No watch shows a compaction, so the validation would drop a single failed one, although it may have happened.
		for target > compacted {
			callCtx, cancel := context.WithTimeout(ctx, timeout)
			_, err := compactor.Compact(callCtx, target)
			cancel()
			if err == nil || err == rpctypes.ErrCompacted {
				compacted = target
			} else {
				time.Sleep(traffic.CompactionDefault.Period)
			}
		}
	}
}

// Says how much the validation has judged.
func describe(reports []report.ClientReport, revisions []revision) string {
	requests := traffic.CalculateStats(reports, 0, math.MaxInt64)
	watches := traffic.CalculateWatchStats(reports, 0, math.MaxInt64)
	return fmt.Sprintf("%d operations answered, %d failed, %d revisions, %d watches with %d events and %d progress notices",
		requests.Successes, requests.Failures, len(revisions), watches.Requests, watches.Events, watches.ProgressNotifies)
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
