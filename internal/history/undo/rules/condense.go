package rules

import (
	"bytes"
	"cmp"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// FoundTTL reports whether the logged key had a TTL before the change.
func (c *Change) FoundTTL() bool { return c.ttlBefore != state.NoDeadline }

// Condense returns one change with the outcome of two that follow each other, if others have made
// both and they set a string with the same command. So a counter or a cached value that is written
// all the time does not take more and more memory. hadTTL says that the key has had a TTL.
// byField is as in Plan.
func Condense(first, second *Change, hadTTL, byField bool) (both Change, ok bool) {
	// Three kinds of SET must stay apart. A merge judges a SET with NX by the key's next change.
	// An undo's SET takes changes back. A full copy's SET has rules of its own (see Observe).
	plainSet := func(c *Change) bool {
		return c.Role == Other && c.Effect.Op == effect.Set && c.Condition == log.NoCondition && !c.ByUndo() && !c.Copied
	}
	if !plainSet(first) || !plainSet(second) || first.Command != second.Command {
		return both, false
	}
	if byField && second.isSave() && !bytes.Equal(first.Effect.Args[1], second.Effect.Args[1]) {
		return both, false // a price that goes from 0 to 5 and back to 0 would look unchanged
	}
	if second.increments() && hadTTL {
		return both, false // the merged key may expire between the two, and only the second counts then
	}

	// The result finds what the first has found, and leaves what the second has left: two INCRs, 3 ->
	// 4 and 4 -> 5, become 3 -> 5. InTransaction is carried over from either change, because a SET
	// in a transaction must not count as a repair.
	both = *second
	both.existed, both.ttlBefore = first.existed, first.ttlBefore
	both.numberBefore = bytes.Clone(first.numberBefore)
	both.InTransaction = first.InTransaction || second.InTransaction
	both.condensed = true
	return both, true
}

// sumIncrements lets the last of others' increments of a string add the amounts of those before it,
// which then count as undone. Matching increments may lie between them, and no index changes. Any
// other kind of change, and a TTL, begin a new sum.
//
// This leaves later batches fewer INCRs of a busy counter to repeat. An increment's amount is its
// logged result minus c.numberBefore, the number that it found. So only c.numberBefore has to
// change.
func sumIncrements(changes []Change) {
	var last *Change // it has the sum so far
	for i := range changes {
		c := &changes[i]
		if !c.increments() || c.Effect.Op != effect.Set || !c.existed || c.FoundTTL() || c.changesTTL() {
			last = nil
			continue
		}
		if c.Role != Other || !c.undone.empty() {
			continue
		}

		// 3 -> 4 and a later 10 -> 11 become 9 -> 11: the earlier step is applied backwards, as
		// 10 + (3 - 4). If that overflows, both increments stay as they are.
		// The commands must be the same, because INCR can't add the 0.5 of an INCRBYFLOAT.
		if last != nil && last.Command == c.Command {
			lower := sum{base: string(c.numberBefore), before: string(last.Effect.Args[1]), after: string(last.numberBefore)}
			if previous, ok := lower.resultOf(c.Command); ok {
				c.numberBefore, last.undone = previous, allParts
			}
		}
		last = c
	}
}

// markSkips lets trials jump over each run of undone increments within changes[from:to]: skipTo
// becomes the index after the run. Each batch would otherwise run all INCRs of a counter that
// earlier batches took back. Leaving one out tells a trial nothing but that the merged key differs.
func markSkips(changes []Change, from, to int) {
	end := to
	for i := to - 1; i >= from; i-- {
		if c := &changes[i]; c.undone.all && c.increments() && !c.changesTTL() {
			c.skipTo = end
		} else {
			end = i
		}
	}
}

// CondenseList returns the changes of a key without the elements that others have pushed and
// removed again. So a queue takes memory for the jobs that wait, and not for all that have passed
// through. former is the key before the changes.
//
// REQUIRES: the key has had no TTL. A list loses its TTL when it is empty, so each element matters.
func CondenseList(former Key, changes []Change) []Change {
	// Find the elements of each change, and those that come and go within one stretch of traffic:
	// "RPUSH q job, LPOP q" with only others' pushes and removals around and between them. elements
	// has what each change has pushed or removed, and fromFront how many an LTRIM took from the front.
	var logged loggedList
	logged.fill(former, func(*element) {})
	elements, fromFront := make([][]*element, len(changes)), map[int]int{}
	transient, stretchFrom := map[*element]bool{}, 0
	for i := range changes {
		e := &changes[i].Effect
		if !isInnerTraffic(changes, i) {
			stretchFrom = i + 1
		}
		if e.Op != effect.Del && typeOf(e.Op) != state.TypeList {
			continue
		}
		if e.Op == effect.LTrim {
			fromFront[i], _ = logged.endsRemovedBy(e)
		}
		pushed := func(text []byte) *element {
			x := &element{text: string(text), pushedAt: i}
			elements[i] = append(elements[i], x)
			return x
		}
		logged.apply(e, pushed, func(x *element) {
			elements[i] = append(elements[i], x)
			transient[x] = x.pushedAt >= stretchFrom
		})
	}

	// Write the traffic again without those, and drop the changes of which nothing is left.
	// Inner traffic excludes the first and the last change of a stretch, which stay as they are.
	var result []Change
	for i, c := range changes {
		if isInnerTraffic(changes, i) {
			c.condensed = true
			if anyLeft := c.dropElements(elements[i], fromFront[i], transient); !anyLeft {
				continue
			}
		}
		result = append(result, c)
	}
	return result
}

// isInnerTraffic reports whether the change with the index i and both its neighbours are pushes or
// removals in a list, by others, that a merge can repeat. The ends of such a stretch are not
// condensed. The first change may have created the key again. The last one may be followed by an
// undo without a record, which means that the undo took back exactly that change.
func isInnerTraffic(changes []Change, i int) bool {
	if i == 0 || i == len(changes)-1 {
		return false
	}
	for j := i - 1; j <= i+1; j++ {
		c, op := &changes[j], changes[j].Effect.Op
		pushesOrRemoves := typeOf(op) == state.TypeList && op != effect.LSet && op != effect.LInsert
		if !pushesOrRemoves || c.Role != Other || c.obstacle() != "" {
			return false
		}
	}
	return true
}

// dropElements rewrites a push or a removal for a list that has never had the transient elements.
// It reports whether the change still does anything. elements are those that it has pushed or
// removed. Of an LTRIM, the first fromFront of them were at the front of the list.
//
// Transient elements are those that others have pushed and removed again, such as the finished jobs
// of a queue. Forgetting them saves memory.
func (c *Change) dropElements(elements []*element, fromFront int, transient map[*element]bool) bool {
	var texts [][]byte
	var count, front int64
	for i, e := range elements {
		if transient[e] {
			continue
		}
		texts, count = append(texts, []byte(e.text)), count+1
		if i < fromFront {
			front++
		}
	}

	// Write the effect for the remaining elements. "LTRIM q 2 -4" removes 2 at the front and 3 at the
	// back. The default is LPOP or RPOP.
	switch op, args := c.Effect.Op, c.Effect.Args; op {
	case effect.LPush, effect.RPush:
		c.Effect = effectOn(c.Key(), op, texts...)
	case effect.LTrim:
		c.Effect = effectOn(c.Key(), op, number(front), number(-1-(count-front)))
	case effect.LRem:
		sign := cmp.Compare(integer(args[1]), 0) // it says from which end, or with 0 all
		c.Effect = effectOn(c.Key(), op, number(int64(sign)*count), args[2])
	default:
		c.Effect = effectOn(c.Key(), op, number(count))
	}
	return count > 0
}
