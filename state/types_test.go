package state

import (
	"slices"
	"testing"
)

// TestEveryTypeHasANameAndAModel: tests in other packages walk the types up to the first one that
// has no name.
func TestEveryTypeHasANameAndAModel(t *testing.T) {
	for typ := TypeList; typ <= typeMask; typ++ {
		named := typ.String() != "" && typ.String() != "unknown"
		if stored := typ.ops() != nil; named != stored {
			t.Errorf("type %d has the name %q, and kindOps: %v", typ, typ, stored)
		}
		if named && !slices.ContainsFunc(collections, func(c collection) bool { return c.kind == typ }) {
			t.Errorf("add the type %s to collections", typ)
		}
	}
}
