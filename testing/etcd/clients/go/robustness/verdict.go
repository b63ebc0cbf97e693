package main

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"time"

	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
)

// etcd gives its validation the same time.
const validationTimeout = 5 * time.Minute

// The page that shows the operations in their order, if they are not linearizable.
const picture = "robustness.html"

type verdict struct {
	Summary string `json:"summary"`
	// It is empty if the run has passed.
	Problems []string `json:"problems"`
}

// Validates the reports. As controls, it then falsifies them, and the validation must fail. That shows that the
// checks had something to judge.
func judge(logger *zap.Logger, kind string, reports []report.ClientReport, revisions []revision) verdict {
	config := validate.Config{ExpectRevisionUnique: kinds[kind].ExpectUniqueRevision()}
	persisted := persistedRequests(revisions, reports)
	result := validate.ValidateAndReturnVisualize(logger, config, reports, persisted, validationTimeout)
	if result.Linearization.Status == validate.Failure {
		check(result.Linearization.Visualize(logger, picture))
	}

	judged := verdict{Summary: describe(reports, revisions), Problems: []string{}}
	expect := func(name string, found validate.Result, expected validate.ResultStatus) {
		judged.Summary += fmt.Sprintf("; %s: %s", name, found)
		// A validation that was skipped has no error, so only the status counts.
		if found.Status != expected {
			judged.Problems = append(judged.Problems, fmt.Sprintf("%s: %q instead of %s", name, found, expected))
		}
	}
	expect("assumptions", result.Assumptions, validate.Success)
	expect("linearization", result.Linearization.Result, validate.Success)
	expect("watch", result.Watch, validate.Success)
	expect("serializable", result.Serializable, validate.Success)

	logger.Info("The controls follow. They must find differences.")
	control := func(falsify func(report.ClientReport) bool) validate.RobustnessResult {
		if !slices.ContainsFunc(reports, falsify) {
			return validate.RobustnessResult{}
		}
		// The last search may have taken half of the host's memory, and Go would let the heap double before it collects.
		runtime.GC()
		return validate.ValidateAndReturnVisualize(zap.NewNop(), config, reports, persisted, validationTimeout)
	}
	expect("control with a lost event", control(loseOneEvent).Watch, validate.Failure)
	// The traffic of Kubernetes has few such reads, and a compaction often comes first.
	if kind == "etcd" {
		expect("control with a wrong old read", control(emptyOneOldRead).Serializable, validate.Failure)
	}
	// This comes last, because the other checks are skipped after it.
	expect("control with a stale read", control(makeOneReadStale).Linearization.Result, validate.Failure)
	return judged
}

// Removes a response from the middle of a watch. Returns false if no watch has events before and after one.
func loseOneEvent(client report.ClientReport) bool {
	for _, watch := range client.Watch {
		responses := watch.Responses
		for at := 1; at+1 < len(responses); at++ {
			if len(responses[at-1].Events) > 0 && len(responses[at].Events) > 0 && len(responses[at+1].Events) > 0 {
				responses[at].Events = nil
				return true
			}
		}
	}
	return false
}

// Removes the keys from the answer to a read at an old revision. Returns false if no such read has found a key.
func emptyOneOldRead(client report.ClientReport) bool {
	for _, operation := range client.KeyValue {
		request, response := operation.Input.(model.EtcdRequest), operation.Output.(model.MaybeEtcdResponse)
		if request.Type == model.Range && request.Range.Revision != 0 && response.Range != nil && len(response.Range.KVs) > 0 {
			response.Range.KVs = nil
			return true
		}
	}
	return false
}

// Gives a read the answer that the same read had before a write of its client. Returns false if there is no such read.
func makeOneReadStale(client report.ClientReport) bool {
	earlier := map[model.RangeRequest]model.MaybeEtcdResponse{}
	var writtenRevision int64
	for at, operation := range client.KeyValue {
		request, response := operation.Input.(model.EtcdRequest), operation.Output.(model.MaybeEtcdResponse)
		if request.Type == model.Txn && !request.IsRead() && response.Txn != nil {
			writtenRevision = response.Revision
		}
		if request.Type != model.Range || request.Range.Revision != 0 || response.Range == nil {
			continue
		}
		old, wasRead := earlier[*request.Range]
		if wasRead && old.Revision < writtenRevision && !reflect.DeepEqual(old.Range, response.Range) {
			client.KeyValue[at].Output = old
			return true
		}
		earlier[*request.Range] = response
	}
	return false
}
