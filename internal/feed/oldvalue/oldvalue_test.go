package oldvalue

import (
	"bytes"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

func effectOf(t *testing.T, line string) *effect.Effect {
	t.Helper()
	e, err := effect.FromArgv(bytes.Fields([]byte(line)))
	if err != nil {
		t.Fatal(err)
	}
	return &e
}

// record folds the lines, and returns the old values of the last one.
func record(t *testing.T, maxSize int64, lines ...string) (old []byte) {
	t.Helper()
	ks, r := state.New(1), NewRecorder([]string{"k"}, maxSize)
	defer ks.Release()
	for _, line := range lines {
		e := effectOf(t, line)
		old = r.Record(nil, ks, e)
		if _, err := ks.Fold(e); err != nil {
			t.Fatal(err)
		}
	}
	return old
}

// TestStoredBytes pins the format on disk, and what FEED.FOLLOW makes of it in RESP3.
func TestStoredBytes(t *testing.T) {
	const old = "$3 old %2 $4 type "
	for _, tc := range []struct{ lines, stored, reply string }{
		{"SET other 1", "", ""},
		{
			"SET k1 12345678901, MSET k a other b k c k1 d", "\x01\x00\x03\x04\x00\x00\x00\x01\x00\x01a\x02\x0b",
			"$3 old _ " + old + "$6 string $5 value $1 a $11 old-omitted :11 ",
		},
		{
			"HSET k f v g w, HPEXPIREAT k 7 FIELDS 1 f, PEXPIREAT k 9, HSET k f 1 f 2 h 3",
			"\x03\x07\x00\x00\x00\x05\x09\x01f\x01v\x07",
			"$3 old %4 $4 type $4 hash $5 value %1 $1 f $1 v $7 expires :9 $13 field-expires %1 $1 f :7 ",
		},
		{"RPUSH k a b c, RPOP k 2", "\x03\x06\x00\x00\x00\x02\x00\x01b\x01c", old + "$4 list $5 value *2 $1 b $1 c "},
		{"SADD k a, SADD k b", "\x03\x02\x00\x00\x00\x03\x00", old + "$3 set $5 value *0 "},
		{"ZADD k 1.5 a, DEL k", "\x03\x08\x00\x00\x00\x04\x00\x01a\x031.5", old + "$4 zset $5 value %1 $1 a $3 1.5 "},
		{
			"XADD k 1-1 f v, XDEL k 1-1", "\x03\x0b\x00\x00\x00\x06\x00\x02\x031-1\x01f\x01v",
			old + "$6 stream $5 value %1 $3 1-1 *2 $1 f $1 v ",
		},
	} {
		stored := record(t, 10, strings.Split(tc.lines, ", ")...)
		if string(stored) != tc.stored {
			t.Errorf("%s is stored as %q", tc.lines, stored)
		}
		w := resp.Writer{Proto: 3}
		eachValue(stored, func(v *Value) { v.Write(&w) })
		if got := strings.ReplaceAll(string(w.Buf), "\r\n", " "); got != tc.reply {
			t.Errorf("%s is sent as %s", tc.lines, got)
		}

		// Other bytes give a value that can be written, or none.
		for i := range 256 * len(stored) {
			changed := bytes.Clone(stored)
			changed[i/256] = byte(i)
			eachValue(changed, func(v *Value) { v.Write(&w) })
			eachValue(changed[:i/256], func(v *Value) { v.Write(&w) })
		}
	}
}

func eachValue(old []byte, f func(*Value)) {
	var v Value
	for len(old) > 0 {
		var first []byte
		if first, old = Cut(old); v.Decode(first) {
			f(&v)
		}
	}
}

// TestSizeOfAHugeValue: the size of the elements that are not measured is estimated.
func TestSizeOfAHugeValue(t *testing.T) {
	const n = 2 * countedItems
	push := "RPUSH k" + strings.Repeat(" 12345", n)
	for line, want := range map[string]int64{
		"DEL k": 5 * n, "LTRIM k 1 2": 5 * (n - 2), "LPOP k " + strconv.Itoa(n-1): 5 * (n - 1), "LREM k -30 12345": 150,
	} {
		var v Value
		if !v.Decode(record(t, 100, push, line)) || v.Omitted != want {
			t.Errorf("%s: the size is %d, want %d", line, v.Omitted, want)
		}
	}
}

// TestRoomOfAFrame: a value that the frame has no room for is omitted, and a smaller one follows.
func TestRoomOfAFrame(t *testing.T) {
	c := collector{maxSize: 100, room: 60}
	for _, size := range []int{30, 30, 1} {
		c.begin(state.TypeString, state.NoDeadline)
		c.add(make([]byte, size))
		c.end()
	}
	var omitted []int64
	eachValue(c.buf, func(v *Value) { omitted = append(omitted, v.Omitted) })
	if len(omitted) != 3 || omitted[0] != 0 || omitted[1] != 30 || omitted[2] != 0 {
		t.Errorf("omitted: %d", omitted)
	}
}
