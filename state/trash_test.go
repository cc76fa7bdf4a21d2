package state

import (
	"fmt"
	"testing"

	"github.com/kevydb/kevy/log/effect"
)

// Deleted collections do not pile up, even if nobody calls Housekeep.
func TestFillsFreeTheTrash(t *testing.T) {
	ks := New(1)
	defer ks.Release()
	args := [][]byte{[]byte("key")}
	for i := range 2000 {
		args = append(args, fmt.Appendf(nil, "member:%d", i))
	}
	for range 20 {
		mustFold(t, ks, &effect.Effect{Op: effect.SAdd, Args: args})
		mustFold(t, ks, &effect.Effect{Op: effect.Del, Args: args[:1]})
	}
	if n := ks.Trash(); n > 1 {
		t.Errorf("%d deleted sets are not freed", n)
	}
	if err := ks.Check(); err != nil {
		t.Error(err)
	}
}
