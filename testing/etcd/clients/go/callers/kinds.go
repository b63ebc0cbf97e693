package main

import (
	"context"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	prefix   = "/registry/pods/"
	pageKeys = 500
	// Longer than any benchmark.
	leaseSeconds = 3600
	// How many keep-alives one caller of the kind "renew" sends before it waits for their responses.
	renewedAtOnce = 1000
)

var background = context.Background()

var kinds = map[string]func(*store) load{
	"put":          filled((*store).put),
	"get":          filled((*store).get),
	"staleGet":     filled((*store).staleGet),
	"getTwo":       filled((*store).getTwo),
	"get95":        func(s *store) load { s.fill(); return load{measured: s.mix(95)} },
	"get50":        func(s *store) load { s.fill(); return load{measured: s.mix(50)} },
	"putAfterGet":  func(s *store) load { s.fill(); return load{before: s.get, measured: s.put} },
	"getAfterPut":  func(s *store) load { s.fill(); return load{before: s.put, measured: s.get} },
	"delete":       empty((*store).putAndDelete),
	"deletePrefix": empty((*store).putAndDeletePrefix),
	"stm":          filled((*store).swap),
	"list":         filled((*store).list),
	"limit":        filled((*store).firstPage),
	"keys":         filled((*store).onlyKeys),
	"count":        filled((*store).count),
	"pages":        filled((*store).pages),
	"stream":       filled((*store).stream),
	"besideList":   func(s *store) load { s.fill(); return load{measured: s.get, beside: s.list} },
	"events":       (*store).events,
	"guarded":      func(s *store) load { return load{measured: s.guarded()} },
	"lease":        empty((*store).lease),
	"renew":        (*store).renew,
	"renewOnce":    (*store).renewOnce,
	"kubernetes":   (*store).kubernetes,
	"watches":      empty((*store).watches),
	"watch":        (*store).openAndCancel,
	"history":      (*store).history,
	"lock":         (*store).lock,
	"election":     (*store).election,
	"status":       empty((*store).status),
	"members":      empty((*store).members),
	"login":        empty((*store).login),
	"gatewayPut":   filled((*store).gatewayPut),
	"gatewayGet":   filled((*store).gatewayGet),
	"gatewayList":  filled((*store).gatewayList),
	"command":      filled((*store).command),
	"clear":        (*store).clear,
	"enableLogins": (*store).enableLogins,
}

type method func(s *store, ctx context.Context, caller, n int) error

// A load that needs no preparation.
func empty(work method) func(*store) load {
	return func(s *store) load {
		return load{measured: func(ctx context.Context, caller, n int) error { return work(s, ctx, caller, n) }}
	}
}

// A load that first writes all keys.
func filled(work method) func(*store) load {
	return func(s *store) load { s.fill(); return empty(work)(s) }
}

type store struct {
	*clientv3.Client
	task
	values []string
}

func (s *store) key(n int) string {
	return keyOf(n, s.Keys)
}

// About 50 bytes. Consecutive numbers are spread over all keys.
func keyOf(n, keys int) string {
	at := n * 7919 % keys
	return fmt.Sprintf("%snamespace-%03d/workload-%012d", prefix, at%100, at)
}

func (s *store) value(n int) string {
	return s.values[n%len(s.values)]
}

func (s *store) put(ctx context.Context, _, n int) error {
	_, err := s.Put(ctx, s.key(n), s.value(n))
	return err
}

func (s *store) get(ctx context.Context, _, n int) error {
	return s.expectValue(s.Get(ctx, s.key(n)))
}

func (s *store) staleGet(ctx context.Context, _, n int) error {
	return s.expectValue(s.Get(ctx, s.key(n), clientv3.WithSerializable()))
}

// Reads two keys at one revision.
func (s *store) getTwo(ctx context.Context, _, n int) error {
	got, err := s.Txn(ctx).Then(clientv3.OpGet(s.key(n)), clientv3.OpGet(s.key(n+1))).Commit()
	if err != nil {
		return err
	}
	if len(got.Responses) != 2 {
		return errors.New("a response is missing")
	}
	return s.expectValue((*clientv3.GetResponse)(got.Responses[1].GetResponseRange()), nil)
}

