// Package topologytest has an etcd in memory, for the tests of packages that use a topology.Source.
package topologytest

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"sync"
	"testing"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// ErrDown is the error of all requests while the store is down.
var ErrDown = errors.New("etcd is not available")

// Store is a replgroup.PrefixStore in memory.
type Store struct {
	mu       sync.Mutex
	keys     map[string]replgroup.Stored
	revision int64
	down     bool
	changed  chan struct{}
}

// NewStore returns an empty store.
func NewStore() *Store {
	return &Store{keys: map[string]replgroup.Stored{}, changed: make(chan struct{})}
}

// Source returns a Watcher of the store, which runs until the test ends.
func (s *Store) Source(t testing.TB) *topology.Watcher { return Run(t, topology.Options{Store: s}) }

// Run returns a Watcher that runs until the test ends.
func Run(t testing.TB, o topology.Options) *topology.Watcher {
	w := topology.NewWatcher(o)
	var running sync.WaitGroup
	running.Go(func() { w.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return w
}

// change runs f with the lock, and wakes the watches.
func (s *Store) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	close(s.changed)
	s.changed = make(chan struct{})
}

// Put writes a key, also while the store is down.
func (s *Store) Put(key string, value []byte) { s.change(func() { s.put(key, value) }) }

func (s *Store) put(key string, value []byte) {
	s.revision++
	s.keys[key] = replgroup.Stored{Value: value, Revision: s.revision}
}

// PutTopology writes the topology.
func (s *Store) PutTopology(t *topology.Topology) {
	value, _ := json.Marshal(t) // no field can fail
	s.Put(topology.Key, value)
}

// PutRecord writes the record of a group whose first node is the primary.
func (s *Store) PutRecord(group string, nodes ...replgroup.Peer) {
	value, _ := json.Marshal(Record(group, nodes...)) // no field can fail
	s.Put(replgroup.RecordKey(group), value)
}

// Record returns a valid record of a group whose first node is the primary.
func Record(group string, nodes ...replgroup.Peer) *replgroup.Record {
	r := &replgroup.Record{
		Version: replgroup.RecordVersion, ID: group, Epoch: 1, Primary: nodes[0].ID, Nodes: nodes,
		Copies: 1, FailoverTime: 1e9, Shards: 1,
	}
	for _, p := range nodes {
		r.InSync = append(r.InSync, replgroup.Member{ID: p.ID, Incarnation: 1})
	}
	return r
}

// SetDown makes requests fail and watches silent, or ends that.
func (s *Store) SetDown(down bool) { s.change(func() { s.down = down }) }

// Wipe removes all keys, and starts the revisions again.
func (s *Store) Wipe() { s.change(func() { s.keys, s.revision = map[string]replgroup.Stored{}, 0 }) }

// Revision returns the number of writes since the last Wipe.
func (s *Store) Revision() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.revision
}

// Read implements replgroup.Store.
func (s *Store) Read(ctx context.Context, key string) (replgroup.Stored, error) {
	keys, err := s.List(ctx, key)
	return keys[key], err
}

// List implements replgroup.PrefixStore.
func (s *Store) List(_ context.Context, prefix string) (map[string]replgroup.Stored, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down {
		return nil, ErrDown
	}
	keys := maps.Clone(s.keys)
	maps.DeleteFunc(keys, func(key string, _ replgroup.Stored) bool { return !strings.HasPrefix(key, prefix) })
	return keys, nil
}

// Swap implements replgroup.Store.
func (s *Store) Swap(_ context.Context, key string, revision int64, value []byte) (
	now replgroup.Stored, swapped bool, err error,
) {
	s.change(func() {
		if s.down {
			err = ErrDown
			return
		}
		if swapped = s.keys[key].Revision == revision; swapped {
			s.put(key, value)
		}
		now = s.keys[key]
	})
	return now, swapped, err
}

// Delete implements replgroup.PrefixStore.
func (s *Store) Delete(_ context.Context, key string, revision int64) (gone bool, err error) {
	s.change(func() {
		if s.down {
			err = ErrDown
			return
		}
		if revision != 0 && s.keys[key].Revision == revision {
			s.revision++
			delete(s.keys, key)
		}
		gone = s.keys[key].Revision == 0
	})
	return gone, err
}

// Watch implements replgroup.Store.
func (s *Store) Watch(ctx context.Context, key string, changed func(replgroup.Stored)) {
	first := true
	s.WatchPrefix(ctx, key, func(changes map[string]replgroup.Stored) {
		if now, ok := changes[key]; ok || first {
			changed(now)
		}
		first = false
	})
}

// WatchPrefix implements replgroup.PrefixStore.
func (s *Store) WatchPrefix(ctx context.Context, prefix string, changed func(map[string]replgroup.Stored)) {
	var known map[string]replgroup.Stored
	for ctx.Err() == nil {
		s.mu.Lock()
		next := s.changed
		s.mu.Unlock()
		if now, err := s.List(ctx, prefix); err == nil {
			if changes := difference(known, now); known == nil || len(changes) > 0 {
				changed(changes)
			}
			known = now
		}
		select {
		case <-next:
		case <-ctx.Done():
		}
	}
}

func difference(old, now map[string]replgroup.Stored) map[string]replgroup.Stored {
	changes := map[string]replgroup.Stored{}
	for _, keys := range []map[string]replgroup.Stored{old, now} {
		for key := range keys {
			if old[key].Revision != now[key].Revision || string(old[key].Value) != string(now[key].Value) {
				changes[key] = now[key]
			}
		}
	}
	return changes
}
