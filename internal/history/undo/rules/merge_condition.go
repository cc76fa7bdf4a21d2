package rules

import (
	"errors"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// judgeCondition reports whether the GT or LT of somebody else's change c fails on a part of the
// merged key. The caller then does not repeat c. text is the score that c has logged.
//
// A write with NX is never refused here, even if the merged key has the part. "SET lock me NX" must
// stand, but "SET n 0 NX, INCR n" must continue the former count, and only the part's next change
// tells them apart. So displace saves the merged value, and settleNX decides in the next call.
func (t *trial) judgeCondition(c *Change, id Part, text []byte) (refused bool, err error) {
	if c.Effect.Op == effect.HPExpireAt {
		return false, nil // HSETEX logs the field's TTL after its value, and that is no next change
	}
	if err := t.settleNX(id, c); err != nil {
		return false, err
	}
	if c.Condition == log.NoCondition || c.increments() {
		return false, nil // an increment, as in ZADD GT INCR, is repeated whatever its condition
	}

	switch found := t.mergedKey().read(id).liveAt(c.ttlTime()); {
	case !found.Exists:
		// Every condition holds for a missing part.
	case c.Condition == log.IfAbsent:
		t.displace(id, found)
	case c.Condition == log.IfGreater:
		// After a flush, "ZADD best GT 42 ada" is logged. A former score of 1,000 would have stayed.
		refused = float(string(text)) <= float(found.Text)
	case c.Condition == log.IfLess:
		refused = float(string(text)) >= float(found.Text)
	}

	// The refused ZADD has changed the logged score all the same, so Keep must see a touch.
	if p := t.claimedPart(id); refused && p != nil {
		p.touch = builtOn
	}
	return refused, nil
}

// hasTTLOfNX reports whether the logged key has a TTL after the change c, and somebody else's SET
// with NX has set that TTL. t.othersSetTTLAt is the index of others' last change of the TTL.
// A left-out change may have replaced that TTL since, as in "SET n 0 NX EX 5, bad EXPIRE n 99".
//
// Such a TTL is the window of a rate limiter, so an INCR that creates the merged key gets it too.
func (t *trial) hasTTLOfNX(c *Change) bool {
	if t.othersSetTTLAt == 0 || c.ttlAfter == state.NoDeadline {
		return false
	}
	setter := t.changes.at(t.othersSetTTLAt)
	return setter.Condition == log.IfAbsent && setter.ttlAfter == c.ttlAfter
}

// displaced is a part of the merged key as it was before a write with NX replaced it.
//
// Such a write has succeeded only because a matching change had removed the part. If it has taken a
// lock, the lock must stay with its new holder. If it has begun a counter, as in "SET quota 0 NX,
// INCR quota", the former count must go on. The part's next change tells which it is.
type displaced struct {
	index      int // of the write with NX
	value      Value
	keyTTL     int64
	replacedAt int // as the part's history had it
}

// displace saves in t.displaced the merged value of a part, which the running write with NX is
// about to replace. After "bad DEL n, SET n 0 NX, INCR n", the former count must go on. So at the
// INCR, settleNX puts back what is saved here: the value, the key's TTL, and the index at which
// somebody had last replaced the part.
func (t *trial) displace(id Part, found Value) {
	if t.displaced == nil {
		t.displaced = map[Part]displaced{}
	}
	t.displaced[id] = displaced{
		index:      t.running,
		value:      found,
		keyTTL:     t.mergedKey().TTL(),
		replacedAt: t.historyOf(id).replacedAt,
	}
}

// settleNX decides about a write with NX, if that was the last change to be repeated on a part. c
// is the next one. If c is an increment, the write counts as refused, and the part gets back the
// merged value that it had before. Otherwise the write stands.
//
// After a bad DEL, "SET n 0 NX, INCR n" must continue the former count, but "SET lock me NX" must
// keep its new holder. t.displaced has what each undecided write with NX has replaced.
func (t *trial) settleNX(id Part, c *Change) error {
	old, waits := t.displaced[id]
	if !waits {
		return nil
	}
	delete(t.displaced, id)
	// In "SET n 0 NX, DEL n, INCR n", the part is missing: the DEL has ended the former count.
	if !c.increments() || !t.mergedKey().read(id).Exists {
		return nil
	}

	// A refused SET sets no TTL either. But an EXPIRE after it stands.
	ttl := t.mergedKey().TTL()
	if id.Type == state.TypeString && t.othersSetTTLAt <= old.index {
		ttl = old.keyTTL
	}
	if Passed(ttl, c.ttlTime()) || Passed(old.value.TTL, c.ttlTime()) {
		return nil // the former count has ended in between
	}

	// The write counts as refused, so it has overwritten no matching change.
	t.historyOf(id).replacedAt = old.replacedAt
	return errors.Join(t.setPart(id, []byte(old.value.Text), old.value.TTL), t.setTTL(ttl))
}
