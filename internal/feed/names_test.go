package feed

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// keyNames takes the keys of changes, and the reasons of resets.
type keyNames []string

func (n *keyNames) Add(e *Event) { *n = append(*n, e.Reason+string(e.Key)) }

// namesAfter reads up to the end of the log, and returns the events of each reply.
func (b *shardsBed) namesAfter(position, options string) (replies []keyNames) {
	b.t.Helper()
	for {
		var reply keyNames
		req, err := parseFollow(position, words(options))
		if err == nil {
			position, err = b.f.Events(b.t.Context(), &req, Caller{}, &reply)
		}
		if err != nil {
			b.t.Fatal(err)
		}
		if len(reply) == 0 {
			return replies
		}
		replies = append(replies, reply)
	}
}

// TestCachesShareNames has caches that return after a burst of large values.
func TestCachesShareNames(t *testing.T) {
	const rounds, size = 150, 30_000
	for _, options := range []string{"KEYSONLY COUNT 4096 PREFIX user:", "KEYSONLY COUNT 4096"} {
		fs := &countingFS{FS: vfs.NewMem()}
		b := newShardsBed(t, log.Options{FS: fs})
		position, value := b.now(), strings.Repeat("x", size)
		for i := range rounds {
			b.commit(fmt.Sprintf("SET user:%d %s", i, value))
			b.commit("SET other "+value, "MSET user:a "+value+" other "+value, "SET user:small 1")
			b.commit("DEL user:small")
		}

		// No request reads all values, or it might time out and begin again for ever.
		first := b.namesAfter(position, options)
		if len(first) < rounds*4*size/replyBytes {
			t.Errorf("%s: %d replies have read all values", options, len(first))
		}

		before, want := fs.bytes.Load(), slices.Sorted(slices.Values(slices.Concat(first...)))
		for range 20 {
			if got := slices.Concat(b.namesAfter(position, options)...); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
				t.Fatalf("%s: a later cache gets %d events, and the first one %d", options, len(got), len(want))
			}
		}
		if read := fs.bytes.Load() - before; read > rounds*size {
			t.Errorf("%s: 20 more caches have read %d MB", options, read>>20)
		}
	}
}

// TestNamesChangeNoEvents compares KEYSONLY with whole events, while the index has the names of
// some frames, also of parts of transactions.
func TestNamesChangeNoEvents(t *testing.T) {
	tier.Long(t)
	rng := rand.New(rand.NewPCG(1, 0))
	b := newShardsBed(t, log.Options{SegmentBytes: 128 << 10})
	key := func() string { return fmt.Sprintf("%c%d", 'a'+rng.IntN(4), rng.IntN(1000)) }
	part := func() string {
		var lines []string
		for range rng.IntN(4) {
			value := strings.Repeat("x", 1+rng.IntN(2)*rng.IntN(5000))
			lines = append(lines, [...]string{
				"SET " + key() + " " + value, "MSET " + key() + " " + value + " " + key() + " v",
				"DEL " + key() + " " + key(), "@1 SET " + key() + " " + value,
			}[rng.IntN(4)])
		}
		return strings.Join(lines, ", ")
	}
	var positions []string
	for range 600 {
		positions = append(positions, b.now())
		b.commit(part(), part(), part())
		for shard := range 3 {
			if err := b.dir.Log(shard).Sync(); err != nil {
				t.Fatal(err)
			}
		}
	}
	b.now()
	if n, err := b.dir.Seal(); n == 0 || err != nil {
		t.Fatalf("sealed %d: %v", n, err)
	}

	for range 200 {
		from := positions[rng.IntN(len(positions))]
		filter := [...]string{"", "PREFIX a", "PREFIX b1 PREFIX c", "PREFIX d ALLDBS"}[rng.IntN(4)]
		filter += fmt.Sprint(" COUNT ", 1+rng.IntN(400))
		got, want := slices.Concat(b.namesAfter(from, filter+" KEYSONLY")...), slices.Concat(b.namesAfter(from, filter)...)
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Fatalf("%s: %d events with KEYSONLY, and %d without", filter, len(got), len(want))
		}

		// Another consumer leaves names up to the middle of the log, or the old ones go.
		b.follow(new(positions[rng.IntN(len(positions))]), "KEYSONLY COUNT 20")
		if rng.IntN(2) == 0 {
			b.f.index.Load().AgeNames()
		}
	}
}

// TestNameOfHalfATransaction has a sealed transaction whose first value pays only for its own name.
// The second cache must read the rest of it from the log, although that has another prefix.
func TestNameOfHalfATransaction(t *testing.T) {
	b := newShardsBed(t, log.Options{SegmentBytes: 64 << 10})
	position := b.now()
	b.commit("SET user:1 " + strings.Repeat("x", 700) + ", SET other 1")
	b.commit("SET user:2 1")
	for i := 0; b.dir.Log(0).Segments() < 3; i++ {
		b.commit(fmt.Sprintf("SET other:%d 1", i))
		if err := b.dir.Log(0).Sync(); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := b.dir.Seal(); n == 0 || err != nil {
		t.Fatalf("sealed %d: %v", n, err)
	}
	for range 2 {
		if got := fmt.Sprint(b.namesAfter(position, "KEYSONLY PREFIX user: COUNT 1")); got != "[[user:1] [user:2]]" {
			t.Errorf("the replies are %s", got)
		}
	}
}
