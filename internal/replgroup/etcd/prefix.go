package etcd

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
)

// checkEvery is the time between two looks at etcd's revision. They find what no source reports,
// for example that etcd was wiped behind a proxy.
const checkEvery = 10 * time.Second

// entry is a key as a listing or an event describes it.
type entry struct {
	Key      string `json:"key"`
	Value    []byte `json:"value,omitzero"`
	Revision int64  `json:"revision"` // of the key's last change, or of its deletion
	Deleted  bool   `json:"deleted,omitzero"`
}

// List returns the keys with a prefix. The read is linearizable.
func (s *Store) List(ctx context.Context, prefix string) (map[string]replgroup.Stored, error) {
	rep, _, err := s.race(ctx, request{Op: opList, Key: prefix})
	keys := make(map[string]replgroup.Stored, len(rep.Entries))
	for _, e := range rep.Entries {
		keys[e.Key] = replgroup.Stored{Value: e.Value, Revision: e.Revision}
	}
	return keys, err
}

// Delete removes a key if it still has the given revision, and reports whether the key is gone.
func (s *Store) Delete(ctx context.Context, key string, revision int64) (bool, error) {
	rep, _, err := s.race(ctx, request{Op: opDelete, Key: key, Revision: revision})
	return err == nil && rep.Stored.Revision == 0, err
}

// WatchPrefix calls changed with all keys that have a prefix, and then with those that have
// changed, until ctx ends or the Store is closed. A deleted key has the revision 0.
func (s *Store) WatchPrefix(ctx context.Context, prefix string, changed func(map[string]replgroup.Stored)) {
	news := newInbox()
	ctx, stop := s.listen(ctx, request{Op: opWatchPrefix, Key: prefix}, news.add)
	defer stop()
	check := time.NewTicker(checkEvery)
	defer check.Stop()

	w := prefixWatch{store: s, prefix: prefix, known: map[string]int64{}}
	for first, list := true, true; ctx.Err() == nil; {
		// A listing is linearizable, so it covers the events that have arrived before it.
		events, gap := news.take()
		var changes map[string]replgroup.Stored
		if list || gap {
			var err error
			if changes, err = w.list(ctx); err != nil {
				list = true
				continue
			}
		} else {
			changes = w.apply(events)
		}
		if first || len(changes) > 0 {
			changed(changes)
		}

		first, list = false, false
		select {
		case <-news.filled:
		case <-check.C:
			rep, _, err := s.race(ctx, request{Op: opRead, Key: prefix})
			list = err != nil || rep.Revision != w.newest
		case <-ctx.Done():
		}
	}
}

// prefixWatch is what one WatchPrefix has reported.
type prefixWatch struct {
	store  *Store
	prefix string
	known  map[string]int64 // the revision of each key; negative if the key was deleted then
	listed int64            // etcd's revision at the last listing
	newest int64            // of that listing and the events since
}

// apply returns the events that are news. Each source reports each event, and a source may lag.
func (w *prefixWatch) apply(events []entry) map[string]replgroup.Stored {
	changes := map[string]replgroup.Stored{}
	for _, e := range events {
		if known := w.known[e.Key]; e.Revision <= max(w.listed, known, -known) {
			continue
		}
		w.newest = max(w.newest, e.Revision)
		if e.Deleted {
			w.known[e.Key], changes[e.Key] = -e.Revision, replgroup.Stored{}
		} else {
			w.known[e.Key], changes[e.Key] = e.Revision, replgroup.Stored{Value: e.Value, Revision: e.Revision}
		}
	}
	return changes
}

// list returns the keys that differ from the known ones. It reads the revisions of all keys, and
// the values of those that are newer than all known ones.
func (w *prefixWatch) list(ctx context.Context) (map[string]replgroup.Stored, error) {
	since := w.newest
	rep, _, err := w.store.race(ctx, request{Op: opList, Key: w.prefix, Revision: since})

	// If an older key is unknown, or the revision has fallen, etcd may have been wiped or restored.
	missed := func(e entry) bool { return e.Revision <= since && e.Revision != w.known[e.Key] }
	if err == nil && (rep.Revision < since || slices.ContainsFunc(rep.Entries, missed)) {
		since = 0
		rep, _, err = w.store.race(ctx, request{Op: opList, Key: w.prefix})
	}
	if err != nil {
		return nil, err
	}

	changes, known := map[string]replgroup.Stored{}, make(map[string]int64, len(rep.Entries))
	for _, e := range rep.Entries {
		if known[e.Key] = e.Revision; e.Revision > since {
			changes[e.Key] = replgroup.Stored{Value: e.Value, Revision: e.Revision}
		}
	}
	for key, revision := range w.known {
		if revision > 0 && known[key] == 0 {
			changes[key] = replgroup.Stored{}
		}
	}
	w.known, w.listed, w.newest = known, rep.Revision, rep.Revision
	return changes, nil
}

// inbox collects events for a reader that may be slow. It keeps the newest event of each key.
type inbox struct {
	filled chan struct{} // has an element after add

	mu     sync.Mutex
	events map[string]entry
	gap    bool
}

func newInbox() *inbox { return &inbox{filled: make(chan struct{}, 1), events: map[string]entry{}} }

// add takes the events of a source. A call without events says that some may have been missed.
func (in *inbox) add(events []entry) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.gap = in.gap || len(events) == 0
	for _, e := range events {
		if e.Revision > in.events[e.Key].Revision {
			in.events[e.Key] = e
		}
	}
	signal(in.filled)
}

// take empties the inbox.
func (in *inbox) take() (events []entry, gap bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	events, gap = slices.Collect(maps.Values(in.events)), in.gap
	clear(in.events)
	in.gap = false
	return events, gap
}
