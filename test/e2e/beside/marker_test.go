package beside

import (
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
)

func TestUndoOnFullRedis(t *testing.T) {
	tier.Full(t)
	onEachPeer(t, func(t *testing.T, peer string) {
		p := startPair(t, peer)
		p.Lines("SET k good")
		overwrite := p.accident(func() { p.Lines("SET k wrong") })
		flood := p.accident(func() { p.repeat(600, "SET junk:# 1", "SET junk:# 2") })
		p.Lines("CONFIG SET maxmemory 1")
		p.refused("raise its maxmemory", overwrite...)

		// These versions take no transaction at all while they are full.
		if peer == "redis62" || peer == "redis72" {
			p.refused("raise its maxmemory", flood...)
			p.Lines("CONFIG SET maxmemory 100mb")
		}
		p.undo(flood...)
		p.want("KEYS *", "k")
		if again := p.undo(flood...); again.Keys != 0 || again.Conflicts != 0 {
			t.Errorf("the log lacks the undo's records: %+v", again)
		}
	})
}

func TestApplicationUsesTheMarkerKey(t *testing.T) {
	const key, value = "__kevy__:undo", `{"client":"mine"}`
	p := startPair(t, "redis88")
	p.Lines("MULTI", "SET "+key+" '"+value+"'", "SET k good", "EXEC")
	p.undo(p.accident(func() { p.Lines("SET k bad") })...)
	p.want("MGET k "+key, "good "+value)
	contains(t, ask(t, p.kevy.Addr, "GET", key), value)
}
