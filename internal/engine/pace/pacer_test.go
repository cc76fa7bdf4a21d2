package pace

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/spare"
)

const mb = 1 << 20

// model is a server with 200 MB of keys, whose writers replace keys at random. Its clock and its
// memory are simulated.
type model struct {
	*Pacer

	shards []Shard
	limit  int64
	others int64 // memory beside the keys, including the reserve
	now    time.Time
	log    bytes.Buffer

	holds      bool
	leastSpare int64
}

func newModel(shards int, limit int64) *model {
	m := &model{limit: limit, others: 80 * mb, now: time.Now(), leastSpare: limit}
	for range shards {
		m.shards = append(m.shards, Shard{Keys: 200 * mb / int64(shards), Allocated: 200 * mb / int64(shards)})
	}
	m.Pacer = New(func() []Shard { return m.shards }, slog.New(slog.NewTextHandler(&m.log, nil)))
	return m
}

func (m *model) read() spare.Reading {
	r := spare.Reading{Limit: m.limit, Spare: m.limit - m.others}
	for _, s := range m.shards {
		r.Spare -= s.Allocated + s.Holes
	}
	return r
}

// step lets some time pass, and takes a look.
func (m *model) step(d time.Duration) {
	m.now = m.now.Add(d)
	m.look(Host{Read: m.read, HoldWrites: func(hold bool) { m.holds = hold }}, m.now)
	m.leastSpare = min(m.leastSpare, m.read().Spare)
}

// write replaces keys in the shards that still have a view, unless writes wait. If the new values
// fit the holes, they go there first.
func (m *model) write(r *Reader, bytes int64, fitHoles bool) {
	if m.holds {
		m.CountWait()
		return
	}
	for i := int(r.released.Load()); i < len(m.shards); i++ {
		s := &m.shards[i]
		n := min(bytes/int64(len(m.shards)), s.Keys-s.Kept)
		s.Kept += n
		s.Allocated += n
		if fitHoles {
			s.Holes = max(s.Holes-n, 0)
		}
	}
}

// snapshot takes 1,600 steps, in each of which writers try to replace some bytes. It returns the
// longest wait in steps.
func (m *model) snapshot(t *testing.T, bytes int64, fitHoles bool) (r *Reader, longest int) {
	const steps = 1600
	r = m.Begin(Job{What: "snapshot", Keys: steps})
	waiting := 0
	for i := range m.shards {
		for range steps / len(m.shards) {
			m.step(shortestLook)
			if waiting++; !m.holds {
				waiting = 0
			} else if !r.Hurried() {
				t.Fatal("writes wait for a snapshot of low priority")
			}
			longest = max(longest, waiting)
			m.write(r, bytes, fitHoles)
			r.Advance()
		}
		r.Release(i)
		s := &m.shards[i]
		*s = Shard{Keys: s.Keys, Allocated: s.Keys, Holes: s.Holes + s.Kept}
	}
	r.End()
	if m.step(shortestLook); m.holds {
		t.Error("writes wait after the snapshot")
	}
	return r, longest
}

// compact frees holes while memory is low, as the server does between snapshots.
func (m *model) compact() {
	for i := 0; i < len(m.shards) && m.read().Low(); i++ {
		m.shards[i].Holes = 0
	}
}

func TestHeavyWritesArePaced(t *testing.T) {
	for _, shards := range []int{1, 2, 16} {
		m := newModel(shards, 375*mb)
		for range 5 {
			if _, longest := m.snapshot(t, mb, true); longest == 0 || longest > 100 {
				t.Errorf("%d shards: the longest wait has %d of 1600 steps", shards, longest)
			}
			m.compact()
		}
		s := m.Status()
		if m.leastSpare < m.limit/64 || s.Waits == 0 || s.Waited == 0 || strings.Count(m.log.String(), "writes wait") != 1 {
			t.Errorf("%d shards: %d MB stayed spare, %+v, log: %s", shards, m.leastSpare/mb, s, &m.log)
		}

		advised := newModel(shards, s.Needed)
		if advised.snapshot(t, mb, true); advised.Status() != (Status{}) || s.Needed > ampleLimit(201*mb) {
			t.Errorf("%d shards: at the advised %d MB: %+v", shards, s.Needed/mb, advised.Status())
		}
	}
}

func TestPaces(t *testing.T) {
	for limit, want := range map[int64]bool{375 * mb: true, ampleLimit(200 * mb): false} {
		m := newModel(2, limit)
		r := m.Begin(Job{What: "snapshot", Keys: 1})
		unseen := m.Paces()
		m.step(shortestLook)
		seen := m.Paces()
		if r.End(); !unseen || seen != want || m.Paces() {
			t.Errorf("in %d MB: %t before the first look, %t after it, and %t at the end", limit/mb, unseen, seen, m.Paces())
		}
	}
}

// The holes of the first snapshot are of no use to the second one.
func TestValuesOfAnotherSize(t *testing.T) {
	m := newModel(2, 375*mb)
	m.snapshot(t, mb, true)
	if m.snapshot(t, mb, false); m.leastSpare < -2*leastRoom(m.limit) {
		t.Errorf("%d MB of the reserve were used", -m.leastSpare/mb)
	}
}

