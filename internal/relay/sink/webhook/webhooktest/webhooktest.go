// Package webhooktest has the receiver that the webhook sink is tested against.
package webhooktest

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/relay/sink/webhook"
)

// System is the webhook sink with a receiver in the test's process.
var System = sinktest.System{Kind: webhook.Kind, AtLeastOnce: true, AnyQuery: true, New: newDestination}

// refusedBytes is the size of a request that a receiver refuses after Destination.Refuse.
const refusedBytes = 10_000

// receiver keeps the events that it gets. It drops late requests as the manual says.
type receiver struct {
	mu              sync.Mutex
	records         []sinktest.Record
	claim           int64 // the highest so far
	refuses         bool
	limited, broken atomic.Bool
}

func newDestination(t testing.TB, name string, _ sink.Emit) *sinktest.Destination {
	r := &receiver{}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	link := sinktest.NewLink(t, server.Listener.Addr().String())
	return &sinktest.Destination{
		URL: "http://" + link.Addr + "/hook", Link: link, Events: r.events, Refuse: r.refuse,
		LosePosition: func(t testing.TB, dir string) {
			if err := os.Remove(filepath.Join(dir, name+".position")); err != nil {
				t.Fatal(err)
			}
		},
		Backup: func(t testing.TB, dir string) func() {
			return sinktest.BackupFiles(t, filepath.Join(dir, name+".position"))
		},
		Misconfigure: func(testing.TB) func() {
			r.broken.Store(true)
			return func() { r.broken.Store(false) }
		},
		Limit: func(testing.TB) func() {
			r.limited.Store(true)
			return func() { r.limited.Store(false) }
		},
	}
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	if err != nil { // the connection was cut
		panic(http.ErrAbortHandler)
	}
	var events []json.RawMessage
	claim, err := strconv.ParseInt(req.Header.Get("Kevy-Claim"), 10, 64)
	if err != nil || json.Unmarshal(body, &events) != nil {
		w.WriteHeader(http.StatusUnsupportedMediaType) // it ends the relay
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.broken.Load():
		w.WriteHeader(http.StatusBadRequest)
	case r.limited.Load() && len(events) > sinktest.LimitedEvents:
		w.WriteHeader(http.StatusGatewayTimeout)
	case r.refuses && len(body) > refusedBytes && bytes.Contains(body, []byte(sinktest.RefusedKey)):
		w.WriteHeader(http.StatusRequestEntityTooLarge)
	case claim < r.claim:
		w.WriteHeader(http.StatusConflict)
	case len(events) > 0:
		r.claim = claim
		for _, e := range events {
			r.records = append(r.records, sinktest.Record{JSON: e})
		}
	}
}

func (r *receiver) events(testing.TB) []sinktest.Record {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.records)
}

func (r *receiver) refuse(testing.TB) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refuses = true
	return refusedBytes
}
