// This file imports nothing of Kubernetes, so that its test builds in seconds.

package main

import (
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"net/http"
	"os"
	"sync"
	"time"
)

// tally is what the client did and was told. Its JSON is the report to the runner.
type tally struct {
	// Changes that the servers acknowledged.
	Writes int `json:"writes"`
	Lists  int `json:"lists"`
	Events int `json:"events"`
	Kept   int `json:"kept"`
	// The longest time that a request waited for its answer.
	LongestMs int64    `json:"longestMs"`
	Errors    []string `json:"errors"`

	mutex sync.Mutex
	// Acknowledged minus seen, for each change.
	unseen map[string]int
	// The state of each object that was not deleted, by name.
	kept map[string]string
}

func newTally() *tally {
	return &tally{Errors: []string{}, unseen: map[string]int{}, kept: map[string]string{}}
}

func deletionOf(name string) string {
	return name + ": deleted"
}

func (t *tally) wrote(change string) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.Writes++
	t.note(change, 1)
}

func (t *tally) saw(change string) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.Events++
	t.note(change, -1)
}

func (t *tally) note(change string, count int) {
	t.unseen[change] += count
	if t.unseen[change] == 0 {
		delete(t.unseen, change)
	}
}

func (t *tally) keep(name, state string) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.Kept++
	t.kept[name] = state
}

func (t *tally) keptObjects() map[string]string {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	return maps.Clone(t.kept)
}

func (t *tally) listed() {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.Lists++
}

func (t *tally) fail(what string, err error) {
	if err == nil {
		return
	}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.Errors = append(t.Errors, fmt.Sprintf("%s: %v", what, err))
}

// requireAll notes an error for each object that is missing in `found`, or has another state there.
func (t *tally) requireAll(what string, wanted, found map[string]string) {
	for name, state := range wanted {
		if found[name] != state {
			t.fail(what, fmt.Errorf("%s is %q instead of %q", name, found[name], state))
		}
	}
}

// awaitEvents notes an error for each change that the informer missed, or saw twice.
func (t *tally) awaitEvents(within time.Duration) {
	for end := time.Now().Add(within); t.unseenChanges() > 0 && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	for change, count := range t.unseen {
		what := "the informer missed"
		if count < 0 {
			what = "the informer saw, but not once or not acknowledged"
		}
		t.Errors = append(t.Errors, fmt.Sprintf("%s: %s", what, change))
	}
}

func (t *tally) unseenChanges() int {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	return len(t.unseen)
}

func (t *tally) print() {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	check(json.NewEncoder(os.Stdout).Encode(t))
}

// countRequests sees each answer, also those after which client-go tries again by itself.
func (t *tally) countRequests(next http.RoundTripper) http.RoundTripper {
	return roundTrip(func(request *http.Request) (*http.Response, error) {
		start := time.Now()
		response, err := next.RoundTrip(request)
		if err == nil && response.StatusCode >= http.StatusBadRequest {
			t.fail(request.Method, fmt.Errorf("%s", response.Status))
		}
		t.fail(request.Method, err)
		t.mutex.Lock()
		defer t.mutex.Unlock()
		t.LongestMs = max(t.LongestMs, time.Since(start).Milliseconds())
		return response, err
	})
}

type roundTrip func(*http.Request) (*http.Response, error)

func (r roundTrip) RoundTrip(request *http.Request) (*http.Response, error) {
	return r(request)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
