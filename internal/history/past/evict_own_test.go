package past

import (
	"fmt"
	"hash/maphash"
	"testing"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// TestOwnSearchInRanges: a search that may remember few keys finds the same as one that may
// remember all.
func TestOwnSearchInRanges(t *testing.T) {
	for _, most := range []int{10, mostTracked} {
		room := &Room{mostNames: 2}
		s := ownSearch{
			room: room, seed: maphash.MakeSeed(), most: most,
			Wrote: func(*log.Frame) bool { return true },
		}
		s.scan = func(visit func(*log.Frame)) error {
			frames := func(from, to int, cause log.FrameCause, op effect.Op) {
				for i := from; i < to; i++ {
					visit(&log.Frame{Key: fmt.Appendf(nil, "k%03d", i), Single: true, Cause: cause, Op: op})
					if len(s.evicted) > most {
						t.Fatalf("the search remembers %d keys", len(s.evicted))
					}
				}
			}
			frames(0, 100, log.ByEviction, effect.Del)
			frames(0, 300, log.ByRestore, effect.Set)
			frames(200, 400, log.ByEviction, effect.Del)
			return nil
		}
		err := s.run()
		room.sortNames()
		names := fmt.Sprint(room.FirstOwnEvicted)
		if err != nil || room.Evicted != 300 || room.OwnEvicted != 100 || names != "[{0 k200} {0 k201}]" {
			t.Errorf("with %d keys: %d evicted, %+v, %v", most, room.Evicted, room.Evictions, err)
		}
	}
}
