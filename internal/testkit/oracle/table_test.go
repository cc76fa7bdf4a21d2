package oracle

import (
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestEveryCommandIsGenerated also finds a subcommand that no row makes.
func TestEveryCommandIsGenerated(t *testing.T) {
	made := map[*command.Command]bool{}
	note := func(args []string) {
		row, _ := command.Resolve(wire.Bytes(args...))
		made[row] = true
	}
	g, write := NewGen(1), randomWrites()
	for _, step := range g.Stream(50_000) {
		for _, c := range step.Cmds {
			note(c.Args)
		}
		note(write(g.rng))
	}

	for _, c := range command.All() {
		if c.Plan != nil && !made[c] && !slices.Contains(notGenerated, c.Name) {
			t.Errorf("no generator makes %s: add a form to typeForms, or to package writes if Redis 7.0 lacks it", c.Name)
		}
	}
}
