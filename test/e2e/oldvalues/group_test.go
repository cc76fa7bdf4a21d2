package oldvalues

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// TestFailover: a successor records what its predecessor has written, and all nodes have the old
// values of both.
func TestFailover(t *testing.T) {
	tier.Long(t)
	g := group.Start(t, group.Options{Flags: []string{"--shards", "2", "--feed-old-values", "k"}})
	do := func(line string) (reply []string) {
		g.Wait(line, func() error {
			r, err := g.WaitPrimary().Do(strings.Fields(line)...)
			reply = nil
			for i := range r.Elems {
				reply = append(reply, r.Elems[i].Text())
			}
			return errors.Join(err, r.Err())
		})
		return reply
	}

	position := do("FEED.FOLLOW $")[0]
	do("SET k first")
	do("SET k second")
	oldPrimary := g.WaitInSync()
	oldPrimary.Kill()
	do("SET k third PX 1")
	oldPrimary.Start()

	// A command that has got no reply may have run twice, so each event is compared with the last one.
	for _, n := range g.Nodes {
		g.Wait("the expiry on node "+n.Name, func() error {
			events, err := readEvents(t, n.Addr(), position)
			value, removed := "", ""
			for _, e := range events {
				if e.Old == nil || strings.Join(textsOf(e.Old.Elements), "") != value {
					t.Fatalf("node %s: %q has the old value %s, want %q", n.Name, e.Argv, show(e.Old), value)
				}
				if string(e.Argv[0]) == "DEL" {
					value, removed = "", value
				} else if string(e.Argv[0]) == "SET" {
					value = string(e.Argv[2])
				}
			}
			if err == nil && removed != "third" {
				err = fmt.Errorf("it is not among %d events", len(events))
			}
			return err
		})
	}
}
