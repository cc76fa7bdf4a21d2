package state

import (
	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/log/effect"
)

// Stage folds new values in the memory of a keyspace, but out of its sight: no lookup, view or
// count of the keyspace has them. So a large value can be built in many short steps, between which
// the lock is free. Publish then makes the value a key of the keyspace, in constant time.
//
// Every method REQUIRES the keyspace's lock. Every method except Usable also REQUIRES that the
// stage is usable.
type Stage struct {
	owner *Keyspace
	ks    Keyspace // has only the key that is being built; shares the owner's arena
}

// Staged is a key with its value that a Stage has built. The zero value is no key.
type Staged struct{ ref arena.Ref }

// Stage returns an empty stage. Close it when done: until then Check finds blocks without an owner.
func (ks *Keyspace) Stage() *Stage {
	return &Stage{owner: ks, ks: Keyspace{
		Limits: ks.Limits, seed: ks.seed, a: ks.a, idx: newIndex(ks.a, ks.seed),
		bulk: true, clock: ks.clock, access: ks.access,
	}}
}

// Usable reports whether the stage still exists. Release of the keyspace ends its stages and frees
// their memory. So does a flush that replaces the arena.
func (s *Stage) Usable() bool { return s.owner.idx.a == s.ks.a }

// Keyspace returns the keyspace that the stage belongs to.
func (s *Stage) Keyspace() *Keyspace { return s.owner }

// Building returns a keyspace that has only the key that is being built. It is only for reading.
func (s *Stage) Building() *Keyspace { return &s.ks }

// UsedBytes returns by how much Keyspace.UsedBytes grows if all that was built is published.
func (s *Stage) UsedBytes() int64 { return s.ks.bytes }

// Fold folds an effect as on a keyspace without its key. Reserve its memory with the keyspace.
// REQUIRES: the effect is about one key, and it is that of all effects since the last Take.
func (s *Stage) Fold(e *effect.Effect) error {
	_, err := s.ks.Fold(e)
	return err
}

// Take returns the key that the effects since the last Take have built. The caller must pass the
// result to Publish or Drop.
func (s *Stage) Take(key []byte) Staged {
	h := Hash(s.ks.seed, key)
	r := s.ks.idx.find(h, key)
	if r != 0 {
		s.ks.idx.remove(h, r)
		s.ks.bytes += indexBytes(s.ks.a, r)
	}
	return Staged{r}
}

// Publish adds a staged key to the keyspace, as if its effects had been folded there now. REQUIRES:
// the keyspace does not have the key, unless the staged value is a string, which replaces any value
// as SET does; Close follows before the lock is released.
func (s *Stage) Publish(v Staged) {
	if v.ref == 0 {
		return
	}
	ks, r := s.owner, v.ref
	key, b := keyOf(ks.a, r), ks.a.Tail(r)
	h := Hash(ks.seed, key)
	ks.access.fresh(b)
	if old := ks.idx.find(h, key); old != 0 {
		if !ks.isString(r) {
			panic("state: a staged collection meets a key that exists")
		}
		b[offFreq] = ks.access.freq(ks.a.Tail(old), ks.access.now)
		ks.access.note(b, ks.access.now)
		ks.drop(h, old)
	}

	s.ks.bytes -= indexBytes(ks.a, r)
	ks.idx.insert(h, r)
	ks.ord.insert(r)
	ks.dl.change(NoDeadline, 0, deadlineOf(b), r)
	ks.count(r, 1, dated(deadlineOf(b)))
	ks.moveFields(NoDeadline, 0, fieldDeadline(ks.a, r), r)
}

// Drop frees a staged key. A large value is left to Housekeep.
func (s *Stage) Drop(v Staged) {
	if ks, r := &s.ks, v.ref; r != 0 {
		b := ks.a.Tail(r)
		kind, block := Type(b[offFlags]&typeMask), ks.detach(r, b)
		ks.bytes -= indexBytes(ks.a, r)
		ks.freeValue(r)
		ks.discard(kind, block)
	}
}

// Housekeep does what Keyspace.Housekeep does, for the values that were dropped.
func (s *Stage) Housekeep(n int) (more bool) { return s.ks.Housekeep(n) }

// Close ends the stage. From now on the keyspace counts the memory of the published keys, and frees
// what Housekeep has left. REQUIRES: every key was taken, and then published or dropped.
func (s *Stage) Close() {
	s.ks.idx.free()
	s.owner.bytes += s.ks.bytes
	s.owner.trash = append(s.owner.trash, s.ks.trash...)
	s.ks = Keyspace{}
}

// indexBytes returns what UsedBytes counts for a record besides its blocks.
func indexBytes(a *arena.Arena, r arena.Ref) int64 {
	n := int64(perKey)
	if deadlineOf(a.Tail(r)) != NoDeadline {
		n += perDeadline
	}
	if fieldDeadline(a, r) != NoDeadline {
		n += perDeadline
	}
	return n
}

// UsedBy returns the part of UsedBytes that belongs to an entry.
func (ks *Keyspace) UsedBy(e Entry) int64 { return int64(ks.Size(e)) + indexBytes(e.a, e.ref) }

// free frees the tables of the index. The index must not be used afterwards.
func (x *index) free() {
	for i := 0; i < len(x.dir); i += 1 << (uint(x.depth) - x.dir[i].depth()) {
		x.a.Free(x.dir[i].ref())
	}
}
