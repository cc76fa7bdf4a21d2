package relay

import (
	"testing"

	keyspace "github.com/kevydb/kevy/state"
)

// TestEveryTypeHasADocument: a key whose type is not in kinds would silently have no document.
func TestEveryTypeHasADocument(t *testing.T) {
	for typ := keyspace.TypeString; typ.String() != "unknown"; typ++ {
		if typ == keyspace.TypeStream { // docs/guides/relay.md says that streams have none
			continue
		}
		if k := kinds[typ.String()]; k == nil || k.name != typ.String() {
			t.Errorf("add the type %s to kinds", typ)
		}
	}
}
