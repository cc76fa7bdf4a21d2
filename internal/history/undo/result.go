package undo

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/state"
)

// Result says what an undo has done, or in a dry run what it would do.
type Result struct {
	ID           string       // "" in a dry run
	Since, Until string       // how the points were understood
	From, To     []log.Cursor // the same points, exactly

	Keys      int64 // changed keys
	Conflicts int64 // parts that stay as they are

	FirstKeys, FirstConflicts Sample

	// The other fields are set only in a cluster.
	Slots            *slot.Set // that the group serves; the undo covers no others
	FromText, ToText string    // the points as times, if From or To is nil
	CommandMS        int64     // the time of the newest command, if the request means that
	NoMatch          string    // why there is nothing to undo; outside a cluster this is an error
}

// Part describes a part of a key that was changed, or that is a conflict.
type Part struct {
	DB   int
	Key  string
	Kind string // key, value, field, member or ttl
	Name string // of a field or member
	// Found is the value that the undo has found, and Former the one before the first matching change.
	// nil means that the part did not exist. Long values are cut, and collections are described.
	Found, Former *string
}

// SampleSize is the most parts that a Sample has.
const SampleSize = 20

// Sample has the first parts in the order of database, key and name.
type Sample []Part

// takes reports whether parts of a key can be among the first ones.
func (s Sample) takes(db int, key []byte) bool {
	if len(s) < SampleSize {
		return true
	}
	last := &s[len(s)-1]
	return db < last.DB || db == last.DB && string(key) <= last.Key
}

func (s *Sample) add(p Part) {
	at, _ := slices.BinarySearchFunc(*s, p, func(a, b Part) int {
		return cmp.Or(a.DB-b.DB, strings.Compare(a.Key, b.Key), strings.Compare(a.Kind, b.Kind),
			strings.Compare(a.Name, b.Name))
	})
	*s = slices.Insert(*s, at, p)
	*s = (*s)[:min(len(*s), SampleSize)]
}

// addKey adds a whole key.
func (s *Sample) addKey(db int, key []byte, now, former keyState) {
	if s.takes(db, key) {
		s.add(Part{DB: db, Key: string(key), Kind: "key", Found: describeKey(now), Former: describeKey(former)})
	}
}

// addParts adds parts of a key's value.
func (s *Sample) addParts(db int, key []byte, parts []difference) {
	for i := 0; i < len(parts) && s.takes(db, key); i++ {
		d, kind := &parts[i], "value"
		if d.typ == state.TypeHash {
			kind = "field"
		} else if hasNames(d.typ) {
			kind = "member"
		}
		s.add(Part{db, string(key), kind, d.name, describe(d.typ, d.now), describe(d.typ, d.former)})
	}
}

// addTTL adds the TTL of a key.
func (s *Sample) addTTL(db int, key []byte, now, former int64) {
	if s.takes(db, key) {
		s.add(Part{DB: db, Key: string(key), Kind: "ttl", Found: describeTTL(now), Former: describeTTL(former)})
	}
}

// add records the outcome for a key, which is k before the undo.
func (r *Result) add(db int, key []byte, k keyState, c *claim, o *outcome) {
	r.FirstKeys.addParts(db, key, o.back)
	switch {
	case o.fresh && len(o.back) == 0: // its former TTL has passed
		r.FirstKeys.addKey(db, key, k, keyState{})
	case o.typ != state.TypeNone && o.ttl != k.ttl():
		r.FirstKeys.addTTL(db, key, k.ttl(), o.ttl)
	}

	r.Conflicts += int64(len(o.conflicts))
	r.FirstConflicts.addParts(db, key, o.conflicts)
	if o.ttlOff {
		r.Conflicts++
		r.FirstConflicts.addTTL(db, key, o.ttl, c.ttl.former)
	}
	if o.keyOff {
		if r.Conflicts++; r.FirstConflicts.takes(db, key) {
			r.FirstConflicts.add(Part{DB: db, Key: string(key), Kind: "key", Found: describeKey(k), Former: c.describe()})
		}
	}
}

// setSpan records the points of an undo.
func (r *Result) setSpan(since, until *history.Resolved, now int64) {
	r.Since, r.From = describePoint(since), since.Cursors
	r.Until, r.To = describePoint(until), until.Cursors
	if until.Latest {
		r.Until = history.FormatMS(now)
	}
}

// setCommand records the points of an undo of one command.
func (r *Result) setCommand(before *history.Resolved, after []log.Cursor) {
	r.Since, r.From = describePoint(before), before.Cursors
	r.Until, r.To = history.FormatMS(before.TimeMS)+" after "+before.Change, after
}

func describePoint(p *history.Resolved) string {
	switch {
	case p.Change != "":
		return history.FormatMS(p.TimeMS) + " before " + p.Change
	case p.TimeMS != 0:
		return history.FormatMS(p.TimeMS)
	}
	return history.FormatCursors(p.Cursors)
}

// mostText is the length in bytes after which a value is cut.
const mostText = 200

func cut[T string | []byte](text T) string {
	if len(text) <= mostText {
		return string(text)
	}
	return fmt.Sprintf("%s... (%d bytes)", text[:mostText], len(text))
}

// describe describes the value of a part.
func describe(typ state.Type, v value) *string {
	switch {
	case !v.exists:
		return nil
	case v.whole != nil:
		return describeCollection(typ, v.whole.length)
	case v.ttl != state.NoDeadline:
		return new(cut(v.text) + " (until " + history.FormatMS(v.ttl) + ")")
	}
	return new(cut(v.text))
}

func describeKey(k keyState) *string {
	switch k.typ() {
	case state.TypeNone:
		return nil
	case state.TypeString:
		return new(cut(k.entry.Value()))
	}
	return describeCollection(k.typ(), k.length())
}

// describe describes the former value of a key, as far as it is claimed.
func (c *claim) describe() *string {
	typ, n := state.TypeNone, 0
	for i := range c.parts {
		switch p := &c.parts[i]; {
		case !p.former.exists || n > 0 && p.typ != typ:
		case !hasNames(p.typ):
			return describe(p.typ, p.former)
		default:
			typ, n = p.typ, n+1
		}
	}
	if n == 0 {
		return nil
	}
	return describeCollection(typ, n)
}

func describeCollection(typ state.Type, length int) *string {
	return new(fmt.Sprintf("%s of length %d", typ, length))
}

func describeTTL(ms int64) *string {
	if ms == state.NoDeadline {
		return nil
	}
	return new(history.FormatMS(ms))
}
