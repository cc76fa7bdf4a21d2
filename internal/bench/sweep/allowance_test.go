package sweep

import (
	"testing"

	"github.com/kevydb/kevy/state"
)

// TestEveryTypeCanBeRewritten: a row whose result has a type without an entry would fail the sweep.
func TestEveryTypeCanBeRewritten(t *testing.T) {
	for typ := state.TypeString; typ.String() != "unknown"; typ++ {
		if _, ok := rewrites[typ.String()]; !ok {
			t.Errorf("add the type %s to rewrites", typ)
		}
	}
}
