package rules

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/state"
)

// decided returns the plan of the key k after some steps, with the client "bad" selected.
func (w *world) decided(steps string, policy Policy) *Plan {
	w.reset()
	w.run(steps)
	k := w.newUndo(policy, "bad").update("k")
	k.Decide(policy)
	return k
}

// TestWrites: an undo writes no more than it has to, and a record only where none is implied.
func TestWrites(t *testing.T) {
	w := newWorld(t)
	for steps, want := range map[string]string{
		"SET k old; bad SET k x":                     "SET [k old]; grows by 2",
		"SET k old PXAT 5000; bad DEL k":             "SET [k old PXAT 5000]; grows by 36",
		"SET k old; bad SET k x; bad SET k y":        "SET [k old]; record; grows by 2",
		"SET k 1; bad SET k 2; INCR k":               "SET [k 2]; record; grows by 0",
		"SET k 1; bad SET k 2; SET k 3":              "PERSIST [k]; record; grows by 0",
		"SET k 1; bad SET k 2; evict k":              "grows by 0",
		"HSET k a 1 b 1 c 1; bad HSET k a 2 b 2 d 2": "HSET [k a 1 b 1]; HDEL [k d]; grows by -18",
		"SADD k a; bad DEL k":                        "SADD [k a]; grows by 34",
		"SADD k a; bad SET k x":                      "DEL [k]; SADD [k a]; grows by 0",
		"RPUSH k a b; PEXPIREAT k 5000; bad LPOP k":  "DEL [k]; RPUSH [k a b]; PEXPIREAT [k 5000]; grows by 2",
	} {
		k, got := w.decided(steps, Merge), ""
		effects, pieces := k.Writes(true)
		for _, e := range effects {
			got += fmt.Sprintf("%s %s; ", e.Op, e.Args)
		}
		if got += strings.Repeat("record; ", len(pieces)) + fmt.Sprint("grows by ", k.Growth()); got != want {
			t.Errorf("%s\n got: %s\nwant: %s", steps, got, want)
		}
		if _, pieces := k.Writes(false); pieces != nil || k.StreamLen() != 0 {
			t.Errorf("%s: has a record that was not asked for, or a stream", steps)
		}
		if w.must(k.Release()); k.first.mergedKey().Exists {
			t.Errorf("%s: the merged key is not freed", steps)
		}
	}
}

// TestReplacingWrites: in place of a new key, Overwrite writes only the parts that come back.
func TestReplacingWrites(t *testing.T) {
	w := newWorld(t)
	for steps, want := range map[string]string{
		"bad HSET k b 1; bad DEL k; HSET k b 2":                        "DEL [k]; HSET [k a 1]; ",
		"HPEXPIREAT k 2000 FIELDS 1 a; bad DEL k; HSET k a 2; at 2000": "DEL [k]; ",
	} {
		effects, _ := w.decided("HSET k a 1;"+steps, Overwrite).Writes(false)
		got := ""
		for _, e := range effects {
			got += fmt.Sprintf("%s %s; ", e.Op, e.Args)
		}
		if got != want {
			t.Errorf("%s\n got: %s\nwant: %s", steps, got, want)
		}
	}
}

// TestSmallFrames: many or large elements are written in several effects.
func TestSmallFrames(t *testing.T) {
	w := newWorld(t)
	for _, elements := range []string{strings.Repeat("x ", maxArgs), strings.Repeat("x", maxBytes)} {
		effects, _ := w.decided("RPUSH k "+elements+" last; bad DEL k", Merge).Writes(true)
		if len(effects) != 2 || len(effects[1].Args) != 2 {
			t.Errorf("%d effects, want a full one and one with the last element", len(effects))
		}
	}
}

