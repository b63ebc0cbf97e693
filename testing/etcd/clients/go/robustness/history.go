package main

import (
	"context"
	"log"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.uber.org/zap"
)

// The events of one revision, with their previous values.
type revision []*clientv3.Event

// A history follows all keys with one watch. It stands in for the write-ahead log, which the validation reads in etcd.
type history struct {
	sync.Mutex
	client *clientv3.Client
	// The first one is revision 2, because a new store has revision 1.
	revisions []revision
}

// Ends the program if the watch fails, or skips or repeats a revision.
func followHistory(endpoints []string) *history {
	h := &history{client: must(clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()}))}
	watch := h.client.Watch(context.Background(), "", clientv3.WithPrefix(), clientv3.WithRev(2), clientv3.WithPrevKV())
	go func() {
		for response := range watch {
			check(response.Err())
			h.add(response.Events)
		}
		log.Fatal("the watch of the history has ended")
	}()
	return h
}

func (h *history) add(events []*clientv3.Event) {
	h.Lock()
	defer h.Unlock()
	for at, event := range events {
		number := event.Kv.ModRevision
		if at == 0 || number != events[at-1].Kv.ModRevision {
			if expected := int64(len(h.revisions)) + 2; number != expected {
				log.Fatalf("the watch of the history got revision %d instead of %d", number, expected)
			}
			h.revisions = append(h.revisions, nil)
		}
		h.revisions[number-2] = append(h.revisions[number-2], event)
	}
}

func (h *history) newest() int64 {
	h.Lock()
	defer h.Unlock()
	return int64(len(h.revisions)) + 1
}

// Waits until the watch has reached the revision of the store, and returns all revisions.
func (h *history) complete(ctx context.Context) []revision {
	for last := must(h.client.Get(ctx, "last")).Header.Revision; h.newest() < last; {
		time.Sleep(10 * time.Millisecond)
	}
	h.Lock()
	defer h.Unlock()
	return slices.Clone(h.revisions)
}

// Rebuilds the requests that have changed the store: one for each revision, and a grant before the use of a lease.
func persistedRequests(revisions []revision, reports []report.ClientReport) []model.EtcdRequest {
	var requests []model.EtcdRequest
	isGranted := map[int64]bool{0: true}
	for _, events := range revisions {
		if isRevocation(events, reports) {
			revoke := &model.LeaseRevokeRequest{LeaseID: events[0].PrevKv.Lease}
			requests = append(requests, model.EtcdRequest{Type: model.LeaseRevoke, LeaseRevoke: revoke})
			continue
		}
		txn := &model.TxnRequest{}
		for _, event := range events {
			if lease := event.Kv.Lease; !isGranted[lease] {
				isGranted[lease] = true
				grant := &model.LeaseGrantRequest{LeaseID: lease}
				requests = append(requests, model.EtcdRequest{Type: model.LeaseGrant, LeaseGrant: grant})
			}
			txn.OperationsOnSuccess = append(txn.OperationsOnSuccess, operationOf(event))
		}
		requests = append(requests, model.EtcdRequest{Type: model.Txn, Txn: txn})
	}
	return requests
}

func operationOf(event *clientv3.Event) model.EtcdOperation {
	key := string(event.Kv.Key)
	if event.Type == clientv3.EventTypeDelete {
		return model.EtcdOperation{Type: model.DeleteOperation, Delete: model.DeleteOptions{Key: key}}
	}
	put := model.PutOptions{Key: key, Value: model.ToValueOrHash(string(event.Kv.Value)), LeaseID: event.Kv.Lease}
	return model.EtcdOperation{Type: model.PutOperation, Put: put}
}

// Tells the end of a lease from the delete of a key that has a lease. Otherwise the validation could take the end of a
// lease for the effect of a client's delete, which came at another time. The traffic deletes several keys at once only
// together with a put.
func isRevocation(events revision, reports []report.ClientReport) bool {
	for _, event := range events {
		if event.Type != clientv3.EventTypeDelete || event.PrevKv == nil || event.PrevKv.Lease == 0 {
			return false
		}
	}
	return len(events) > 1 || !mayBeDeletedByClient(events[0], reports)
}

func mayBeDeletedByClient(event *clientv3.Event, reports []report.ClientReport) bool {
	deletion := []model.EtcdOperation{operationOf(event)}
	for _, each := range reports {
		for _, operation := range each.KeyValue {
			request, response := operation.Input.(model.EtcdRequest), operation.Output.(model.MaybeEtcdResponse)
			if request.Type != model.Txn || !slices.Equal(request.Txn.OperationsOnSuccess, deletion) {
				continue
			}
			if response.Error != "" || response.Revision == event.Kv.ModRevision {
				return true
			}
		}
	}
	return false
}
