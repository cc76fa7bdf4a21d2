package replica

import (
	"bytes"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/log"
)

func TestWindow(t *testing.T) {
	for trip, want := range map[time.Duration]int{time.Millisecond: nearMessages, 80 * time.Millisecond: 2 * perTrip} {
		var w window
		now := time.Now()
		for range tripSamples {
			w.add(sentMessage{number: 1, at: now.Add(-trip)})
			w.acknowledge(1, now)
		}

		sent, began := 0, now
		for delay, open := w.delay(now); open; delay, open = w.delay(now) {
			now, sent = now.Add(delay), sent+1
			w.add(sentMessage{number: uint64(1 + sent), at: now})
		}
		if took := now.Sub(began); sent != want || took != time.Duration(want-nearMessages)*trip/perTrip {
			t.Errorf("at %v: %d messages in %v", trip, sent, took)
		}

		w.acknowledge(uint64(sent), now)
		w.add(sentMessage{number: 99, at: now, bytes: windowBytes})
		if _, open := w.delay(now); open {
			t.Errorf("at %v: the bytes have no bound", trip)
		}
	}
}

func TestCongestion(t *testing.T) {
	const step = 10 * time.Millisecond
	var c congestion
	now, transit := time.Now(), -time.Hour
	phase := func(what string, length, growth time.Duration, a arrival, want bool) {
		t.Helper()
		var got bool
		for range length / step {
			now, transit = now.Add(step), transit+growth
			a.at, a.transit = now, transit
			got = c.note(a)
		}
		if got != want {
			t.Errorf("%s: compression is %v", what, got)
		}
		transit -= growth * (length / step) // the queue drains
	}
	phase("clocks that drift", time.Hour, step/10_000, arrival{waited: step, wire: 9000, raw: 9000}, false)
	phase("a slow replica", time.Second, step, arrival{wire: 9000, raw: 9000}, false)
	phase("a full link", time.Second, step, arrival{waited: step, wire: 9000, raw: 9000}, true)
	phase("a load that fits compressed", time.Hour, 0, arrival{waited: step, wire: 5000, raw: 18_000}, true)
	phase("a light load", 2*compressFor, 0, arrival{waited: step, wire: 500, raw: 1800}, false)
	phase("a stall", time.Second, step, arrival{waited: step, wire: 500, raw: 500}, true)
	phase("a fast link", time.Second, 0, arrival{waited: step, wire: 90_000, raw: 200_000}, false)
}

// canned is a connection whose bytes have all arrived.
type canned struct {
	net.Conn
	data *bytes.Reader
}

func (c canned) Read(b []byte) (int, error)    { return c.data.Read(b) }
func (canned) SetReadDeadline(time.Time) error { return nil }

// TestMessage reads a message of several chunks, and that message cut short.
func TestMessage(t *testing.T) {
	gen := log.Lineage{Generation: 1 << 48, Parent: 5, ParentOffset: 9, TimeMS: 77}
	long := bytes.Repeat([]byte("ab"), chunkBytes)
	ends := []log.Cursor{{}, {Generation: 1 << 48, Offset: 9}}
	tails := []log.Cursor{{Generation: 3, Offset: 1}, {Generation: 5}}
	for _, compress := range []bool{false, true} {
		var sent []byte
		s := sender{known: make([]shardState, 2), write: func(b []byte) error { sent = append(sent, b...); return nil }}
		s.compress.Store(compress)
		s.frames.parts = []part{{shard: 1, gen: gen, offset: 4, next: 6}, {shard: 1, gen: gen, offset: 6, next: 9}}
		s.frames.parts[1].addFrames(long, 0)
		err := s.sendParts([3]uint64{1, 2, 3}, appendCursors(nil, tails, ends))
		if err != nil || compress != (len(sent) < 1000) {
			t.Fatal(len(sent), err)
		}

		for n := len(sent); n >= 0; n -= 1 + len(sent)/50 {
			var r messageReader
			r.conn = client.New(canned{data: bytes.NewReader(sent[:n])})
			r.arrived = func(time.Time, bool) error { return nil }
			numbers, at := [3]uint64{r.uint(), r.uint(), r.uint()}, make([]log.Cursor, 2)
			parts := r.parts(at, func() []byte { return nil }, nil)
			switch got := r.cursors(at); {
			case (r.err != nil) != (n < len(sent)):
				t.Fatalf("%d of %d bytes: %v", n, len(sent), r.err)
			case r.err != nil: // nothing of it is used
			case numbers != [3]uint64{1, 2, 3}, !slices.Equal(at, ends), !slices.Equal(got, tails),
				parts[1].Generation != gen, parts[1].Offset != 6, !bytes.Equal(parts[1].Raw, long):
				t.Errorf("%v, %v, %v", numbers, at, got)
			}
		}
	}
}
