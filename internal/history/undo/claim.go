package undo

import (
	"slices"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// claim has the parts of one key that matching changes have touched.
type claim struct {
	parts []claimedPart
	index map[partID]int // into parts; nil while they are few

	ttl struct {
		former           int64
		claimed, touched bool
	}
	lastTTL int64 // the TTL that the key had when it was last deleted

	deleted   bool // a matching change has deleted the key, and nothing has created it since
	recreated bool // another change has created the key after such a deletion
	shared    bool // another change has touched some part of the key
}

// claimedPart is a part that a matching change has touched.
type claimedPart struct {
	partID
	former  value // before the first matching change
	touched bool  // by another change since
}

// fewParts is the number of parts up to which a claim needs no index.
const fewParts = 8

// find returns a claimed part, or nil.
func (c *claim) find(id partID) *claimedPart {
	i, ok := c.index[id]
	if c.index == nil {
		i = slices.IndexFunc(c.parts, func(p claimedPart) bool { return p.partID == id })
		ok = i >= 0
	}
	if !ok {
		return nil
	}
	return &c.parts[i]
}

// add claims a part of k, unless the part is claimed already.
func (c *claim) add(id partID, k keyState) {
	if c.find(id) != nil {
		return
	}
	c.parts = append(c.parts, claimedPart{partID: id, former: k.keep(id)})
	if len(c.parts) <= fewParts {
		return
	}
	if c.index == nil {
		c.index = map[partID]int{}
	}
	for i := len(c.index); i < len(c.parts); i++ {
		c.index[c.parts[i].partID] = i
	}
}

// noteParts notes which parts an effect touches. k is the key before the effect.
func (c *claim) noteParts(e *effect.Effect, by role, k keyState) {
	switch {
	case by == expiry:
		// A field that expires is claimed with its TTL, or is nobody's concern.
	case by == matching && e.Op == effect.Del:
		k.eachPart(func(id partID) { c.add(id, k) })
	case by == matching:
		eachPartOf(e, func(id partID) { c.add(id, k) })
	case e.Op == effect.Del:
		c.touchAllBut(state.TypeNone)
	default:
		if !k.exists {
			c.recreated = c.recreated || c.deleted
			c.touchAllBut(typeOf(e.Op))
		}
		eachPartOf(e, func(id partID) {
			if p := c.find(id); p != nil {
				p.touched = true
			}
		})
	}
}

// touchAllBut notes that another change has touched all parts that are not of one type.
func (c *claim) touchAllBut(typ state.Type) {
	for i := range c.parts {
		if p := &c.parts[i]; p.typ != typ {
			p.touched = true
		}
	}
}

// noteKey notes what an effect has done to the key as a whole. ttl is the key's TTL before the
// effect, and k is the key after it.
func (c *claim) noteKey(e *effect.Effect, by role, ttl int64, k keyState) {
	changesTTL := k.ttl() != ttl || e.Op == effect.PExpireAt || e.Op == effect.Persist
	if !k.exists {
		c.lastTTL = ttl
	}
	c.deleted = by == matching && !k.exists

	switch {
	case by == other:
		c.shared = true
		dropsTTL := !k.exists || e.Op == effect.Set && k.ttl() == state.NoDeadline
		c.ttl.touched = c.ttl.touched || c.ttl.claimed && (changesTTL || dropsTTL)
	case changesTTL && !c.ttl.claimed:
		c.ttl.former, c.ttl.claimed = ttl, true
	}
}
