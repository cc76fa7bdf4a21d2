package distance

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/far"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/mirror"
)

func run(t *testing.T, args ...string) {
	t.Helper()
	if code, stdout, stderr := proc.Run(t, args...); code != 0 {
		t.Fatalf("%v: exit code %d\n%s%s", args, code, stdout, stderr)
	}
}

func filledRedis(t *testing.T, keys int) *proc.Server {
	tier.Long(t)
	t.Parallel()
	redis := proc.PeerForTest(t, "redis88", "--repl-diskless-sync-delay", "0")
	wire.Redial(t, redis.Dial).Do("DEBUG", "POPULATE", fmt.Sprint(keys))
	return redis
}

// TestMirrorOfLongReplies has 16 replies that share the link, and each take more than 30 seconds.
func TestMirrorOfLongReplies(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	s, missing := proc.ForTest(t, "--shards", "16"), 500
	for i := range missing {
		wire.Redial(t, s.Dial).Do("SET", fmt.Sprint(i), noise(200_000))
	}
	link, complete := far.New(t, s.Addr, far.Link{Mbit: 10}), errors.New("complete")
	var left atomic.Int64
	left.Store(int64(missing))
	m := mirror.Mirror{Addr: link.Addr, Apply: func(_ context.Context, b *mirror.Batch) error {
		if left.Add(-int64(len(b.Changes))) == 0 {
			return complete
		}
		return nil
	}}
	ctx, cancel := context.WithTimeout(t.Context(), 2*wait.Limit)
	defer cancel()
	if err := m.Run(ctx); !errors.Is(err, complete) {
		t.Errorf("%d keys are missing: %v", left.Load(), err)
	}
	atMost(t, "bytes", link.Counts().Down, 101_000_000)
}

// TestImports counts all round trips of each tool, also those before its first key. A program
// that waits for the CPU leaves round trips unused, so the best attempt counts.
func TestImports(t *testing.T) {
	tier.Full(t)
	const keys = 250_000
	redis, kevy := filledRedis(t, keys), proc.ForTest(t)
	wire.Redial(t, redis.Dial).Save()
	link := far.Link{RTT: 100 * time.Millisecond}
	source, target := far.New(t, redis.Addr, link), far.New(t, kevy.Addr, link)
	db := wire.Redial(t, kevy.Dial)
	try := func(what, before string, args ...string) {
		wait.NoComplaint(t, what, func() string {
			db.Line(before)
			atSource, atTarget := source.Counts(), target.Counts()
			run(t, append([]string{"import", "--addr", target.Addr}, args...)...)
			if n, _ := db.Do("DBSIZE").Int(); n != keys {
				t.Fatalf("%s: %d keys", what, n)
			}
			trips := max(source.Since(atSource).Trips, target.Since(atTarget).Trips)
			if t.Logf("%s: %d round trips", what, trips); trips > keys/2000 {
				return "too many round trips"
			}
			return ""
		})
	}
	try("a file", "FLUSHALL", filepath.Join(redis.Dir, "dump.rdb"))
	try("a server", "FLUSHALL", "--from", "redis://"+source.Addr)
	try("a comparison", "PING", "--from", "redis://"+source.Addr, "--compare")
}

func TestFollowStarts(t *testing.T) {
	link := far.New(t, filledRedis(t, 1000).Addr, far.Link{RTT: 40 * time.Millisecond})
	kevy, err := proc.Follow(t, "redis://"+link.Addr, t.TempDir())
	must(t, err)
	wait.For(t, "the link", func() bool { return wire.Redial(t, kevy.Dial).Info("master_link_status") == "up" })
	atMost(t, "round trips", link.Counts().Trips, 30)
}

// TestUndoBehindAnIdleLimit lets a pause of writes stand in for a long plan.
func TestUndoBehindAnIdleLimit(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := proc.ForTest(t)
	db, link := wire.Redial(t, s.Dial), far.New(t, s.Addr, far.Link{Idle: 3 * time.Second})
	db.Lines("SET k v", "FLUSHALL", "CLIENT PAUSE 6000 WRITE")
	run(t, "undo", "--addr", link.Addr, "--command", "FLUSHALL", "--yes")
	if got := db.Lines("GET k"); got != "v" {
		t.Errorf("k is %q", got)
	}
}
