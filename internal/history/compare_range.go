package history

import (
	"bytes"
	"errors"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/trait"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// errKeyTooLarge says that a range has only one key, and still takes too much memory.
var errKeyTooLarge = errors.New("the key is too large to be compared")

// Room is about how many bytes of memory each side of a comparison may take. The zero value means
// unlimited.
type Room struct {
	Range int64 // for a range of several keys
	Key   int64 // for a key that is alone in its range; a larger key is skipped
	// Skip reports whether a key is left out whatever its size. It may be nil.
	Skip func(key []byte) bool
}

// check returns state.ErrNoMemory unless the system would give both sides their room.
func (r Room) check() error {
	if r.Range == 0 {
		return nil
	}
	a, err := arena.NewSmall()
	if err != nil {
		return err
	}
	defer a.Retire()
	return a.ReserveCopies(int(2*r.Key), 0)
}

// keyRange is the keys from a key up to another one, which is excluded. It is the same in all
// databases, because SWAPDB moves keys between them.
type keyRange struct {
	from, to []byte // a nil to means unbounded
	skip     func(key []byte) bool
	sides    []*keyspaces.Shard
}

func (r *keyRange) has(key []byte) bool {
	return bytes.Compare(key, r.from) >= 0 && (r.to == nil || bytes.Compare(key, r.to) < 0)
}

// restrict reduces an effect to the range, and reports whether to fold it.
func (r *keyRange) restrict(e *effect.Effect) bool {
	switch e.Op.Traits().Action {
	case trait.Marks: // they change no key
		return false
	case trait.Loads:
		return len(r.from) == 0
	}
	return e.Restrict(func(key []byte) bool { return r.has(key) && (r.skip == nil || !r.skip(key)) })
}

// admit reserves the memory for an effect, and reports whether to fold it. The few bytes of "SETBIT
// k 1600000000 1" make a value of 200 MB, so the range must end before such a key is built.
func (r *keyRange) admit(ks *keyspaces.Shard, e *effect.Effect, room Room) (bool, error) {
	if room.Range == 0 || e.Validate() != nil { // the fold reports a bad effect
		return true, nil
	}
	need := needOf(ks, e)

	// A string that grows asks for a quarter more than its length.
	key, single := e.SingleKey()
	for single && int64(need.Bytes) > room.Key*3/2 {
		if err := r.endAt(bytes.Clone(key)); err != nil || !r.has(key) {
			return false, err
		}
	}
	err := ks.Reserve(e, &need)
	return err == nil, err
}

// needOf returns the memory that folding a valid effect may take.
func needOf(ks *keyspaces.Shard, e *effect.Effect) (need state.Need) {
	for _, arg := range e.Args {
		need.Bytes += len(arg)
	}
	need.Add(ks.In(int(e.DB)), e)
	return need
}

// limit returns the bytes that the range may take.
func (r *keyRange) limit(room Room) int64 {
	if rest, ok := bytes.CutPrefix(r.to, r.from); ok && string(rest) == "\x00" {
		return room.Key
	}
	return room.Range
}

// fit lowers the end of the range until its keys in ks fit the room.
func (r *keyRange) fit(ks *keyspaces.Shard, room Room) error {
	if usedBytes(ks) <= r.limit(room) {
		return nil
	}

	// Deleted values may take the memory. Keep three quarters, so that the next effects don't shrink
	// the range again at once.
	for _, one := range ks.All() {
		one.Housekeep(math.MaxInt)
	}
	for usedBytes(ks) > r.limit(room) {
		marks := marksOf(ks, max(1, room.Range/256))
		if err := r.endAt(marks[len(marks)*3/4]); err != nil {
			return err
		}
	}
	return nil
}

// endAt ends the range before a key. The range's first key stays, unless it is alone already.
func (r *keyRange) endAt(to []byte) error {
	if bytes.Equal(to, r.from) {
		to = append(to, 0) // the next possible key
	}
	if bytes.Equal(to, r.to) {
		return errKeyTooLarge
	}

	r.to = to
	for _, side := range r.sides {
		for _, one := range side.All() {
			if err := deleteFrom(one, to); err != nil {
				return err
			}
		}
	}
	return nil
}

// usedBytes returns the size of the keys and values in all databases.
func usedBytes(ks *keyspaces.Shard) (n int64) {
	for _, one := range ks.All() {
		n += one.UsedBytes()
	}
	return n
}

// marksOf returns a key for every step bytes, in order. A large key comes several times.
func marksOf(ks *keyspaces.Shard, step int64) (marks [][]byte) {
	var size int64
	for _, one := range ks.All() {
		one.AscendFrom(nil, func(e state.Entry) bool {
			if size += int64(one.Size(e)); size >= step {
				marks = append(marks, slices.Repeat([][]byte{bytes.Clone(e.Key())}, int(size/step))...)
				size %= step
			}
			return true
		})
	}
	slices.SortFunc(marks, bytes.Compare)
	return marks
}

// deleteFrom deletes the keys from a key on.
func deleteFrom(ks *state.Keyspace, from []byte) error {
	const batch = 1024
	for {
		del := effect.Effect{Op: effect.Del}
		ks.AscendFrom(from, func(e state.Entry) bool {
			del.Args = append(del.Args, bytes.Clone(e.Key()))
			return len(del.Args) < batch
		})
		if len(del.Args) == 0 {
			ks.Housekeep(math.MaxInt)
			return nil
		}
		if _, err := ks.Fold(&del); err != nil {
			return err
		}
	}
}
