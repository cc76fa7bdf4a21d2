package feed

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
)

// fakeShard is a frozen shard with string keys in order. It counts the calls.
type fakeShard struct {
	keys    []string
	visited int
	closed  int
	db      int   // that the scan asked for
	err     error // of Close
}

func (s *fakeShard) Cursor() log.Cursor                              { return log.Cursor{Generation: 7, Offset: 9} }
func (s *fakeShard) RebuildLibraries(func(*effect.Effect) bool) bool { return true }
func (s *fakeShard) Check() error                                    { return nil }
func (s *fakeShard) Close() error                                    { s.closed++; return s.err }
func (s *fakeShard) NextDatabase() int {
	if s.db < 5 {
		return 5
	}
	return 0
}

func (s *fakeShard) RebuildWhere(start []byte, choose func([]byte) (bool, bool), f func(*effect.Effect, bool) bool) {
	for _, k := range s.keys {
		if k < string(start) {
			continue
		}
		s.visited++
		take, more := choose([]byte(k))
		if take && !f(&effect.Effect{Op: effect.Set, Args: [][]byte{[]byte(k), []byte("v")}}, true) || !more {
			return
		}
	}
}

// brokenShard panics.
type brokenShard struct{ fakeShard }

func (s *brokenShard) RebuildWhere([]byte, func([]byte) (bool, bool), func(*effect.Effect, bool) bool) {
	panic("broken")
}

// TestScanClosesAfterPanic: a view must be closed after a panic. If it stayed open, it would keep
// the old memory of everything that changes from then on.
func TestScanClosesAfterPanic(t *testing.T) {
	b, s := newBed(t, log.Options{}, true), &brokenShard{}
	func() {
		defer func() {
			if recover() == nil {
				t.Error("no panic")
			}
		}()
		b.f.Scan([][]byte{[]byte("FEED.SCAN"), []byte("0"), nil}, &resp.Writer{}, Caller{}, func(int, int) (Frozen, error) {
			return s, nil
		})
	}()
	if s.closed != 1 {
		t.Errorf("closed %d times", s.closed)
	}
}

func scanFake(t *testing.T, s *fakeShard, line string) string {
	t.Helper()
	b := newBed(t, log.Options{}, true)
	args := [][]byte{[]byte("FEED.SCAN"), []byte("0")}
	for w := range strings.SplitSeq(line, " ") {
		args = append(args, []byte(w))
	}
	w := resp.Writer{Buf: []byte("before|")}
	b.f.Scan(args, &w, Caller{}, func(db, _ int) (Frozen, error) { s.db = db; return s, nil })
	return strings.TrimPrefix(strings.ReplaceAll(string(w.Buf), "\r\n", " "), "before|")
}

// TestScanSeeks: a scan by prefixes reads only the keys with these prefixes, and one more for each
// prefix, wherever it starts.
func TestScanSeeks(t *testing.T) {
	s := &fakeShard{}
	for i := range 10_000 {
		s.keys = append(s.keys, fmt.Sprintf("key:%05d", i))
	}
	for line, want := range map[string]struct{ frames, visited int }{
		" PREFIX key:0001 PREFIX key:0777":                           {20, 22},
		"key:07775 PREFIX key:0001 PREFIX key:0777 PREFIX key:09999": {6, 8},
		" COUNT 3 PREFIX key:0777 PREFIX key:0001 PREFIX key:00019":  {3, 4},
		"key:08 PREFIX key:0001 PREFIX key:0777":                     {0, 2},
		" PREFIX none":                                               {0, 0},
		"key:05000 COUNT 10":                                         {10, 11},
	} {
		s.visited, s.closed = 0, 0
		got := scanFake(t, s, line)
		if n := strings.Count(got, "$3 SET"); n != want.frames || s.visited != want.visited || s.closed != 1 {
			t.Errorf("%q: %d frames, %d keys visited, closed %d times; want %+v", line, n, s.visited, s.closed, want)
		}
	}
	if got := scanFake(t, s, "key:07775 COUNT 1 PREFIX key:0777 PREFIX key:09999"); got != "*4 :7 :9 $9 key:07776 *1 "+
		"*3 $3 SET $9 key:07775 $1 v " {
		t.Errorf("%q", got)
	}
	if got := scanFake(t, s, "key:07779 COUNT 1 PREFIX key:0777 PREFIX key:09999"); !strings.HasPrefix(got,
		"*4 :7 :9 $9 key:09999 *1 ") {
		t.Errorf("the next key has another prefix: %q", got)
	}
	if got := scanFake(t, s, "key:09999 COUNT 1"); !strings.HasPrefix(got, "*4 :7 :9 $0  *1 ") {
		t.Errorf("the last key: %q", got)
	}
}

// TestScanUnsafe: no part of a state leaves if the state can't become safe.
func TestScanUnsafe(t *testing.T) {
	s := &fakeShard{keys: []string{"a"}, err: errors.New("MISCONF the disk")}
	if got := scanFake(t, s, " COUNT 5"); got != "-MISCONF the disk " {
		t.Errorf("%q", got)
	}
}

func TestRanges(t *testing.T) {
	for in, want := range map[string]string{
		"b,a": "a b", "a,a": "a", "ab,a,abc,b": "a b", ",a": "", "a,aa,ab,b,ba": "a b", "aa,ab": "aa ab",
	} {
		var prefixes [][]byte
		for p := range strings.SplitSeq(in, ",") {
			prefixes = append(prefixes, []byte(p))
		}
		if got := string(bytes.Join(ranges(prefixes), []byte(" "))); got != want {
			t.Errorf("%s: %q, want %q", in, got, want)
		}
	}
}
