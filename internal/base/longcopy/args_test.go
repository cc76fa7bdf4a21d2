package longcopy

import (
	"bytes"
	"slices"
	"testing"
)

func TestCloneArgsSharesNoMemory(t *testing.T) {
	args := [][]byte{[]byte("SET"), nil, []byte("value")}
	own := CloneArgs(args)
	clear(args[2])
	_ = append(own[0], "past its end"...)
	if !slices.EqualFunc(own, [][]byte{[]byte("SET"), {}, []byte("value")}, bytes.Equal) || own[1] == nil {
		t.Errorf("the copy is %#v", own)
	}
}

func TestKeptUsesItsMemoryAgain(t *testing.T) {
	var k Kept
	k.Keep(bytes.Fields([]byte("BLPOP first second 0")))
	args, own := bytes.Fields([]byte("BLPOP k 1")), [][]byte(nil)
	if n := testing.AllocsPerRun(10, func() { own = k.Keep(args) }); n != 0 || !slices.EqualFunc(own, args, bytes.Equal) {
		t.Errorf("%v allocations for the copy %q", n, own)
	}
}
