package undo

import (
	"errors"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestLargeKey: a large deleted key is built without the shard's lock. What other clients do
// meanwhile counts as it does for a small key.
func TestLargeKey(t *testing.T) {
	for _, tc := range []struct {
		meanwhile       []string
		keys, conflicts int64
		after           []string
		want            string
	}{
		{[]string{"SET other v"}, 2, 0, []string{"PEXPIRETIME big"}, ":9000000000000"},
		{[]string{"SET other v"}, 2, 0, []string{"LLEN big"}, ":10000"},
		{[]string{"SET big new"}, 1, 1, []string{"GET big"}, "$3 new"},
		{[]string{"SET big new", "DEL big"}, 1, 1, []string{"EXISTS big"}, ":0"},
		{[]string{"SET other v", "SWAPDB 0 1"}, 2, 0, []string{"SWAPDB 0 1", "LLEN big"}, ":10000"},
	} {
		s := openStore(t, vfs.NewMem())
		staged := false
		s.SetHost(engine.Host{KeyLimit: func() (int64, bool) { staged = true; return 0, false }})
		s.do("RPUSH big"+strings.Repeat(" x", threshold.LargeElements), "PEXPIREAT big 9000000000000",
			"RPUSH small v", "FLUSHALL")

		// The first call of Admit is that of the large group, between building and committing.
		r, err := s.undo(history.Empty(), "FLUSHALL", func(group int) error {
			if group > 1 {
				return nil
			}
			if s.do(tc.meanwhile...); !staged {
				return errors.New("no large group was begun")
			}
			return nil
		})
		if err != nil || r.Keys != tc.keys || r.Conflicts != tc.conflicts || len(r.FirstKeys) != int(tc.keys) {
			t.Fatalf("%q: %+v, %v", tc.meanwhile, r, err)
		}
		if got := s.do(tc.after...); got != tc.want {
			t.Errorf("%q: %q replies %s, want %s", tc.meanwhile, tc.after, got, tc.want)
		}
	}
}
