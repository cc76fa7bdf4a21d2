package feed

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// TestNodeThatIsBehind: only a node that has caught up may say that a position is lost.
func TestNodeThatIsBehind(t *testing.T) {
	write := func(b *shardsBed) {
		b.commit("SET a 1")
		if err := b.dir.NewGeneration(log.CausePromotion); err != nil {
			t.Fatal(err)
		}
		b.commit("SET a 2")
	}
	for _, c := range []struct {
		name         string
		catchUp      func(node *shardsBed) bool
		follow, read string
	}{
		{"stays behind", func(*shardsBed) bool { return false }, "TRYAGAIN", "TRYAGAIN"},
		{"catches up", func(node *shardsBed) bool { write(node); node.commit("SET a next"); return true }, "next", "next"},
		{"is not behind", func(*shardsBed) bool { return true }, "gap", "FEEDRESYNC"},
	} {
		o := log.Options{Rand: func() uint64 { return 7 }}
		primary := newShardsBed(t, o)
		write(primary)
		at := primary.dir.Log(0).Tail()
		for request, want := range map[string]string{
			"FEED.FOLLOW " + primary.now():                                     c.follow,
			fmt.Sprintf("FEED.READ 0 %d %d LINEAGE", at.Generation, at.Offset): c.read,
		} {
			node := newShardsBed(t, o)
			by := Caller{MayBlock: true, CatchUp: func(context.Context) bool { return c.catchUp(node) }}
			answer := node.f.Read
			if strings.HasPrefix(request, "FEED.FOLLOW") {
				answer = node.f.Follow
			}
			var w resp.Writer
			if answer(t.Context(), words(request), &w, by); !strings.Contains(string(w.Buf), want) {
				t.Errorf("%s at a node that %s: %q, want %s", request, c.name, w.Buf, want)
			}
		}
	}
}

// TestNowIsCommitted: a consumer must not begin at a position that a failover can take away.
func TestNowIsCommitted(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	by := Caller{MayBlock: true, AwaitCommit: func() error { return errors.New("not committed") }}
	for _, start := range []string{Now, AtTime(0)} {
		req := FollowRequest{Count: 1, Position: start, Block: 1}
		if _, err := b.f.Events(t.Context(), &req, by, new(lines)); !errors.Is(err, errBehind) {
			t.Errorf("%s: %v", start, err)
		}
	}
}

// TestFollowOverManyPromotions has more generations than the log keeps on record once their frames
// are dropped. Most are empty.
func TestFollowOverManyPromotions(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	sleeper, reader := b.now(), b.now()
	var all []string
	for i := range 300 {
		if err := b.dir.NewGeneration(log.CausePromotion); err != nil {
			t.Fatal(err)
		}
		want := ""
		if i%100 == 50 {
			b.commit("", fmt.Sprint("SET k ", i))
			want = fmt.Sprintf("[SET k %d]", i)
			all = append(all, want)
		}
		b.wantEvents(&reader, "", want)
	}
	if _, err := b.dir.DropUnneeded(); err != nil {
		t.Fatal(err)
	}
	b.wantEvents(&sleeper, "", strings.Join(all, " "), "")
}
