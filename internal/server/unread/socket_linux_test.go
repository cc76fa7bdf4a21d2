package unread

import (
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// While a loop is busy, the queues of its clients stand still, whether they read or not.
func TestClientThatWaitsForTheServer(t *testing.T) {
	w, now := newWorld(-mb), time.Hour
	w.clock, w.Watch.socket = func() time.Duration { return now }, queueOf
	for _, queued := range []int{21 * mb, 20 * mb} {
		ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = unix.Close(ends[0]), unix.Close(ends[1]) })
		p := w.add(0, 0)
		p.FD = ends[0]
		w.Queued(&p.Client, queued)
	}
	if _, err := unix.Write(w.peers[1].FD, []byte("unread")); err != nil {
		t.Fatal(err)
	}
	w.check()
	now += stoppedAfter
	if w.check(); !slices.Equal(w.evicted(), []int{1}) {
		t.Errorf("clients %v are disconnected", w.evicted())
	}
}
