package keyspaces

import (
	"cmp"
	"fmt"
	"iter"
	"math/rand/v2"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// MaxDatabases is the largest number of databases. A frame has 16 bits for the database's number.
const MaxDatabases = 1 << 16

// Shard has the keyspaces of one shard: one for each database that effects were folded into.
// They belong to the holder of the shard's lock.
type Shard struct {
	ks   *state.Keyspace   // of database 0
	more []*state.Keyspace // more[i] is that of database i+1, nil if there is none; the last one is not nil
	none *state.Keyspace   // stands for those that are not there; always empty; nil until it is needed

	seed  uint64
	with  func() Settings // for new keyspaces
	bulk  bool            // between BeginBulk and EndBulk
	clock uint32          // time of access for the next folds, unix seconds

	// beforeCopy is the cursor of the state before an unfinished full copy, or zero: see log.CopyMark.
	beforeCopy log.Cursor
	// keysBeforeCopy is the number of keys at that cursor.
	keysBeforeCopy int
	// loss is the worst one of the copies that have ended since TakeLoss, or nil.
	loss *CopyLoss
}

// Settings are the configuration values that every new keyspace gets.
type Settings struct {
	Limits state.Limits
	// LFU, LogFactor and DecayTime are the arguments of state.Keyspace.SetLFU.
	LFU                  bool
	LogFactor, DecayTime int
	Clock                uint32 // for the times of access, unix seconds; 0 if there is none
	CountSlots           bool
}

func (s Settings) applyTo(ks *state.Keyspace) {
	ks.Limits = s.Limits
	ks.SetLFU(s.LFU, s.LogFactor, s.DecayTime)
	ks.SetAccessClock(s.Clock)
	if s.CountSlots {
		ks.CountSlots()
	}
}

// New returns the keyspaces of an empty shard, whose keys are hashed with seed.
func New(seed uint64) *Shard {
	return NewWith(seed, func() Settings { return Settings{Limits: state.DefaultLimits()} })
}

// NewWith is New with the settings that with returns.
func NewWith(seed uint64, with func() Settings) *Shard {
	k := &Shard{seed: seed, with: with, clock: with().Clock}
	k.ks = k.adopt(state.New(seed))
	return k
}

// adopt gives a new keyspace the settings of the others, and returns it.
func (k *Shard) adopt(ks *state.Keyspace) *state.Keyspace {
	k.with().applyTo(ks)
	if k.bulk {
		ks.BeginBulk()
	}
	return ks
}

// In returns the keyspace of a database for reading. It is an empty one if the database has none.
func (k *Shard) In(db int) *state.Keyspace {
	switch {
	case db == 0:
		return k.ks
	case db <= len(k.more) && k.more[db-1] != nil:
		return k.more[db-1]
	case k.none == nil:
		k.none = state.New(k.seed)
		k.with().applyTo(k.none)
	}
	return k.none
}

// First returns the keyspace of database 0. It also has the libraries of functions and the marker.
func (k *Shard) First() *state.Keyspace { return k.ks }

// LastDatabase returns the highest number of a database that has a keyspace.
func (k *Shard) LastDatabase() int { return len(k.more) }

// has reports whether a database has a keyspace.
func (k *Shard) has(db int) bool { return db == 0 || (db <= len(k.more) && k.more[db-1] != nil) }

// open returns the keyspace of a database for folding. It makes the keyspace if there is none, or
// returns state.ErrNoMemory.
func (k *Shard) open(db int) (*state.Keyspace, error) {
	if k.has(db) {
		return k.In(db), nil
	}
	ks, err := state.NewSmall(k.seed)
	if err != nil {
		return nil, err
	}
	for len(k.more) < db {
		k.more = append(k.more, nil)
	}
	k.more[db-1] = k.adopt(ks)
	ks.Inherit(k.ks)
	return ks, nil
}

// Reserve makes sure that there is memory to fold e, which is one of the effects in n. It makes the
// keyspaces that the fold needs.
func (k *Shard) Reserve(e *effect.Effect, n *state.Need) error {
	switch e.Op {
	case effect.FlushAll, effect.FlushDB: // they free memory
		return nil
	case effect.SwapDB:
		for _, arg := range e.Args {
			if db, ok := databaseNumber(arg); ok && !k.has(db) {
				if err := k.ReserveIn(db, n); err != nil {
					return err
				}
			}
		}
		return nil
	}
	return k.ReserveIn(int(e.DB), n)
}

// ReserveIn reserves memory in one database. A keyspace that was made for a refused write is
// dropped, so that refused writes don't use up the memory that is left.
func (k *Shard) ReserveIn(db int, n *state.Need) error {
	had := k.has(db)
	ks, err := k.open(db)
	if err != nil {
		return err
	}
	if err = ks.Reserve(n); err != nil && !had {
		k.drop(db)
	}
	return err
}

// All yields the keyspaces that are there, with the numbers of their databases.
func (k *Shard) All() iter.Seq2[int, *state.Keyspace] {
	return func(yield func(int, *state.Keyspace) bool) {
		if !yield(0, k.ks) {
			return
		}
		for i, ks := range k.more {
			if ks != nil && !yield(i+1, ks) {
				return
			}
		}
	}
}

// HandOver calls take with each keyspace, which the caller releases from then on. It frees the rest
// of the shard.
func (k *Shard) HandOver(take func(db int, ks *state.Keyspace)) {
	for db, ks := range k.All() {
		take(db, ks)
	}
	if k.none != nil {
		k.none.Release()
	}
	*k = Shard{}
}

// Fold applies an effect to the keyspace of its database, or to all that it concerns. After an
// error nothing has changed.
func (k *Shard) Fold(e *effect.Effect) error {
	if e.Op == effect.CopyMark {
		return k.foldCopyMark(e)
	}
	if int(e.DB)|len(k.more) == 0 {
		_, err := k.ks.Fold(e)
		return err
	}
	return k.foldAmong(e)
}

// foldAmong is Fold for a shard with several databases.
func (k *Shard) foldAmong(e *effect.Effect) error {
	if err := e.Validate(); err != nil {
		return fmt.Errorf("%w: %w", state.ErrFold, err)
	}
	switch e.Op {
	case effect.FlushAll:
		for i := range k.more {
			k.drop(i + 1)
		}
		_, err := k.ks.Fold(e)
		return err
	case effect.FlushDB:
		if e.DB != 0 {
			k.drop(int(e.DB))
			return nil
		}
	case effect.SwapDB:
		return k.swap(e)
	case effect.Marker:
		_, err := k.ks.Fold(e)
		for db, ks := range k.All() {
			if db != 0 {
				ks.Inherit(k.ks)
			}
		}
		return err
	}
	ks, err := k.open(int(e.DB))
	if err != nil {
		return err
	}
	ks.SetAccessClock(k.clock)
	_, err = ks.Fold(e)
	return err
}

// drop removes the keyspace of a database other than 0.
func (k *Shard) drop(db int) {
	if db > len(k.more) || k.more[db-1] == nil {
		return
	}
	k.more[db-1].Release()
	k.more[db-1] = nil
	k.trim()
}

// trim shortens more to its last keyspace.
func (k *Shard) trim() {
	n := len(k.more)
	for n > 0 && k.more[n-1] == nil {
		n--
	}
	k.more = k.more[:n]
}

// swap folds SWAPDB a b.
func (k *Shard) swap(e *effect.Effect) error {
	a, okA := databaseNumber(e.Args[0])
	b, okB := databaseNumber(e.Args[1])
	if !okA || !okB {
		return fmt.Errorf("%w: SWAPDB %q %q", state.ErrFold, e.Args[0], e.Args[1])
	}
	if a == b {
		return nil
	}
	if a > b {
		a, b = b, a
	}

	x, errA := k.open(a)
	y, errB := k.open(b)
	if err := cmp.Or(errA, errB); err != nil {
		return err
	}
	k.more[b-1] = x
	if a > 0 {
		k.more[a-1] = y
		return nil
	}
	k.ks = y

	// The libraries of functions belong to no database. Their place is the keyspace of database 0.
	libraries := x.Libraries()
	if len(libraries.List()) == 0 {
		return nil
	}
	var err error
	libraries.RebuildLibraries(func(ef *effect.Effect) bool {
		_, err = y.Fold(ef)
		return err == nil
	})
	if err == nil {
		_, err = x.Fold(&effect.Effect{Op: effect.Function, Args: [][]byte{[]byte("FLUSH")}})
	}
	return err
}

// BeginBulk prepares all keyspaces for many new keys. EndBulk must follow before anything but Fold
// is called.
func (k *Shard) BeginBulk() {
	k.bulk = true
	for _, ks := range k.All() {
		ks.BeginBulk()
	}
}

// InBulk reports whether EndBulk is still to come.
func (k *Shard) InBulk() bool { return k.bulk }

// EndBulk ends BeginBulk. Calling it again does nothing.
func (k *Shard) EndBulk() {
	k.bulk = false
	for _, ks := range k.All() {
		ks.EndBulk()
	}
}

// Release frees the memory of all keyspaces. They must not be used afterwards.
func (k *Shard) Release() {
	for _, ks := range k.All() {
		ks.Release()
	}
	if k.none != nil {
		k.none.Release()
	}
}

// ReleaseAll releases the shards that are not nil.
func ReleaseAll(shards []*Shard) {
	for _, k := range shards {
		if k != nil {
			k.Release()
		}
	}
}

// Len returns the number of keys in all databases.
func (k *Shard) Len() int {
	n := k.ks.Len()
	for _, ks := range k.more {
		if ks != nil {
			n += ks.Len()
		}
	}
	return n
}

// Digest returns the number of keys that begin with prefix, in all databases, and their digest.
// Digests of several shards add up. For keys in database 0 alone it is that of PREFIX.DIGEST.
func (k *Shard) Digest(prefix []byte, now int64) (keys int, sum uint64) {
	for db, ks := range k.All() {
		n, d := ks.Digest(prefix, now)
		keys += n
		sum += command.DigestIn(db, d)
	}
	return keys, sum
}

// UsedBytes returns the memory accounted to the keys of all databases.
func (k *Shard) UsedBytes() int64 {
	n := k.ks.UsedBytes()
	for _, ks := range k.more {
		if ks != nil {
			n += ks.UsedBytes()
		}
	}
	return n
}

// NextDeadline returns the earliest deadline in all databases.
func (k *Shard) NextDeadline() (ms int64, ok bool) {
	ms, ok = k.ks.NextDeadline()
	for _, ks := range k.more {
		if ks == nil {
			continue
		}
		if at, has := ks.NextDeadline(); has && (!ok || at < ms) {
			ms, ok = at, true
		}
	}
	return ms, ok
}

// Configure calls f for every keyspace, to change a setting.
func (k *Shard) Configure(f func(*state.Keyspace)) {
	for _, ks := range k.All() {
		f(ks)
	}
	if k.none != nil {
		f(k.none)
	}
}

// SetClock sets the time (unix ms) that the next folds record as the time of access.
func (k *Shard) SetClock(now int64) {
	k.clock = uint32(now / 1000) // a clock of 32 bits
	k.ks.SetAccessClock(k.clock)
}

// Draw chooses a database at random, by its share of the shard's keys.
func (k *Shard) Draw() (db int, ks *state.Keyspace) {
	if len(k.more) == 0 || k.Len() == 0 {
		return 0, k.ks
	}
	n := rand.IntN(k.Len())
	for db, ks = range k.All() {
		if n -= ks.Len(); n < 0 {
			break
		}
	}
	return db, ks
}

// Clock returns the time of SetClock in unix seconds.
func (k *Shard) Clock() uint32 { return k.clock }
