package search

import (
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/state"
)

// TestEveryTypeIsSearchable: the text in a value of each type gets into the index.
func TestEveryTypeIsSearchable(t *testing.T) {
	samples := map[state.Type]string{
		state.TypeString: `"word"`, state.TypeList: `["word"]`, state.TypeSet: `["word"]`,
		state.TypeZSet: `{"word":"1"}`, state.TypeHash: `{"field":"word"}`,
	}
	for typ := state.TypeString; typ.String() != "unknown"; typ++ {
		if typ == state.TypeStream { // the relay makes no document of it
			continue
		}
		fields, text := hashFields{}.searchable(&sink.Document{Type: typ.String(), Value: []byte(samples[typ])})
		if text = append(text, fields["field"]...); !slices.Equal(text, []string{"word"}) {
			t.Errorf("the sample %q of the type %s has the text %q", samples[typ], typ, text)
		}
	}
}
