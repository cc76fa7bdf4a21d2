package topology

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
)

// ErrMissing says that etcd has no topology: no group has founded the cluster, or etcd was wiped.
var ErrMissing = errors.New("etcd has no topology of the cluster")

// Node is a replgroup.Node, as far as this package needs it.
type Node interface {
	Record() *replgroup.Record
	Changed() <-chan struct{}
}

// Options configure a Watcher. Only Store is required.
type Options struct {
	Store  replgroup.PrefixStore
	Group  string // cluster-group
	Node   Node   // has the newest record of that group
	Logger *slog.Logger
}

// Watcher is the Source of a node.
type Watcher struct {
	o     Options
	shown atomic.Pointer[view]

	mu       sync.Mutex
	topology *Topology // the last that was usable
	revision int64     // of the key that topology or problem come from
	watched  int64     // of the key, as the watch has reported it last
	problem  error     // why etcd's topology is not usable, or nil
	records  map[string]*replgroup.Record
	unusable map[string]error // why a group's record in etcd is not the one in records
}

var _ Source = (*Watcher)(nil)

// view is a map with what belongs to it.
type view struct {
	m       *Map
	own     *replgroup.Record // what Options.Node had
	changed chan struct{}
}

// NewWatcher returns a Watcher that has no map until Run or Read have got one.
func NewWatcher(o Options) *Watcher {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	w := &Watcher{o: o, records: map[string]*replgroup.Record{}, unusable: map[string]error{}}
	w.shown.Store(&view{changed: make(chan struct{})})
	return w
}

// Run keeps the map up to date until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	var watch sync.WaitGroup
	defer watch.Wait()
	watch.Go(func() { w.o.Store.WatchPrefix(ctx, replgroup.KeyPrefix, w.apply) })

	// The node may learn its own record before the watch does. Map then publishes a new map, which
	// wakes those who wait on Changed.
	for w.o.Node != nil && ctx.Err() == nil {
		changed := w.o.Node.Changed()
		w.Map()
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// Map implements Source. It takes a lock only if the node has a new record.
func (w *Watcher) Map() *Map {
	if v := w.shown.Load(); v.own == w.ownRecord() {
		return v.m
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.show()
}

// Changed implements Source. The channel is also closed when etcd loses the topology.
func (w *Watcher) Changed() <-chan struct{} { return w.shown.Load().changed }

// current returns the topology of the map, or nil if etcd is known not to have it.
func (w *Watcher) current() *Topology {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.problem != nil {
		return nil
	}
	return w.topology
}

func (w *Watcher) ownRecord() *replgroup.Record {
	if w.o.Node == nil {
		return nil
	}
	return w.o.Node.Record()
}

// show publishes a new map, and returns it. REQUIRES: mu is held.
func (w *Watcher) show() *Map {
	// Readers take no lock, so each map is a new one. For the node's own group, the node's record
	// replaces that of the watch.
	v := &view{own: w.ownRecord(), changed: make(chan struct{})}
	if t := w.topology; t != nil {
		v.m = &Map{Topology: t, Records: make(map[string]*replgroup.Record, len(t.Groups))}
		for i := range t.Groups {
			if r := w.records[t.Groups[i].Name]; r != nil {
				v.m.Records[t.Groups[i].Name] = r
			}
		}
		if v.own != nil {
			v.m.Records[w.o.Group] = v.own
		}
		v.m.Outside = maps.Clone(w.records)
		maps.DeleteFunc(v.m.Outside, func(name string, r *replgroup.Record) bool {
			return r == nil || !anyEnabled(r) || t.Group(name) != nil
		})
	}

	// The new map is in place before those who wait are woken.
	close(w.shown.Swap(v).changed)
	return v.m
}

// apply takes the keys that have changed in etcd.
func (w *Watcher) apply(changes map[string]replgroup.Stored) {
	w.mu.Lock()
	defer w.mu.Unlock()

	// A Read may be ahead of the watch. But if the watch itself goes back, etcd has lost data.
	if stored, ok := changes[Key]; ok {
		if stored.Revision > w.revision || stored.Revision <= w.watched {
			w.adopt(stored)
		}
		w.watched = stored.Revision
	}

	// The records come after the topology, which decides whether a deleted one is kept.
	for key, stored := range changes {
		if name, ok := strings.CutPrefix(key, replgroup.RecordKey("")); ok {
			w.adoptRecord(name, stored)
		}
	}
	w.show()
}

// adopt takes a value of Key. REQUIRES: mu is held.
func (w *Watcher) adopt(stored replgroup.Stored) {
	t, err := topologyOf(stored)
	if err == nil {
		w.topology = t
	} else if w.problem == nil {
		w.o.Logger.Error("this node keeps its last map of the cluster", "reason", err)
	}
	w.revision, w.problem = stored.Revision, err
}

// adoptRecord takes a value of a record's key. A group serves without its record in etcd, so the
// last one stays while the group is part of the cluster. REQUIRES: mu is held.
func (w *Watcher) adoptRecord(name string, stored replgroup.Stored) {
	delete(w.unusable, name)
	if stored.Revision == 0 {
		if w.topology == nil || w.topology.Group(name) == nil {
			delete(w.records, name)
		}
	} else if r, err := replgroup.DecodeRecord(stored.Value); err != nil {
		w.unusable[name] = err
	} else {
		w.records[name] = r
	}
}

func topologyOf(stored replgroup.Stored) (*Topology, error) {
	if stored.Revision == 0 {
		return nil, ErrMissing
	}
	return decodeTopology(stored.Value)
}

// Problems returns what is wrong with the node's map.
func (w *Watcher) Problems() (problems []health.Problem) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.problem != nil:
		return append(problems, health.Problemf(health.MapStale, "This node's map of the cluster may be out of date: %v.",
			w.problem))
	case w.topology == nil:
		return append(problems, health.Problemf(health.MapStale,
			"This node has no map of the cluster yet, so it can't redirect clients."))
	}

	// An unusable record matters only for a group that is part of the cluster.
	for i := range w.topology.Groups {
		if name := w.topology.Groups[i].Name; w.unusable[name] != nil {
			problems = append(problems, health.Problemf(health.MapStale,
				"This node may not know the primary of the group %s: %v.", name, w.unusable[name]))
		}
	}
	return problems
}

