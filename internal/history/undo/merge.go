package undo

import (
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// runValue runs what a change other than a deletion does to the key's value, part by part.
func (t *trial) runValue(c *change) (err error) {
	eachPartOf(&c.effect, func(id partID, text []byte) {
		if err != nil {
			return
		}
		f := t.fateOn(id)
		// A later deletion visits t.written. It must find a claimed part, which the merged key may lack.
		// After a matching deletion (t.swept) it does not walk the merged key, so it needs all parts
		// there.
		if f != skipped && (t.swept || f == claimed) {
			t.written = append(t.written, id)
		}
		if f == repeated {
			err = t.repeat(c, id, text)
			return
		}
		if f == claimed {
			t.claim(id, t.next)
		}
		t.leaveOut(c)
	})
	return err
}

// leaveOut notes that the running change has changed the logged value, but not the merged one.
func (t *trial) leaveOut(c *change) {
	op := c.effect.Op
	whole, _ := t.fateOfWhole()
	switch {
	case typeOf(op) == state.TypeList || op == effect.Del && t.hasList():
		t.openList().leaveOut(c, t.next, whole == claimed)
	case whole == claimed && (op == effect.XGroup || op == effect.XAck || op == effect.XClaim):
		t.stream.groupsDiverged = true
	}
	t.valueDiverged = true
}

// repeat applies somebody else's change to one part of the merged key. text is the value or the
// score that the change gives a named part.
func (t *trial) repeat(c *change, id partID, text []byte) error {
	t.touch(id, c)
	k := lookup(t.merged, t.key)
	if k.exists && k.typ() != id.typ {
		// The change would have failed. The trial goes on from what the change has really found.
		t.obstruct(CauseType)
		k = keyState{}
		if err := t.clear(); err != nil {
			return err
		}
	}

	//exhaustive:enforce
	switch id.typ {
	case state.TypeString:
		return t.repeatOnString(c, k)
	case state.TypeHash, state.TypeSet, state.TypeZSet:
		return t.repeatOnNamed(c, k, id, text)
	case state.TypeList:
		return t.repeatOnList(c)
	case state.TypeStream:
		t.repeatOnStream(c, k)
	case state.TypeNone:
		// runTTL repeats the changes of the TTL.
	}
	return nil
}

// repeatOnString applies somebody else's change to the merged string k, and leaves its TTL alone.
func (t *trial) repeatOnString(c *change, k keyState) error {
	if c.effect.Op != effect.Set {
		if fold(t.merged, &c.effect) != nil { // too long, or no HyperLogLog
			t.obstruct(CauseOverflow)
		}
		return nil
	}
	text := c.effect.Args[1]
	if c.increments() {
		id := partID{typ: state.TypeString}
		text = t.increment(c, id, k.read(id), text)
	}
	if k.ttl() == state.NoDeadline {
		return t.fold(effect.Set, text)
	}
	return t.fold(effect.Set, text, pxat, number(k.ttl()))
}

// repeatOnNamed applies somebody else's change to one field or member of the merged key k.
func (t *trial) repeatOnNamed(c *change, k keyState, id partID, text []byte) error {
	name, found := []byte(id.name), k.read(id).at(c.timeMS)
	switch op := c.effect.Op; {
	case op == effect.HSet && c.increments():
		// HSET removes the field's TTL, and an increment does not.
		if err := t.fold(op, name, t.increment(c, id, found, text)); err != nil || found.ttl == state.NoDeadline {
			return err
		}
		return t.fold(effect.HPExpireAt, number(found.ttl), wordFields, wordOne, name)
	case op == effect.HSet:
		return t.fold(op, name, text)
	case op == effect.ZAdd && c.increments():
		return t.fold(op, t.increment(c, id, found, text), name)
	case op == effect.ZAdd:
		return t.fold(op, text, name)
	case op == effect.SAdd:
		return t.fold(op, name)

	// The other effects need the part.
	case !found.exists && elementMoveCommands.has(c.command):
		t.traceOf(id).obstacle = CauseMoved
	case !found.exists || c.increments():
		// After an increment, HPEXPIREAT only gives the field the TTL that it had in the logged key.
	case op == effect.HPExpireAt:
		return t.fold(op, c.effect.Args[1], wordFields, wordOne, name)
	case op == effect.HPersist:
		return t.fold(op, wordFields, wordOne, name)
	default:
		return t.fold(op, name)
	}
	return nil
}

// increment returns the merged value of a part after an increment. The increment has found the
// merged value base, and has logged the result after. If the sum fails, the part gets an obstacle.
func (t *trial) increment(c *change, id partID, base value, after []byte) []byte {
	from, before := "0", "0"
	if base.exists {
		from = base.text
	}
	if len(c.previous) > 0 {
		before = string(c.previous)
	}
	if from == before {
		return after
	}

	sum, ok := addDifference(c.command, from, before, string(after))
	if !ok {
		t.traceOf(id).obstacle = CauseOverflow
		return after
	}
	if tr := t.claimedTrace(id); tr != nil && id.typ != state.TypeZSet {
		tr.countedTwice = tr.countedTwice || countsTwice(from, before, string(after))
	}
	return sum
}

// countsTwice reports whether a counter that went from before to after had been further already.
// Without the matching changes it would have begun at from.
func countsTwice(from, before, after string) bool {
	n, ok := integers(from, before, after)
	return ok && (n[2] > n[1] && n[0] > n[1] || n[2] < n[1] && n[0] < n[1] && n[1] <= 0)
}

var (
	scoreIncrement  = log.CommandNamed("ZINCRBY")
	floatIncrements = map[log.Command]bool{
		log.CommandNamed("INCRBYFLOAT"): true, log.CommandNamed("HINCRBYFLOAT"): true,
	}
	// INCREX takes integers and floats.
	anyIncrement = log.CommandNamed("INCREX")
)

// addDifference returns base + (after - before), as the command would write it. ok is false if the
// command would have failed on base, or has an overflow.
func addDifference(command log.Command, base, before, after string) (sum []byte, ok bool) {
	n, allIntegers := integers(base, before, after)
	switch {
	case command == scoreIncrement || command == log.ZAddIncr:
		f, _ := floats(base, before, after)
		score := f[0] + (f[2] - f[1])
		return state.AppendScore(nil, score), !math.IsNaN(score)
	case floatIncrements[command] || command == anyIncrement && !allIntegers:
		return addDecimals(base, before, after)
	}
	by := n[2] - n[1]
	total := n[0] + by
	overflows := (n[2] > n[1]) != (by > 0) || (total > n[0]) != (by > 0)
	return number(total), allIntegers && !overflows
}

// addDecimals returns base + (after - before) with up to 17 decimals, as INCRBYFLOAT has them.
func addDecimals(base, before, after string) (sum []byte, ok bool) {
	if _, finite := floats(base, before, after); !finite {
		return nil, false
	}
	var r [3]big.Rat
	for i, text := range []string{base, before, after} {
		if _, ok := r[i].SetString(text); !ok {
			return nil, false
		}
	}
	text := r[0].Add(&r[0], r[2].Sub(&r[2], &r[1])).FloatString(17)
	return []byte(strings.TrimSuffix(strings.TrimRight(text, "0"), ".")), true
}

func integers(a, b, c string) (n [3]int64, ok bool) {
	for i, text := range []string{a, b, c} {
		if n[i], ok = decimal.Int([]byte(text)); !ok {
			break
		}
	}
	return n, ok
}

func floats(a, b, c string) (f [3]float64, finite bool) {
	finite = true
	for i, text := range []string{a, b, c} {
		var err error
		f[i], err = strconv.ParseFloat(text, 64)
		finite = finite && err == nil && !math.IsInf(f[i], 0) && !math.IsNaN(f[i])
	}
	return f, finite
}

// mergedValue returns a part of the merged key, so that it can be written.
func (t *trial) mergedValue(id partID) value {
	k := lookup(t.merged, t.key)
	if id.typ == state.TypeList && t.list != nil && k.typ() == state.TypeList {
		return t.list.mergedValue(t.key)
	}
	return k.keep(id)
}

// remove removes a part from the merged key. A part without a name stands for the whole key.
func (t *trial) remove(id partID) error {
	switch {
	case id == ttlPart:
		return t.setTTL(state.NoDeadline)
	case !hasNames(id.typ):
		return t.clear()
	case lookup(t.merged, t.key).typ() != id.typ:
		return nil
	}
	return t.fold(removalOf(id.typ), []byte(id.name))
}

// clear deletes the merged key, while the logged one goes on.
func (t *trial) clear() error {
	if t.hasList() {
		t.openList().clearMerged()
	}
	t.valueDiverged = true
	return t.fold(effect.Del)
}

// setTTL sets or removes the TTL of the merged key, if the key exists.
func (t *trial) setTTL(ms int64) error {
	switch k := lookup(t.merged, t.key); {
	case !k.exists || k.ttl() == ms:
		return nil
	case ms == state.NoDeadline:
		return t.fold(effect.Persist)
	}
	return t.fold(effect.PExpireAt, number(ms))
}

// fold applies an effect to the merged key.
func (t *trial) fold(op effect.Op, args ...[]byte) error {
	m := t.memory
	m.folding = append(append(m.folding[:0], t.key), args...)
	return fold(t.merged, &effect.Effect{Op: op, Args: m.folding})
}
