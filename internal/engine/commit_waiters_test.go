package engine

import (
	"bytes"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// TestWaiters checks that a write is acknowledged only when it is durable, whichever goroutine
// syncs.
func TestWaiters(t *testing.T) {
	var syncedByWaiter, broken atomic.Bool
	fs := faultfs.New(vfs.NewMem())
	fs.Inject(func(op faultfs.Op) error {
		switch {
		case op.Kind != faultfs.OpSync || !strings.HasSuffix(op.Path, ".seg"):
		case broken.Load():
			return syscall.EIO
		case bytes.Contains(debug.Stack(), []byte("(*Waiters).Await")):
			syncedByWaiter.Store(true)
		}
		return nil
	})
	e, _, err := Open(Options{Log: log.Options{FS: fs, Dir: "data", Shards: 1, Policy: log.Always}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = e.Close(false) }() // the log has failed by then

	var waiters Waiters
	write := func() {
		var ticket Ticket
		c := e.NewCtx()
		c.Args = bytes.Fields([]byte("incr n"))
		c.Cmd, c.W = command.Lookup(c.Args[0]), new(resp.Writer)
		e.Run(c, &ticket)
		err := waiters.Await(e, &ticket)
		durable := e.shards[0].log().Durable() >= ticket.marks[0].off
		if want := !broken.Load(); durable != want || (err == nil) != want {
			t.Errorf("Await: %v; durable: %v, want %v", err, durable, want)
		}
	}

	var writers sync.WaitGroup
	for range 100 {
		writers.Go(write)
	}
	writers.Wait()

	// The committer may be faster now and then.
	syncedByWaiter.Store(false)
	for tries := 0; !syncedByWaiter.Load(); tries++ {
		if tries == 10_000 {
			t.Fatal("a goroutine that waits alone never syncs")
		}
		write()
	}

	broken.Store(true)
	write()
}