func (s *store) expectValue(got *clientv3.GetResponse, err error) error {
	if err == nil && (len(got.Kvs) != 1 || len(got.Kvs[0].Value) != s.ValueBytes) {
		return errors.New("a value is missing")
	}
	return err
}

func (s *store) putAndDelete(ctx context.Context, _, n int) error {
	key := fmt.Sprint(prefix, n)
	if _, err := s.Put(ctx, key, s.value(n)); err != nil {
		return err
	}
	_, err := s.Delete(ctx, key)
	return err
}

// Writes all keys below a new prefix in one transaction, and deletes them with one request.
func (s *store) putAndDeletePrefix(ctx context.Context, _, n int) error {
	folder, puts := fmt.Sprint("/", n), make([]clientv3.Op, s.Keys)
	for at := range puts {
		puts[at] = clientv3.OpPut(folder+s.key(at), s.value(at))
	}
	if _, err := s.Txn(ctx).Then(puts...).Commit(); err != nil {
		return err
	}
	done, err := s.Delete(ctx, folder+prefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	return s.expectAll(int(done.Deleted))
}

// Draws for each operation whether it is a get or a put, like the workloads A and B of YCSB.
func (s *store) mix(getPercent int) func(context.Context, int, int) error {
	return func(ctx context.Context, caller, n int) error {
		if mathrand.N(100) < getPercent {
			return s.get(ctx, caller, n)
		}
		return s.put(ctx, caller, n)
	}
}

// Reads two random keys and writes both, with concurrency.NewSTM. It repeats the transaction after a conflict.
func (s *store) swap(ctx context.Context, _, _ int) error {
	first := mathrand.N(s.Keys)
	one, other := s.key(first), s.key(first+1+mathrand.N(s.Keys-1))
	_, err := concurrency.NewSTM(s.Client, func(stm concurrency.STM) error {
		oneValue, otherValue := stm.Get(one), stm.Get(other)
		stm.Put(one, otherValue)
		stm.Put(other, oneValue)
		return nil
	}, concurrency.WithAbortContext(ctx))
	return err
}

// Opens a watch for each key on a new stream, and then closes the stream.
func (s *store) watches(ctx context.Context, _, _ int) error {
	watcher := clientv3.NewWatcher(s.Client)
	defer watcher.Close()
	for n := range s.Keys {
		if first := <-watcher.Watch(ctx, s.key(n), clientv3.WithCreatedNotify()); !first.Created || first.Canceled {
			return fmt.Errorf("watch %d was not created: %v", n, first.Err())
		}
	}
	return nil
}

func (s *store) fill() {
	forEach(s.Keys, min(500, max(1, (4<<20)/s.ValueBytes)), func(n int) { check(s.put(background, 0, n)) })
}

func (s *store) list(ctx context.Context, _, _ int) error {
	got, err := s.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	return s.expectAll(len(got.Kvs))
}

func (s *store) firstPage(ctx context.Context, _, _ int) error {
	got, err := s.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithLimit(pageKeys))
	if err == nil && len(got.Kvs) != pageKeys {
		return errors.New("a page is not full")
	}
	return err
}

func (s *store) onlyKeys(ctx context.Context, _, _ int) error {
	got, err := s.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return err
	}
	return s.expectAll(len(got.Kvs))
}

func (s *store) count(ctx context.Context, _, _ int) error {
	got, err := s.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return err
	}
	return s.expectAll(int(got.Count))
}

