package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestQuietOutboxSurvivesAnOutage: the sink takes nothing while other keys fill the feed's window.
// The relay continues from the history.
func TestQuietOutboxSurvivesAnOutage(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	server, sink := proc.ForTest(t, "--shards", "1", "--feed-buffer-size", "1kb"), proc.ForTest(t, "--shards", "1")
	from, to := wire.DialT(t, server.Addr), wire.DialT(t, sink.Addr)
	r := startRelay(t, "--from", server.Addr, "--to", "redis://"+sink.Addr+"/0?stream=messages",
		"--emit", "outbox", "--prefix", "outbox")

	sendLines(t, to, "CONFIG SET min-replicas-to-write 1")
	sendLines(t, from, "SET filler v") // the relay stores a position only if it has moved
	r.awaitText(&r.errs, "the relay waits and tries again")
	sendLines(t, from, slices.Repeat([]string{"SET filler v"}, 1000)...)
	sendLines(t, from, "XADD outbox * value after-the-outage")
	sendLines(t, to, "CONFIG SET min-replicas-to-write 0")

	wait.For(t, "the message arrives", func() bool {
		if r.ended.Load() {
			t.Fatalf("the relay has ended with exit code %d", r.cmd.ProcessState.ExitCode())
		}
		reply, err := to.Must("XRANGE", "messages", "-", "+")
		return err == nil && strings.Contains(reply.String(), "after-the-outage")
	})
	r.stop()
}
