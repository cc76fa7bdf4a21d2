package state

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/log/effect"
)

// producersModel is what a stream remembers of producers, in the simplest form.
type producersModel struct {
	seconds, most int64
	newest        uint64 // ms of the newest recorded entry
	entries       map[[2]string]StreamID
}

func (m *producersModel) forgotten(id StreamID) bool {
	return m.newest != 0 && id.Ms+uint64(m.seconds)*1000 <= m.newest
}

func (m *producersModel) record(producer, id string, entry StreamID) {
	key := [2]string{producer, id}
	if old, ok := m.entries[key]; m.forgotten(entry) || ok && !old.Less(entry) {
		return
	}
	var own []StreamID
	for k, e := range m.entries {
		if k[0] != producer {
			continue
		}
		if e == entry || k == key {
			delete(m.entries, k)
		} else {
			own = append(own, e)
		}
	}
	m.entries[key] = entry
	m.newest = max(m.newest, entry.Ms)
	own = append(own, entry)
	slices.SortFunc(own, func(a, b StreamID) int {
		if a.Less(b) {
			return 1
		}
		return -1
	})
	maps.DeleteFunc(m.entries, func(k [2]string, e StreamID) bool {
		return m.forgotten(e) || k[0] == producer && int64(len(own)) > m.most && !own[m.most-1].Less(e) && e != own[m.most-1]
	})
}

func recorded(s *Stream) map[[2]string]StreamID {
	got := map[[2]string]StreamID{}
	s.EachRecorded(func(producer, id []byte, entry StreamID) bool {
		got[[2]string{string(producer), string(id)}] = entry
		return true
	})
	return got
}

// frozenProducers is a view, with its digest at the beginning.
type frozenProducers struct {
	v    *View
	want uint64
}

func (f *frozenProducers) close(t *testing.T) {
	t.Helper()
	if _, got := f.v.Digest(nil, 0); got != f.want {
		t.Error("a view has changed")
	}
	f.v.Close()
}

// TestProducers compares what a stream remembers of producers with a model, in the stream itself,
// in views and when it is rebuilt. Garbage must stay bounded.
func TestProducers(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 86))
		ks := New(1)
		mustFold(t, ks, eff(effect.XAdd, "s", "1-1", "a", "b"))
		m := producersModel{seconds: DefaultProducerSeconds, most: DefaultProducerIDs, entries: map[[2]string]StreamID{}}
		var views []frozenProducers
		now := uint64(1_000_000)
		for step := range 3000 {
			now += uint64(r.IntN(400))
			entry := StreamID{now - uint64(r.IntN(3)*r.IntN(30_000)), uint64(r.IntN(3))}
			producer, id := fmt.Sprint("producer-", r.IntN(4)), fmt.Sprint(r.IntN(60))
			if r.IntN(3) == 0 {
				producer = fmt.Sprint("producer-", now) // one that does not come again
			}
			if r.IntN(500) == 0 {
				m.seconds, m.most = int64(1+r.IntN(40)), int64(1+r.IntN(30))
				mustFold(t, ks, eff(effect.XCfgSet, "s", "IDMP-DURATION", strconv.FormatInt(m.seconds, 10),
					"IDMP-MAXSIZE", strconv.FormatInt(m.most, 10)))
				m.newest, m.entries = 0, map[[2]string]StreamID{}
			}
			mustFold(t, ks, eff(effect.XIDMPRecord, "s", producer, id, string(entry.Append(nil))))
			m.record(producer, id, entry)
			if step%50 != 0 {
				continue
			}

			e, _ := ks.Lookup([]byte("s"))
			s := ks.Stream(e)
			if got := recorded(&s); !maps.Equal(got, m.entries) {
				t.Fatalf("seed %d, step %d:\n got  %v\n want %v", seed, step, got, m.entries)
			}
			if old, ok := s.Recorded([]byte(producer), []byte(id)); ok != (m.entries[[2]string{producer, id}] != StreamID{}) {
				t.Fatalf("seed %d, step %d: %v, %v", seed, step, old, ok)
			}
			producers := s.producers()
			if n := producers.weight(); n > uint64(3*len(m.entries)+10) {
				t.Errorf("seed %d, step %d: %d producers for %d IDs", seed, step, n, len(m.entries))
			}
			mustCheck(t, ks)
			rebuilt(t, ks)
			if len(views) > 2 {
				views[0].close(t)
				views = views[1:]
			}
			v := ks.View()
			_, digest := v.Digest(nil, 0)
			views = append(views, frozenProducers{v, digest})
		}
		for _, old := range views {
			old.close(t)
		}
		mustFold(t, ks, eff(effect.Del, "s"))
		for ks.Housekeep(1) {
		}
		mustCheck(t, ks)
		ks.Release()
	}
}

// TestRebuildRecordsOfDeletedEntries: a consumer of the feed runs a rebuild as commands, and the
// command XIDMPRECORD refuses an entry that the stream lacks.
func TestRebuildRecordsOfDeletedEntries(t *testing.T) {
	ks, to := New(1), New(1)
	defer ks.Release()
	defer to.Release()
	for _, id := range []string{"1-1", "1-2", "1-3"} {
		mustFold(t, ks, eff(effect.XAdd, "s", id, "f", "v"))
		mustFold(t, ks, eff(effect.XIDMPRecord, "s", "p", id, id))
	}
	mustFold(t, ks, eff(effect.XTrim, "s", "MINID", "=", "1-2"))
	mustFold(t, ks, eff(effect.XDel, "s", "1-3"))

	key, recorded := []byte("s"), 0
	source, _ := ks.Lookup(key)
	rebuildStream(valueAt(source.a, source.ref), key, func(e *effect.Effect) bool {
		mustFold(t, to, e)
		k, _ := to.Lookup(key)
		if s := to.Stream(k); e.Op == effect.XIDMPRecord && s.Has(testID(e.Args[3])) {
			recorded++
		}
		return true
	})
	if recorded != 3 {
		t.Errorf("%d of 3 records have found their entry", recorded)
	}
	rebuilt(t, ks)
}