func (s *store) stream(ctx context.Context, _, _ int) error {
	parts, err := s.GetStream(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	keys := 0
	for part := range parts {
		if part.Err() != nil {
			return part.Err()
		}
		keys += len(part.Kvs)
	}
	return s.expectAll(keys)
}

// As Kubernetes does it: all pages are of the revision of the first.
func (s *store) pages(ctx context.Context, _, _ int) error {
	from, end, revision, keys := prefix, clientv3.GetPrefixRangeEnd(prefix), int64(0), 0
	for {
		page, err := s.Get(ctx, from, clientv3.WithRange(end), clientv3.WithLimit(pageKeys), clientv3.WithRev(revision))
		if err != nil {
			return err
		}
		if keys += len(page.Kvs); !page.More {
			return s.expectAll(keys)
		}
		if revision == 0 {
			revision = page.Header.Revision
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}

func (s *store) expectAll(keys int) error {
	if keys != s.Keys {
		return fmt.Errorf("a list has %d of %d keys", keys, s.Keys)
	}
	return nil
}

// One caller puts a key, and waits until each of its watches has the event.
func (s *store) events() load {
	var missing sync.WaitGroup
	clients := []*store{s}
	for len(clients) < s.Clients {
		clients = append(clients, connect(s.task))
	}
	forEach(s.Keys, 100, func(n int) { clients[n%len(clients)].watch(s.key(0), func(*clientv3.Event) { missing.Done() }) })
	return load{measured: func(ctx context.Context, _, n int) error {
		missing.Add(s.Keys)
		must(s.Put(ctx, s.key(0), s.value(n)))
		missing.Wait()
		return nil
	}}
}

// Opens a watch, waits until it is created, and cancels it. One more watch keeps the client's stream open.
func (s *store) openAndCancel() load {
	s.watch(prefix, func(*clientv3.Event) {})
	return load{measured: func(ctx context.Context, _, n int) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		if first := <-s.Watch(ctx, s.key(n), clientv3.WithCreatedNotify()); !first.Created || first.Canceled {
			return fmt.Errorf("a watch was not created: %v", first.Err())
		}
		return nil
	}}
}

// Watches from an old revision, until it has the put of each key.
func (s *store) history() load {
	first := must(s.Get(background, prefix)).Header.Revision + 1
	s.fill()
	return load{measured: func(ctx context.Context, _, _ int) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		events := 0
		for response := range s.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(first)) {
			if events += len(response.Events); events >= s.Keys {
				break
			}
		}
		return s.expectAll(events)
	}}
}

// Returns when the watch is created.
func (s *store) watch(key string, take func(*clientv3.Event), options ...clientv3.OpOption) {
	responses := s.Watch(background, key, append(options, clientv3.WithCreatedNotify())...)
	created := <-responses
	check(created.Err())
	go func() {
		for response := range responses {
			check(response.Err())
			for _, event := range response.Events {
				take(event)
			}
		}
	}()
}

// Each caller updates its own keys if their revision is unchanged, while one watch gets all changes with the
// previous values. A caller waits if the watch is far behind, so the rate is also that of the events.
func (s *store) guarded() operation {
	unseen := make(chan struct{}, 1000)
	revisions := make([]int64, s.Keys)
	forEach(s.Keys, 100, func(n int) { revisions[n] = must(s.Put(background, s.key(n), s.value(n))).Header.Revision })
	s.watch(prefix, func(*clientv3.Event) { <-unseen }, clientv3.WithPrefix(), clientv3.WithPrevKV())
	return func(ctx context.Context, caller, n int) error {
		at := n%(s.Keys/s.Callers)*s.Callers + caller
		key := s.key(at)
		unseen <- struct{}{}
		isUnchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revisions[at])
		done := must(s.Txn(ctx).If(isUnchanged).Then(clientv3.OpPut(key, s.value(n))).Else(clientv3.OpGet(key)).Commit())
		if !done.Succeeded {
			check(errors.New("a guarded update found another revision"))
		}
		revisions[at] = done.Header.Revision
		return nil
	}
}

