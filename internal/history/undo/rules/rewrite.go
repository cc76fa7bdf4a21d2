package rules

import (
	"slices"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Rewrite is the undo of a stream that is too long to be written under a lock. The caller builds
// the stream from Effects while other clients continue. Then it takes the lock, updates the plan,
// and adds what Finish returns.
type Rewrite struct {
	Effects []effect.Effect // create the stream as the final verdict has it

	plan    *Plan
	seen    int // how many changes the verdict has covered
	pieces  [][]byte
	journal []effect.Effect // what the trial has applied to the merged stream since
}

// StreamLen returns the number of entries of the stream that the final verdict writes, or 0 if it
// writes none. The caller builds a long stream without a lock: see BeginRewrite.
func (k *Plan) StreamLen() int {
	if v := k.final; v != nil && v.newType == state.TypeStream {
		// At most one edit writes the stream. Any other edit removes a part of another type, such
		// as the string after "XADD s * a 1, bad SET s x".
		for _, e := range v.edits {
			if e.to.Exists {
				return e.to.Collection.Len
			}
		}
	}
	return 0
}

// BeginRewrite begins the undo of a stream that is too long to be written under a lock, as after a
// bad XTRIM of a million entries. The caller builds the stream from r.Effects, while other clients
// go on with XADD or XACK. From now on, the first trial copies each effect that it applies to the
// merged stream into r.journal, so that Finish can add these late writes. r.seen is the number of
// changes that r.Effects cover.
//
// REQUIRES: k.StreamLen() > 0, the final verdict is up to date, and the key has no open
// transaction.
func (k *Plan) BeginRewrite() *Rewrite {
	// The record's bundle is 0, because the key has no open transaction. Finish returns the
	// record's pieces, so Writes(false) leaves them out.
	r := &Rewrite{plan: k, seen: k.seen, pieces: new(k.final.record(0)).pieces(k.Memory)}
	r.Effects, _ = k.Writes(false)
	k.first.journal = &r.journal
	return r
}

// Finish ends the undo of a long stream, which the caller has built without a lock. It returns the
// record's pieces, and the effects that the stream still lacks. These are in r.journal: what the
// trial has applied for others' writes, such as XADD, after the first r.seen changes.
//
// If ok is false, the key has to be decided again: it has expired, or has changed in a way that the
// verdict can't simply take over.
func (r *Rewrite) Finish(now int64) (effects []effect.Effect, pieces [][]byte, ok bool) {
	v := r.plan.final
	v.journal = nil // the trial stops adding to r.journal

	// Others have changed the stream meanwhile. The journal has what the trial has made of their
	// changes, which fits only if the stream that is written is the merged one. v.merges is older
	// than these changes, so the trial may have met an obstacle since. After a DEL, the key may be
	// missing or have another type, but the verdict still plans a stream.
	if r.plan.seen > r.seen {
		deleted := slices.ContainsFunc(r.journal, func(e effect.Effect) bool { return e.Op == effect.Del })
		if !v.merges || v.obstacle != "" || deleted {
			return nil, nil, false
		}
		v.newTTL = v.mergedKey().TTL()
	}
	return v.withFramesFor(r.pieces, r.journal), r.pieces, !Passed(v.newTTL, now)
}
