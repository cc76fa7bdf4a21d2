package search

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/prefixset"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

var seed = flag.Uint64("search.seed", 1, "seed of the random tests")

// randomLog returns a directory with so many groups, of which the older half is sealed. Keys that
// begin with a are frequent, and each later letter is four times rarer.
func randomLog(t *testing.T, rng *rand.Rand, groups int) (dir *log.Dir, frames []*log.Frame) {
	dir, _, err := log.Open(log.Options{FS: vfs.NewMem(), Dir: "data", SegmentBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dir.Close(false) })
	key := func() string { return fmt.Sprintf("%c%d", 'a'+int(rng.ExpFloat64()/1.4), rng.IntN(100)) }
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	l := dir.Log(0)
	for i := range groups {
		must(l.Reserve(1 << 10))
		l.Begin(1, log.ByClient, 0, 0)
		for range 1 + rng.IntN(10)/9*3 {
			line := "SET " + key() + " v"
			if n := rng.IntN(30_000); n == 0 {
				line = "FLUSHDB"
			} else if n < 50 {
				line = "DEL " + key() + " " + key()
			}
			e, err := effect.FromArgv(bytes.Fields([]byte(line)))
			must(err)
			e.DB = uint16(rng.IntN(400) / 399)
			l.Append(&e)
		}
		l.End()
		if i%1000 == 0 {
			must(l.Sync())
			runtime.Gosched()
		}
		if i == groups/2 {
			_, err := dir.Seal()
			must(err)
		}
	}
	must(l.Sync())

	r, err := l.NewReader(l.Oldest(), log.ReaderOptions{})
	must(err)
	defer r.Close()
	for _, err := r.Next(); err != io.EOF; _, err = r.Next() {
		must(err)
		frames = append(frames, r.Keep())
	}
	return dir, frames
}

func filterOf(prefixes string) Filter {
	return Filter{Prefixes: prefixset.Of(bytes.Split([]byte(prefixes), []byte(" ")))}
}

var errPaused = errors.New("paused")

// TestReadersMissNothing lets random readers take turns, while the index drops pages and terms.
func TestReadersMissNothing(t *testing.T) {
	tier.Long(t)
	rng := rand.New(rand.NewPCG(*seed, 0))
	dir, frames := randomLog(t, rng, 110_000)
	x, prefixes := NewIndex(dir), strings.Split(",a7,b,c,c1,d d2,e,f g3,g,h,z", ",")
	readers, next := make([]*Reader, 5), make([]int, 5)

	for range 60_000 {
		i := rng.IntN(len(readers))
		if readers[i] == nil {
			f := filterOf(prefixes[rng.IntN(len(prefixes))])
			f.DB, f.FailOpen = rng.IntN(3)-1, rng.IntN(2) == 0
			next[i] = rng.IntN(20) * 6997
			readers[i], _ = x.Query(f).NewReader(0, frames[next[i]].Cursor, log.ReaderOptions{Feed: true, Groups: i > 1})
			readers[i].Pause = func() error { return errPaused }
		}

		r := readers[i]
		inGroup := r.inGroup
		f, err := r.Next()
		to := int(r.Cursor().Offset)
		if f != nil {
			to--
			if want := frames[to]; f.Sum != want.Sum || (r.options.Groups && f.Group != want.Group) {
				t.Fatalf("got %+v, want %+v", f, want)
			}
		} else if err != errPaused && (err != io.EOF || to != len(frames)) {
			t.Fatal(to, err)
		}
		if slices.ContainsFunc(frames[next[i]:to], r.q.wants) || (inGroup && to != next[i]) {
			t.Fatalf("%+v has skipped from %d to %d", r.q.Filter, next[i], to)
		}

		switch n := rng.IntN(3000); {
		case err == io.EOF || n < 30:
			r.Close()
			readers[i] = nil
		case n < 60 && f != nil:
			r.Unread(f)
		case n < 70:
			x.queries.Store(crowd - x.queries.Load())
		case n == 70:
			x.dropTerms()
		case n == 71:
			clear(x.pages)
		}
		next[i] = int(r.Cursor().Offset)
	}
}

// search reads up to the end of the log, or for so many steps. It reports whether it got there.
func search(x *Index, prefixes string, steps int) bool {
	r, _ := x.Query(filterOf(prefixes)).NewReader(0, x.dir.Log(0).Oldest(), log.ReaderOptions{Feed: true})
	defer r.Close()
	r.Pause = func() error { return errPaused }
	for steps > 0 {
		if _, err := r.Next(); err == io.EOF {
			return true
		} else if err != nil {
			steps--
		}
	}
	return false
}

func TestBookmarksOutliveTheLists(t *testing.T) {
	tier.Long(t)
	dir, _ := randomLog(t, rand.New(rand.NewPCG(1, 0)), 110_000)
	x, tries := NewIndex(dir), 0
	for ; !search(x, "z", 16) && tries < 30; tries++ {
		clear(x.pages)
	}
	if tries == 0 || tries == 30 {
		t.Errorf("%d tries", tries)
	}
}

func TestMillionPrefixes(t *testing.T) {
	tier.Long(t)
	dir, _ := randomLog(t, rand.New(rand.NewPCG(*seed, 0)), 5000)
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	x, before := NewIndex(dir), heap()
	recorder := x.Recorder(0)
	for i := range uint64(1_000_000) {
		q := x.Query(filterOf(fmt.Sprint("user:", i)))
		q.Join()
		q.Leave()
		at := log.Cursor{Generation: 1, Offset: 20 * i}
		recorder.Add(&log.Frame{Cursor: at, Single: true, Key: q.Prefixes[0]})
		x.resume(bookmark{from: at}, i)
	}
	if grown := heap() - before; grown > 18<<20 {
		t.Errorf("the index takes %d MB", grown>>20)
	}

	search(x, "z", 100)
	first := x.Stats().Decoded
	if search(x, "z", 100); x.Stats().Decoded-first > first/100 {
		t.Errorf("two searches decode %d frames, and one %d", x.Stats().Decoded, first)
	}
}

func TestShrink(t *testing.T) {
	dir, _ := randomLog(t, rand.New(rand.NewPCG(1, 0)), 10)
	x := NewIndex(dir)
	recorder, at := x.Recorder(0), log.Cursor{Generation: 1}
	q := x.Query(filterOf("a"))
	q.Join()
	defer q.Leave()
	record := func(frames int) int {
		for range frames {
			at.Offset += 1 << 20 // each on a page of its own
			recorder.Add(&log.Frame{Cursor: at, Single: true, Key: q.Prefixes[0]})
		}
		return x.pageBytes
	}

	const small = pagesBytes / 4
	frames := 2 * small / record(1)
	record(frames)
	if x.Shrink(true); x.pageBytes > small || record(frames) > small {
		t.Errorf("a small index has %d bytes of lists", x.pageBytes)
	}
	if x.Shrink(false); record(frames) <= small {
		t.Errorf("a full index has only %d bytes of lists", x.pageBytes)
	}
}
