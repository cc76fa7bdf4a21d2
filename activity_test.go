package kevy_test

import (
	"testing"

	"github.com/kevydb/kevy"
)

// TestActivity: the undo of a row takes back the writes of that author, in that database.
func TestActivity(t *testing.T) {
	s, err := kevy.Open(kevy.DefaultConfig().WithDir(t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.Do("MSET", "a:1", 1, "a:2", 1, "a:3", 1)
	s.DB(1).Do("SET", "a:1", 1)
	s.Named("cleanup").Do("DEL", "a:1")
	s.Do("DEL", "a:2")
	s.DB(1).Named("cleanup").Do("DEL", "a:1")
	s.Named("cleanup").Do("DEL", "a:3")

	rows, err := s.Activity(t.Context(), kevy.Point{}, kevy.Point{})
	if err != nil || len(rows) != 5 {
		t.Fatalf("%+v, %v", rows, err)
	}
	for _, r := range rows {
		if r.Command != "DEL" {
			continue
		}
		if result, err := s.Undo(t.Context(), *r.Undo); err != nil || result.Keys != r.Changes {
			t.Errorf("%+v: %+v, %v", r, result, err)
		}
	}
}
