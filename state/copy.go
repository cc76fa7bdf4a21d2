package state

import (
	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/log/effect"
)

// Copy is the value and deadline of a key, in memory that no fold changes. The zero Copy is that of
// a key that does not exist.
type Copy struct {
	v  value
	ms int64
}

// Copy returns a copy of an entry. Copying is much faster than Keyspace.Rebuild. A small value is
// appended to buf, and the longer buf is returned. A Large value stays where it is: its copy is
// valid only during a Hold that began before the key's next change.
func (e Entry) Copy(buf []byte) (Copy, []byte) {
	c := Copy{valueAt(e.a, e.ref), deadlineOf(e.a.Tail(e.ref))}
	if from := len(buf); !e.Large() {
		buf = append(buf, c.v.flat...)
		c.v.flat = buf[from:len(buf):len(buf)]
	}
	return c, buf
}

// Rebuild calls f with the effects that create the key as it was. They are valid until f returns.
func (c *Copy) Rebuild(key []byte, f func(*effect.Effect)) {
	if c.v.kind == TypeNone {
		return
	}
	b := rebuilder{f: func(e *effect.Effect, _ bool) bool { f(e); return true }}
	b.create(key, c.v, c.ms)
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
