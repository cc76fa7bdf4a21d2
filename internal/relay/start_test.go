package relay

import (
	"errors"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// startOver runs a relay with --start-over.
func (g *rig) startOver() {
	g.t.Helper()
	cfg := g.cfg
	cfg.StartOver = true
	if err := New(cfg, g.sink).Run(g.t.Context()); err != nil {
		g.t.Fatal(err)
	}
}

// TestStartOver: any position can be replaced, and the consumer hears of it.
func TestStartOver(t *testing.T) {
	g := newRig(t, sink.Changes)
	g.startOver()
	g.do("SET a 1")
	g.start()
	g.expect("change 0 SET a 1")
	g.stop()

	g.cfg.Prefixes, g.cfg.Copy = []string{"a"}, true
	for _, position := range []string{g.sink.position, sink.Lost, "7"} {
		g.sink.position = position
		g.startOver()
		g.start()
		g.expect("gap *", "reset * copy", "change 0 SET a 1")
		g.stop()
	}
}

// TestLostPosition: neither a start nor a check takes a lost position for a first start.
func TestLostPosition(t *testing.T) {
	g := newRig(t, sink.Changes)
	g.sink.position = sink.Lost
	if err := New(g.cfg, g.sink).Check(t.Context()); !errors.Is(err, ErrGap) {
		t.Errorf("Check: %v", err)
	}
	g.launch()
	g.fails(ErrGap, "has lost its position")

	g.cfg.OnGap = GapContinue
	g.start()
	g.expect("gap *")
}

// TestOtherPrefixes: documents follow other prefixes by a new copy. A mistake removes nothing.
func TestOtherPrefixes(t *testing.T) {
	g := newRig(t, sink.Documents)
	g.do("MSET a:1 v b:1 v c*:1 v")
	g.cfg.Prefixes = []string{"a:"}
	g.start()
	g.stop()

	g.cfg.Prefixes = []string{"b:*"}
	g.launch()
	g.fails(ErrPattern, `Try "b:"`)
	g.cfg.Prefixes = []string{"typo:"}
	g.launch()
	g.fails(ErrWouldEmpty, "--start-over")
	if g.sink.claims != 1 {
		t.Errorf("%d claims: a relay that was refused has taken over", g.sink.claims)
	}

	// A key really has this star, and the relay continues when that key is gone.
	g.cfg.Prefixes = []string{"b:", "c*"}
	g.start()
	g.expectTable(`0 b:1 "v"`, `0 c*:1 "v"`)
	g.stop()
	g.do("DEL c*:1")
	g.start()
	g.expectTable(`0 b:1 "v"`)
}

// TestClusterStartsOver: the prefixes and the position of a cluster are treated like a server's.
func TestClusterStartsOver(t *testing.T) {
	g := newClusterRig(t, 1, sink.Changes)
	g.grow()
	g.cfg.Prefixes = []string{"none*"}
	g.launch()
	g.fails(ErrPattern)

	g.cfg.Prefixes = nil
	g.startOver()
	g.startOver()
	s, err := parseState(g.sink.position)
	if events := g.sink.all(); err != nil || s.Cluster == nil || len(events) != 1 || events[0].Op != "gap" {
		g.rig.t.Errorf("the position is %s (%v), after the events %v", g.sink.position, err, events)
	}
}