// Grants a lease, attaches a key, asks for the remaining time, and revokes the lease.
func (s *store) lease(ctx context.Context, _, n int) error {
	lease, err := s.Grant(ctx, leaseSeconds)
	if err != nil {
		return err
	}
	_, putErr := s.Put(ctx, s.key(n), s.value(n), clientv3.WithLease(lease.ID))
	_, askErr := s.TimeToLive(ctx, lease.ID)
	_, revokeErr := s.Revoke(ctx, lease.ID)
	return errors.Join(putErr, askErr, revokeErr)
}

func (s *store) grant(count int) []clientv3.LeaseID {
	leases := make([]clientv3.LeaseID, count)
	forEach(count, 500, func(n int) { leases[n] = must(s.Grant(background, leaseSeconds)).ID })
	return leases
}

// Many keep-alives in a row on one stream, as Lease.KeepAlive sends them. Three callers reach all members of etcd.
func (s *store) renew() load {
	leases := s.grant(s.Keys)
	streams := make([]etcdserverpb.Lease_LeaseKeepAliveClient, s.Callers)
	for caller := range streams {
		streams[caller] = must(etcdserverpb.NewLeaseClient(s.ActiveConnection()).LeaseKeepAlive(background))
	}
	return load{measured: func(_ context.Context, caller, n int) error {
		for at := range renewedAtOnce {
			check(streams[caller].Send(&etcdserverpb.LeaseKeepAliveRequest{ID: int64(leases[(n*renewedAtOnce+at)%s.Keys])}))
		}
		for range renewedAtOnce {
			if must(streams[caller].Recv()).TTL != leaseSeconds {
				check(errors.New("a lease has ended"))
			}
		}
		return nil
	}}
}

// A new stream for each keep-alive.
func (s *store) renewOnce() load {
	leases := s.grant(s.Keys)
	return load{measured: func(ctx context.Context, _, n int) error {
		_, err := s.KeepAliveOnce(ctx, leases[n%s.Keys])
		return err
	}}
}

// Of ten small requests, five are guarded updates, three are gets, one puts a key with a lease, and one keeps a
// lease alive. Each namespace has a watch, and one caller lists all keys in pages all the time.
func (s *store) kubernetes() load {
	update, leases := s.guarded(), s.grant(1000)
	for namespace := range 100 {
		s.watch(fmt.Sprintf("%snamespace-%03d/", prefix, namespace), func(*clientv3.Event) {}, clientv3.WithPrefix())
	}
	return load{beside: s.pages, measured: func(ctx context.Context, caller, n int) (err error) {
		switch share, lease := n%10, leases[n/10%len(leases)]; {
		case share < 5:
			return update(ctx, caller, n/10)
		case share < 8:
			return s.get(ctx, caller, n/10)
		case share < 9:
			_, err = s.Put(ctx, fmt.Sprintf("/registry/events/%d", lease), s.value(n)[:500], clientv3.WithLease(lease))
		default:
			_, err = s.KeepAliveOnce(ctx, lease)
		}
		return err
	}}
}

// Each caller has a session. They share as many locks as there are keys.
func (s *store) lock() load {
	sessions := s.sessions()
	return load{measured: func(ctx context.Context, caller, _ int) error {
		mutex := concurrency.NewMutex(sessions[caller], s.key(caller))
		return errors.Join(mutex.Lock(ctx), mutex.Unlock(ctx))
	}}
}

func (s *store) election() load {
	sessions := s.sessions()
	return load{measured: func(ctx context.Context, caller, n int) error {
		election := concurrency.NewElection(sessions[caller], s.key(caller))
		return errors.Join(election.Campaign(ctx, s.value(n)), election.Resign(ctx))
	}}
}

func (s *store) sessions() []*concurrency.Session {
	sessions := make([]*concurrency.Session, s.Callers)
	for caller := range sessions {
		sessions[caller] = must(concurrency.NewSession(s.Client))
	}
	return sessions
}

func forEach(count, callers int, work func(n int)) {
	var next atomic.Int64
	var group sync.WaitGroup
	for range callers {
		group.Go(func() {
			for n := int(next.Add(1)) - 1; n < count; n = int(next.Add(1)) - 1 {
				work(n)
			}
		})
	}
	group.Wait()
}
