package past

import (
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log/effect"
)

// TestEveryTypeHasAReader: the values of a type are checked against the permission for a command of
// that type, and not against that for GET.
func TestEveryTypeHasAReader(t *testing.T) {
	readByGet := []string{"bitmap", "hyperloglog", "generic", "server"}
	for _, op := range effect.Ops() {
		if op == effect.Marker || op == effect.CopyMark { // no client writes it
			continue
		}
		group, reader := command.Lookup([]byte(op.String())).Group, ReaderOf(op)
		switch {
		case reader == nil:
			t.Errorf("%s: add the group %q to readers", op, group)
		case reader.Flags&command.Write != 0:
			t.Errorf("%s: its reader %s writes", op, reader.Name)
		case reader.Group != group && !slices.Contains(readByGet, group):
			t.Errorf("%s is of the group %q, and its reader %s of %q", op, group, reader.Name, reader.Group)
		}
	}
}