// TestStoredRecord: the bytes of a record are a stored format.
func TestStoredRecord(t *testing.T) {
	k := newWorld(t).decided("HSET k a 1 b 1; bad HSET k a 2 b 2; HSET k b 3", Keep)
	k.Bundle = 7
	_, pieces := k.Writes(true)
	want := []byte{firstPiece, 7, 0, 0xe8, 0x07, 1, 2, 1, byte(state.TypeHash), 1, 'a'}
	if len(pieces) != 1 || !bytes.Equal(pieces[0], want) {
		t.Fatalf("got %v, want %v", pieces, want)
	}
	if bundle, ok := BundleOf(&log.Frame{Undo: want}); bundle != 7 || !ok {
		t.Errorf("the bundle is %d, %v", bundle, ok)
	}
	if _, ok := BundleOf(&log.Frame{Undo: []byte{nextPiece, 7}}); ok {
		t.Error("a later piece has a bundle")
	}
	for _, unreadable := range [][]byte{{9, 0, 0, 0}, want[:2], want[:6], want[:len(want)-1]} {
		if _, ok := recordOf([]Change{{Record: unreadable}}, &Change{}); ok {
			t.Errorf("%v is read as a record", unreadable)
		}
	}
}

// TestMissingChanges: Compose says from when on the log has what an earlier undo took back.
func TestMissingChanges(t *testing.T) {
	w := newWorld(t)
	changes := w.decided("p INCR k; at 2000; bad INCR k; merge p", Keep).Changes
	for skip, want := range []int64{0, 1000} {
		if open, lacksMS := Compose(changes[skip:], false); !open || lacksMS != want {
			t.Errorf("without %d changes: %v, %d", skip, open, lacksMS)
		}
	}
}

// TestUndoComesFirst: the changes may begin with the writes of an undo, here a DEL and an RPUSH.
func TestUndoComesFirst(t *testing.T) {
	changes := newWorld(t).decided("RPUSH k a b; p LPOP k; keep p; bad RPUSH k x", Keep).Changes
	if open, lacksMS := Compose(changes[1:], false); !open || lacksMS != 0 {
		t.Errorf("got %v, %d, want an open change and nothing missing", open, lacksMS)
	}
}

// TestMustStay: a transaction that the caller has refused stays under every policy.
func TestMustStay(t *testing.T) {
	w := newWorld(t)
	for policy := range Policy(Policies) {
		k := w.decided("bad INCR k & INCR k", policy)
		b := Batch{All: []Transaction{1: {MustStay: &Reason{Why: "busy"}}}, Numbers: []int{1}, Plans: []*Plan{k}}
		if w.must(b.Decide(policy)); b.Close(policy) != 1 || k.ChangesKey() {
			t.Errorf("policy %d takes the transaction back", policy)
		}
	}
}

// TestDiscarded: the record of Overwrite names the parts that others have lost, and from which
// change on. An entry has the offset of that change, and the parts; none stands for all.
func TestDiscarded(t *testing.T) {
	w := newWorld(t)
	for steps, want := range map[string]string{
		"bad HSET k a 2; HSET k b 3":                  "",
		"bad HSET k a 2 b 2; HSET k b 3":              "2 [{hash b}]",
		"bad HSET k a 2; HDEL k a b":                  "2 [{hash a}]",
		"bad HSET k a 2; DEL k":                       "2 [{hash a}]3 [{none }]",
		"bad HSET k a 2; DEL k; HSET k c 1":           "2 [{hash a}]",
		"bad HSET k a 2; bad PEXPIREAT k 5000; DEL k": "2 [{hash a}]3 [{none }]",
		"bad DEL k; HSET k a 2":                       "2 []",
		"bad HSET k a 2; bad DEL k; HSET k a 3 b 3":   "3 []2 [{hash a}]",
		"bad HSET k a 2; HDEL k a b; SADD k x":        "4 []2 [{hash a}]",
	} {
		got := ""
		for _, entry := range w.decided("HSET k a 1 b 1;"+steps, Overwrite).final.discardedEntries() {
			got += fmt.Sprint(entry.id.Offset, entry.parts)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", steps, got, want)
		}
	}
}
