package console

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/state"
)

// TestEveryTypeIsShown: the page has an entry for each type. Without one, it fails to show a key.
func TestEveryTypeIsShown(t *testing.T) {
	script, err := files.ReadFile("page/value.js")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(script), "const types = {")
	table, _, _ = strings.Cut(table, "\n};")
	for typ := state.TypeString; typ.String() != "unknown"; typ++ {
		if !strings.Contains(table, "\n  "+typ.String()+": {") {
			t.Errorf("add the type %s to types in page/value.js", typ)
		}
	}
}
