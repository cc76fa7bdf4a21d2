package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// TestEveryTypeHasANewValue: RENAME, COPY and RESTORE make values of any type, with these effects.
func TestEveryTypeHasANewValue(t *testing.T) {
	for typ := state.TypeString; typ.String() != "unknown"; typ++ {
		group := strings.Replace(typ.String(), "zset", "sorted-set", 1)
		makes := func(op effect.Op) bool { return Lookup([]byte(op.String())).Group == group }
		if !slices.ContainsFunc(newValue, makes) {
			t.Errorf("add the effect that makes a %s to newValue", typ)
		}
	}
}
