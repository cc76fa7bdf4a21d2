package option

import (
	"bytes"
	"fmt"
	"testing"
)

func TestReader(t *testing.T) {
	grammar := New("LIMIT offset count", "ASC", "DESC", "REV").Either("ASC", "DESC").Once("REV")
	for args, want := range map[string]string{
		"":                  "[] false",
		"rEv limit 1 asc x": "REV[] LIMIT[1 asc] [x] false",
		"limit 1":           "[limit 1] false",
		"asc ASC desc":      "ASC[] ASC[] [desc] true",
		"rev rev asc":       "REV[] [rev asc] false",
		"7 asc":             "[7 asc] false",
	} {
		r, got := grammar.Read(bytes.Fields([]byte(args))), ""
		for r.Next() {
			got += fmt.Sprintf("%s%s ", r.Word, r.Values)
		}
		if got += fmt.Sprintf("%s %v", r.Rest, r.Has("ASC")); got != want {
			t.Errorf("%q: %s, want %s", args, got, want)
		}
	}
}
