package summary

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

var start = log.Cursor{Generation: 1}

// frame returns frame number n, which sets a key.
func frame(n int, key string) *log.Frame {
	return &log.Frame{
		Cursor: log.Cursor{Generation: 1, Offset: uint64(n)}, TimeMS: int64(1000 + n), Op: effect.Set, Key: []byte(key),
		Single: true, GroupFirst: true, GroupLast: true,
	}
}

// TestRowHasEachPrefixOfItsKeys: a wrong "no" would hide changes from an undo.
func TestRowHasEachPrefixOfItsKeys(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		var key []byte
		for range random.IntN(10) {
			key = append(key, []string{"a", "1", ":", ":", "{", "}", "*", "-", strings.Repeat("x", 63)}[random.IntN(9)]...)
		}
		for scope := Fine; scope <= AnyKey; scope++ {
			row := Row{Shape: string(scope.appendShape(nil, key))}
			for n := range len(key) + 1 {
				if !row.MayHave([][]byte{key[:n]}) {
					t.Fatalf("the row %q of %q rules out %q", row.Shape, key, key[:n])
				}
			}
		}
	}
}

func TestLimits(t *testing.T) {
	const frames = 100_000
	b := NewBuilder(nil)
	for n := range frames {
		b.Add(frame(n, fmt.Sprintf("p%c:k", 0x10000+n)))
	}
	var changes int64
	for _, s := range Decode(b.Finish(), start) {
		if len(s.Rows) > 2*mostShapes+1 {
			t.Errorf("a prefix for each write gives %d rows", len(s.Rows))
		}
		for i := range s.Rows {
			changes += s.Rows[i].Changes
		}
	}
	if changes != frames {
		t.Errorf("%d changes of %d are counted", changes, frames)
	}

	// Databases stand in for writers: neither has a coarser form.
	b = NewBuilder(nil)
	for n := range frames {
		f := frame(n, "k")
		f.DB = uint16(n)
		b.Add(f)
	}
	if len(b.rows) > mostRows || len(Decode(b.Finish(), start)[0].Rows) > 0 {
		t.Error("a slice with too many kinds must have no rows")
	}

	var r openRow
	for port := range 60_000 {
		r.addPort(uint16(port))
	}
	if !r.Has(ManyPorts) || len(r.Ports) > 0 {
		t.Errorf("a connection for each write leaves %d ports", len(r.Ports))
	}
}

func TestVersion2IsContinued(t *testing.T) {
	encoded := []byte(nil)
	for n, note := range []harm.Tag{harm.Expired, harm.Renewed} {
		b, f := NewBuilder(encoded), frame(n, "k")
		f.Undo = note.Note()
		b.Add(f)
		if encoded = b.Finish(); encoded[0] != version {
			t.Fatalf("version %d is written", encoded[0])
		}
		if n == 0 {
			encoded[0] = 2
		}
		all := Decode(encoded, start)
		if len(all) != n+1 || all[0].Rows[0].Note != harm.Expired || all[n].Rows[0].Note != note {
			t.Errorf("version %d: %+v", encoded[0], all)
		}
	}
}

func FuzzDecode(f *testing.F) {
	b := NewBuilder(nil)
	for n := range 50 {
		b.Add(frame(n, fmt.Sprintf("p%d:k", n%3)))
	}
	f.Add(b.Finish())
	f.Fuzz(func(t *testing.T, encoded []byte) {
		all, again := Decode(encoded, start), []byte{version}
		for i := range all {
			again = all[i].append(again)
		}
		if n := len(Decode(again, start)); n != len(all) {
			t.Errorf("%d slices have become %d", len(all), n)
		}
	})
}
