package undo

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/vfs"
)

// passJobs pushes and pops n jobs of 1 KB.
func (s *store) passJobs(n int) {
	push := "LPUSH q " + strings.Repeat("j", 1024)
	for range n {
		s.do(push, "RPOP q")
	}
}

// TestBusyQueueIsCondensed: the timeline of a queue does not grow with the jobs that pass through.
// A later undo still finds the change that an earlier one has taken back from among them.
func TestBusyQueueIsCondensed(t *testing.T) {
	s := openStore(t, vfs.NewMem())
	s.policy = Merge
	s.do("RPUSH q a b", "DEL q")
	s.passJobs(1000)
	s.do("RPUSH q wrong")
	s.passJobs(1000)
	s.do("LPUSH q new", "RPOP q")

	var size int64
	_, err := s.undo(history.Empty(), "RPUSH q wrong", func(int) error {
		size = s.running.Load().replays[0].databases[0].timelines.longBytes
		return nil
	})
	if err != nil || size > 2*leastListGrowth {
		t.Errorf("the timeline has %d bytes, %v", size, err)
	}
	_, err = s.undo(history.Empty(), "DEL", func(int) error { return nil })
	if got := s.do("LRANGE q 0 -1"); err != nil || got != "*3 $3 new $1 a $1 b" {
		t.Errorf("the queue is %.100s, %v", got, err)
	}
}

// TestTooManyChanges: an undo refuses a key whose changes need too much memory, and changes
// nothing.
func TestTooManyChanges(t *testing.T) {
	defer func(most int64) { mostKeyBytes = most }(mostKeyBytes)
	mostKeyBytes = 500 * changeBytes
	s := openStore(t, vfs.NewMem())
	s.do("SET a 1", "SADD busy x", "FLUSHALL")
	s.fill("SADD busy %d")
	_, err := s.undo(history.Empty(), "FLUSHALL", func(int) error { return nil })
	if err == nil || !strings.Contains(err.Error(), `the changes of key "busy"`) || s.do("EXISTS a") != ":0" {
		t.Error(err)
	}
}

// loseStream deletes a stream with n entries that its group has not read. The group begins again.
func (s *store) loseStream(n int) {
	for i := range n {
		s.do(fmt.Sprintf("XADD s 1-%d job %[1]d", i))
	}
	s.do("XGROUP CREATE s g 0", "DEL s", "XGROUP CREATE s g $ MKSTREAM")
}

// TestLongStream: a long stream is merged without the shard's lock, and gets what others do
// meanwhile. Its record and its frames survive a restart.
func TestLongStream(t *testing.T) {
	fs := vfs.NewMem()
	s := openStore(t, fs)
	s.policy = Merge
	staged, added := false, 0
	s.SetHost(engine.Host{KeyLimit: func() (int64, bool) { staged = true; return 0, false }})
	s.loseStream(threshold.LargeElements)
	r, err := s.undo(history.Empty(), "DEL", func(int) error {
		s.do("XADD s * job new", "XREADGROUP GROUP g c STREAMS s >")
		added++
		return nil
	})
	if err != nil || r.Keys != 1 || !staged || added != 2 { // a third group would be the locked way
		t.Fatalf("%+v, %v; staged: %v, %d groups", r, err, staged, added)
	}
	pending := threshold.LargeElements + added
	if got, want := s.do("XPENDING s g"), fmt.Sprint("*4 :", pending, " "); !strings.HasPrefix(got, want) {
		t.Errorf("pending: %s", got)
	}

	want := s.do("PREFIX.DIGEST s")
	if err := s.Close(true); err != nil {
		t.Fatal(err)
	}
	s = openStore(t, fs)
	s.policy = Merge
	r, err = s.undo(history.Empty(), "DEL", func(int) error { return nil })
	if err != nil || r.Keys+r.Conflicts != 0 || s.do("PREFIX.DIGEST s") != want {
		t.Errorf("after a restart: %+v, %v", r, err)
	}
}
