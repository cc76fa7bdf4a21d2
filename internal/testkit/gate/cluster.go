package gate

import (
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log/effect"
)

// Cluster is the stores of several groups. It moves slots between them as a real cluster does, with
// the same markers and rising times, but without etcd or a network.
type Cluster struct {
	T      testing.TB
	ID     string
	Groups map[string]*Store

	moves   uint64
	clockMS int64 // of the newest marker of a move
}

// NewCluster returns a cluster without groups.
func NewCluster(t testing.TB, id string) *Cluster {
	return &Cluster{T: t, ID: id, Groups: map[string]*Store{}}
}

// Join adds a group with a clock of its own. The first group gets all slots.
func (c *Cluster) Join(name string, shards int, nowMS int64) *Store {
	c.T.Helper()
	s := Open(c.T, vfs.NewMem(), shards, &Clock{MS: nowMS})
	c.T.Cleanup(func() { _ = s.E.Close(false) })
	joined := &slot.Marker{Event: slot.Joined, Cluster: c.ID, Group: name}
	if len(c.Groups) == 0 {
		joined.Slots, joined.Owned = slot.All(), slot.All()
	}
	_, err := s.E.Mark(func(*slot.Marker, int64) (*slot.Marker, error) { return joined, nil }, 0)
	c.must(err)
	c.Groups[name] = s
	return s
}

// Advance moves all clocks on.
func (c *Cluster) Advance(ms int64) {
	for _, s := range c.Groups {
		s.Clock.Advance(ms)
	}
}

// Owner returns the store that serves a key, or nil while the key's slot is released.
func (c *Cluster) Owner(key string) *Store {
	for _, s := range c.Groups {
		if s.E.Marker().Owned.HasKey([]byte(key)) {
			return s
		}
	}
	return nil
}

// Move moves slots between two groups. It calls step after each marker and each imported effect.
// If abort is true, the source keeps the slots after it has released them. step must not change the
// keys of the slots before the move has ended.
func (c *Cluster) Move(from, to string, slots slot.Set, abort bool, step func()) {
	c.T.Helper()
	c.moves++
	source, target := c.Groups[from], c.Groups[to]
	mark := func(s *Store, event slot.Event, other string) {
		marked, err := s.E.Mark(func(now *slot.Marker, ms int64) (*slot.Marker, error) {
			return now.Next(event, c.moves, slots, other, ms), nil
		}, c.clockMS)
		c.must(err)
		c.clockMS = marked.TimeMS
		step()
	}

	mark(target, slot.Importing, from)
	for _, e := range c.effectsOf(source, &slots) {
		var t engine.Ticket
		c.must(target.E.Import([]effect.Effect{e}, &t))
		c.must(target.E.Await(&t))
		step()
	}
	mark(source, slot.Released, to)

	loser, other := source, to
	if abort {
		loser, other = target, from
		mark(source, slot.Kept, to)
		mark(target, slot.Abandoned, from)
	} else {
		mark(target, slot.Acquired, from)
		mark(source, slot.Ceded, to)
	}
	c.must(loser.E.DropMoved(c.T.Context()))
	step()
	mark(loser, slot.Cleaned, other)
}

// effectsOf returns the effects that create a store's keys of some slots.
func (c *Cluster) effectsOf(s *Store, slots *slot.Set) (effects []effect.Effect) {
	views, err := s.E.FreezeAll()
	c.must(err)
	for _, db := range views.Databases() {
		for _, v := range views.Database(db) {
			v.Rebuild(func(e *effect.Effect, _ bool) bool {
				if key, ok := e.SingleKey(); ok && slots.HasKey(key) {
					copied := effect.Effect{Op: e.Op, DB: uint16(db)}
					for _, a := range e.Args {
						copied.Args = append(copied.Args, slices.Clone(a))
					}
					effects = append(effects, copied)
				}
				return true
			})
		}
	}
	c.must(views.Close())
	return effects
}

func (c *Cluster) must(err error) {
	c.T.Helper()
	if err != nil {
		c.T.Fatal(err)
	}
}
