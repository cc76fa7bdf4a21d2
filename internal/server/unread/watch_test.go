package unread

import (
	"slices"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/spare"
)

const mb = 1 << 20

// world is a server of 400 MB with simulated sockets. A client's FD is its place in peers.
type world struct {
	*Watch

	peers    []*peer
	room     int64 // spare while no client holds anything
	readings int
}

type peer struct {
	Client

	socket    socketQueue
	protected bool
}

func (p *peer) Evictable() bool { return !p.protected }
func (p *peer) Evict(int64)     {}

func newWorld(room int64) *world {
	w := &world{room: room}
	w.Watch = New(func(sockets int64) spare.Reading {
		w.readings++
		return spare.Reading{Limit: 400 * mb, Spare: w.room - sockets}
	})
	w.clock = func() time.Duration { return time.Hour }
	w.Watch.socket = func(fd int) socketQueue { return w.peers[fd].socket }
	return w
}

func (w *world) add(bytes int64, idle time.Duration) *peer {
	p := &peer{socket: socketQueue{bytes, idle, true}}
	p.Conn, p.FD = p, len(w.peers)
	w.peers = append(w.peers, p)
	w.list(&p.Client)
	return p
}

func (w *world) evicted() (list []int) {
	for i, p := range w.peers {
		if p.Evicted() {
			list = append(list, i)
		}
	}
	return list
}

func TestWhoIsDisconnected(t *testing.T) {
	for name, tc := range map[string]struct {
		room int64 // the clients hold 110 MB
		want []int
	}{
		"nobody while memory is spare":  {110 * mb, nil},
		"the largest that has stopped":  {109 * mb, []int{1}},
		"more, if more is lacking":      {95 * mb, []int{1, 2}},
		"no reader that is catching up": {0, []int{0, 1, 2}},
	} {
		w := newWorld(1 << 40)
		w.add(5*mb, time.Hour)
		w.add(20*mb, stoppedAfter)
		w.add(10*mb, time.Minute)
		w.add(30*mb, time.Hour).protected = true
		w.add(45*mb, 0)
		w.check()
		w.room = tc.room
		w.check()
		w.check() // those that are leaving still have their sockets
		if got := w.evicted(); !slices.Equal(got, tc.want) {
			t.Errorf("%s: clients %v are disconnected", name, got)
		}
	}
}

func TestLittleIsAlwaysAllowed(t *testing.T) {
	w := newWorld(-100 * mb)
	w.add(6*mb, time.Hour)
	w.add(7*mb, time.Hour)
	w.add(5*mb, time.Hour)
	if w.check(); !slices.Equal(w.evicted(), []int{1}) {
		t.Errorf("clients %v are disconnected", w.evicted())
	}
}

func TestLargeReplyToAClientThatReads(t *testing.T) {
	for name, tc := range map[string]struct {
		clients int
		then    int64 // what each has left at the second check
		stay    int
	}{
		"it catches up": {1, 19 * mb, 1}, "it falls behind": {1, 21 * mb, 0}, "many at once": {10, 19 * mb, 1},
	} {
		w := newWorld(-100 * mb)
		for range tc.clients {
			w.add(20*mb, 0)
		}
		w.check()
		for _, p := range w.peers {
			p.socket.bytes = tc.then
		}
		if w.check(); tc.clients-len(w.evicted()) != tc.stay {
			t.Errorf("%s: clients %v are disconnected", name, w.evicted())
		}
	}
}

// In a burst, no client has had the time to show that it has stopped. No periodic check runs.
func TestBurst(t *testing.T) {
	w := newWorld(100 * mb)
	reader := w.add(mb, 0)
	for range 100 {
		w.add(0, 0)
	}
	for range 60 {
		for _, p := range w.peers[1:] {
			if p.Evicted() {
				p.socket = socketQueue{}
				continue
			}
			w.Replied(&p.Client, step)
			p.socket.bytes += step
			p.socket.idle += time.Millisecond
		}
		_, sockets := w.measure()
		if over := sockets - w.room; over > 35*mb {
			t.Fatalf("%d MB of the reserve are in use", over/mb)
		}
	}
	if reader.Evicted() || len(w.evicted()) == 100 {
		t.Errorf("clients %v are disconnected", w.evicted())
	}
}

// A Unix socket does not tell when it has last sent anything.
func TestProgressOfTheQueue(t *testing.T) {
	w, now := newWorld(-mb), time.Hour
	w.clock = func() time.Duration { return now }
	for range 2 {
		p := w.add(0, 0)
		p.socket.timed = false
		w.Queued(&p.Client, 20*mb)
	}
	now += stoppedAfter
	w.Queued(&w.peers[0].Client, 19*mb)
	w.Queued(&w.peers[1].Client, 21*mb)
	if w.check(); !slices.Equal(w.evicted(), []int{1}) {
		t.Errorf("clients %v are disconnected", w.evicted())
	}
}

func TestFewReadingsFarFromTheLimit(t *testing.T) {
	w, now := newWorld(4000*mb), time.Hour
	w.clock = func() time.Duration { return now }
	p := w.add(0, 0)
	for range 1500 {
		w.Replied(&p.Client, mb)
	}
	now += quietPeriod
	for range 5 {
		w.checkIfListed() // only the first one finds the client listed
	}
	if w.readings != 3 {
		t.Errorf("%d readings", w.readings)
	}
}