// Read implements Source. It returns ErrMissing if etcd has no topology.
func (w *Watcher) Read(ctx context.Context) (*Map, error) {
	stored, err := w.o.Store.Read(ctx, Key)
	if err != nil {
		return nil, err
	}
	t, err := topologyOf(stored)
	if err != nil {
		return nil, err
	}
	return &Map{Topology: t, Records: w.learn(t, stored.Revision).Records}, nil
}

// learn puts a topology into the map before the watch reports it. It returns the map.
func (w *Watcher) learn(t *Topology, revision int64) *Map {
	w.mu.Lock()
	defer w.mu.Unlock()
	if revision <= w.revision && w.topology != nil {
		return w.shown.Load().m
	}
	w.topology, w.revision, w.problem = t, revision, nil
	return w.show()
}

// Update implements Source. It returns ErrMissing if etcd has no topology.
func (w *Watcher) Update(ctx context.Context, change func(*Topology) error) (*Topology, error) {
	return w.replace(ctx, func(old *Topology) (*Topology, error) {
		if old == nil {
			return nil, ErrMissing
		}
		next := old.next()
		return next, change(next)
	})
}

// replace writes the topology that change returns, and begins again if another write came first.
// change gets nil if etcd has no topology. If it returns what it has got, nothing is written.
func (w *Watcher) replace(ctx context.Context, change func(*Topology) (*Topology, error)) (*Topology, error) {
	stored, err := w.o.Store.Read(ctx, Key)
	for err == nil {
		// A missing topology may be founded. One that this version can't read must not be overwritten.
		var old, next *Topology
		if old, err = topologyOf(stored); err != nil && !errors.Is(err, ErrMissing) {
			break
		}
		if next, err = change(old); err != nil {
			break
		}

		// A swap that has lost returns the winner's value, and the next turn begins with that.
		done := next == old
		if !done {
			stored, done, err = w.swap(ctx, stored.Revision, next)
		}
		if err == nil && done {
			w.learn(next, stored.Revision)
			return next, nil
		}
	}
	return nil, err
}

func (w *Watcher) swap(ctx context.Context, revision int64, t *Topology) (replgroup.Stored, bool, error) {
	value, err := t.encode()
	if err != nil {
		return replgroup.Stored{}, false, err
	}
	return w.o.Store.Swap(ctx, Key, revision, value)
}
