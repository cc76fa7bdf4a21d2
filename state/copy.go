package state

import (
	"strconv"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/log/effect"
)

// Copy has what brings back the value and deadline of a key. The zero Copy is that of a key that
// does not exist.
type Copy struct {
	v   value
	ms  int64
	own arena.Ref // the block of a Large string, or 0
}

// Copy returns a copy of an entry. Copying is much faster than Keyspace.Rebuild. A small value is
// appended to buf, and the longer buf is returned. A Large value stays where it is: its copy is
// valid only during a Hold that began before the key's next change.
func (e Entry) Copy(buf []byte) (Copy, []byte) {
	c := Copy{v: valueAt(e.a, e.ref), ms: deadlineOf(e.a.Tail(e.ref)), own: e.stringBlock()}
	if from := len(buf); !e.Large() {
		buf = append(buf, c.v.flat...)
		c.v.flat = buf[from:len(buf):len(buf)]
	}
	return c, buf
}

// stringBlock returns the own block of a Large string, or 0 for any other value.
func (e Entry) stringBlock() (block arena.Ref) {
	if e.Large() && e.Type() == TypeString {
		block, _ = ownValue(inlineOf(e.a, e.ref))
	}
	return block
}

// Rebuild calls f with the effects that create the key as it was. They are valid until f returns.
func (c *Copy) Rebuild(key []byte, f func(*effect.Effect)) {
	if c.v.kind == TypeNone {
		return
	}
	b := rebuilder{f: func(e *effect.Effect, _ bool) bool { f(e); return true }}
	b.create(key, c.v, c.ms)
	if c.own != 0 {
		c.unpatch(key, f)
	}
}

// Restore calls f with the effects that lead from the key as ks has it now to the key as it was. f
// may fold them into ks. A long string that was only overwritten in places gets back just those
// bytes.
func (c *Copy) Restore(ks *Keyspace, key []byte, f func(*effect.Effect)) {
	e, ok := ks.Lookup(key)
	sameBlock := ok && c.own != 0 && e.a == c.v.a && e.stringBlock() == c.own
	if !sameBlock || len(e.Value()) != len(c.v.flat) {
		f(&effect.Effect{Op: effect.Del, Args: [][]byte{key}})
		c.Rebuild(key, f)
		return
	}

	c.unpatch(key, f)
	if c.ms == NoDeadline {
		f(&effect.Effect{Op: effect.Persist, Args: [][]byte{key}})
	} else {
		f(&effect.Effect{Op: effect.PExpireAt, Args: [][]byte{key, strconv.AppendInt(nil, c.ms, 10)}})
	}
}

// unpatch calls f with the effects that write back what was overwritten in a Large string.
func (c *Copy) unpatch(key []byte, f func(*effect.Effect)) {
	for off, old := range c.v.a.Saved(c.own) {
		// After APPEND, a SETRANGE may have overwritten bytes that the string did not have before.
		if n := min(len(old), len(c.v.flat)-off); n > 0 {
			f(&effect.Effect{Op: effect.SetRange, Args: [][]byte{key, strconv.AppendInt(nil, int64(off), 10), old[:n]}})
		}
	}
}

// Hold keeps the large values of a keyspace as they were when the hold began. See Entry.Copy.
type Hold struct{ a *arena.Arena }

// Hold begins a hold, in constant time, or returns the hold that is open. Close the hold once,
// before the keyspace's lock is released.
func (ks *Keyspace) Hold() Hold {
	ks.a.Hold()
	return Hold{ks.a}
}

// Close ends the hold.
func (h Hold) Close() { h.a.EndHold() }
