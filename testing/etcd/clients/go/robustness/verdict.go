package main

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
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

// Validates the reports. As the control, it validates them again with one stale read, which must fail.
func judge(logger *zap.Logger, kind traffic.Traffic, reports []report.ClientReport, revisions []revision) verdict {
	config := validate.Config{ExpectRevisionUnique: kind.ExpectUniqueRevision()}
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

	if !slices.ContainsFunc(reports, makeOneReadStale) {
		judged.Problems = append(judged.Problems, "no client has read the same range before and after its own write")
	}
	control := validate.ValidateAndReturnVisualize(zap.NewNop(), config, reports, persisted, validationTimeout)
	expect("control with a stale read", control.Linearization.Result, validate.Failure)
	return judged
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
