package state

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/log/effect"
)

// TestCopy copies small keys of all types, changes and deletes them, and creates them again from
// the copies.
func TestCopy(t *testing.T) {
	for _, key := range [][]*effect.Effect{
		{},
		{eff(effect.Set, "k", "text")},
		{eff(effect.Set, "k", ""), eff(effect.PExpireAt, "k", "9000000000000")},
		{eff(effect.Set, "k", strings.Repeat("x", maxInline/2))},
		{eff(effect.HSet, "k", "f", "1", "g", ""), eff(effect.HPExpireAt, "k", "9000000000000", "FIELDS", "1", "g")},
		{eff(effect.RPush, "k", "a", "b", "12", "b"), eff(effect.PExpireAt, "k", "9000000000000")},
		{eff(effect.SAdd, "k", "1", "2", "300000")},
		{eff(effect.SAdd, "k", "a", "2", "c")},
		{eff(effect.ZAdd, "k", "1.5", "a", "-2", "b", "inf", "c")},
	} {
		ks := New(5)
		for _, e := range key {
			mustFold(t, ks, e)
		}
		keys, before := ks.Digest(nil, 0)
		var c Copy
		buf := []byte("other text")
		if e, ok := ks.Lookup([]byte("k")); ok {
			c, buf = e.Copy(buf)
		}
		if keys > 0 {
			mustFold(t, ks, eff(effect.Del, "k"))
		}
		mustFold(t, ks, eff(effect.Set, "other", strings.Repeat("y", 300))) // where the record was
		mustFold(t, ks, eff(effect.Del, "other"))
		c.Rebuild([]byte("k"), func(e *effect.Effect) { mustFold(t, ks, e) })
		if n, after := ks.Digest(nil, 0); n != keys || after != before {
			t.Errorf("%s %s: %d keys with digest %x, before %d with %x", key[0].Op, key[0].Args, n, after, keys, before)
		}
		mustCheck(t, ks)
		ks.Release()
		if !strings.HasPrefix(string(buf), "other text") {
			t.Errorf("the buffer begins with %q", buf[:10])
		}
	}
}

// TestSmallChangesCopyLittle changes a long string or element during a hold, beside readers of
// other keys.
func TestSmallChangesCopyLittle(t *testing.T) {
	long := strings.Repeat("x", 2_000_000)
	for _, c := range [][2]*effect.Effect{
		{eff(effect.Set, "k", long), eff(effect.SetBit, "k", "7", "1")},
		{eff(effect.Set, "k", long), eff(effect.SetRange, "k", "1999999", "abc")},
		{eff(effect.HSet, "k", "f", long), eff(effect.HPExpireAt, "k", "5", "FIELDS", "1", "f")},
		{eff(effect.RPush, "k", long, "a"), eff(effect.LInsert, "k", "BEFORE", "a", "b")},
		{eff(effect.RPush, "k", long, "a"), eff(effect.LInsert, "k", "BEFORE", long, "b")},
	} {
		ks, key := New(1), []byte("k")
		mustFold(t, ks, c[0])
		_, want := ks.Digest(nil, 0)
		e, _ := ks.Lookup(key)
		saved, _ := e.Copy(nil)
		pin, names := ks.PinKey([]byte("other")), ks.View()
		names.DropValues()
		hold, before := ks.Hold(), ks.Memory().Allocated

		mustFold(t, ks, c[1])
		if n := ks.Memory().Allocated - before; n > 16<<10 {
			t.Errorf("%s has allocated %d bytes", c[1].Op, n)
		}
		saved.Restore(ks, key, func(e *effect.Effect) { mustFold(t, ks, e) })
		if _, got := ks.Digest(nil, 0); got != want {
			t.Errorf("%s is not undone", c[1].Op)
		}

		hold.Close()
		pin.Close()
		names.Close()
		mustCheck(t, ks)
		ks.Release()
	}
}