func TestNobodyWaitsWithoutNeed(t *testing.T) {
	for name, tc := range map[string]struct{ limit, others, bytes int64 }{
		"room for the keys twice":            {ampleLimit(200 * mb), 80 * mb, 16 * mb},
		"the same, with some of the reserve": {ampleLimit(200 * mb), 135 * mb, 16 * mb},
		"room for all old values":            {490 * mb, 80 * mb, 16 * mb},
		"few writes":                         {375 * mb, 80 * mb, 10 << 10},
	} {
		m := newModel(2, tc.limit)
		m.others = tc.others
		if r, longest := m.snapshot(t, tc.bytes, true); longest > 0 || r.Hurried() || m.log.Len() > 0 {
			t.Errorf("%s: a wait of %d steps, hurried: %t, log: %s", name, longest, r.Hurried(), &m.log)
		}
	}
}

// Above the limit, as with swap, writes are slow but go on.
func TestNothingIsSpare(t *testing.T) {
	for _, limit := range []int64{200 * mb, ampleLimit(200 * mb)} {
		m := newModel(1, limit)
		m.others = limit
		_, longest := m.snapshot(t, 64<<10, true)
		if kept := m.shards[0].Holes; longest == 0 || longest > 100 || kept > 2*leastRoom(limit) {
			t.Errorf("in %d MB: the longest wait has %d steps, and %d MB were kept", limit/mb, longest, kept/mb)
		}
		if needed := m.Status().Needed; needed < m.others+400*mb {
			t.Errorf("in %d MB: %d MB are advised", limit/mb, needed/mb)
		}
	}
}

// After a FLUSHALL, the view keeps memory that the new keyspace knows nothing of.
func TestRefillAfterAFlush(t *testing.T) {
	m := newModel(1, 375*mb)
	m.Begin(Job{Keys: 1})
	m.others += 200 * mb
	m.shards[0] = Shard{}
	for m.step(shortestLook); !m.holds && m.read().Spare >= 0; m.step(shortestLook) {
		m.shards[0].Keys += mb
		m.shards[0].Allocated += mb
	}
	if m.leastSpare < 0 {
		t.Error("no write waits")
	}
}

func TestClientThatStopsReading(t *testing.T) {
	for name, tc := range map[string]struct {
		sends, idle  time.Duration
		written      int64
		waits, drops bool
	}{
		"it reads":                    {0, time.Hour, 60 * mb, true, false},
		"it reads over a slow link":   {time.Hour, 0, 100 * mb, true, false},
		"it may have stopped":         {doubtfulAfter, time.Hour, 60 * mb, false, false},
		"the same, and nothing spare": {doubtfulAfter, time.Hour, 100 * mb, false, true},
		"it has stopped":              {stalledAfter, time.Hour, 60 * mb, false, true},
		"it does no harm":             {time.Hour, time.Hour, 10 * mb, false, false},
	} {
		m, drops := newModel(2, 375*mb), 0
		r := m.Begin(Job{Keys: 100, Client: "the-client", Disconnect: func() { drops++ }})
		m.step(0)
		m.write(r, tc.written, true)
		_ = r.Send(func() error {
			m.now = r.blocked.Load().since
			m.step(tc.sends)
			m.step(0)
			return nil
		}, func() time.Duration { return tc.idle })
		if m.holds != tc.waits || (drops == 1) != tc.drops || strings.Contains(m.log.String(), "the-client") != tc.drops {
			t.Errorf("%s: writes wait: %t, %d disconnects, log: %s", name, m.holds, drops, &m.log)
		}
	}
}

// A node's link continues after a short pause, until that has used up the spare memory. Here the
// snapshot waits for its disk, so it neither advances nor notices that it was given up.
func TestNodeGivesUp(t *testing.T) {
	const short = 50 * time.Millisecond
	for _, optional := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(2, 375*mb)
			pause := func() time.Duration {
				began := time.Now()
				m.Pause(short)
				return time.Since(began)
			}

			r := m.Begin(Job{Keys: 100, Optional: optional})
			for m.step(0); m.read().Spare >= 0; m.step(shortestLook) {
				if took := pause(); r.GivenUp() || took > short {
					t.Fatalf("with %d MB spare: given up: %t, a pause of %v", m.read().Spare/mb, r.GivenUp(), took)
				}
				m.holds = false
				m.write(r, mb, true)
			}
			if r.GivenUp() != optional || m.Status().Waits == 0 {
				t.Errorf("optional: %t, given up: %t, %+v", optional, r.GivenUp(), m.Status())
			}

			if m.step(shortestLook); pause() < time.Second {
				t.Errorf("optional: %t: the link goes on into the reserve", optional)
			}
			r.End()
			if m.step(shortestLook); pause() > 0 {
				t.Errorf("optional: %t: the link pauses after the snapshot", optional)
			}
		})
	}
}
