package writeback

import (
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/log/effect"
)

// The cost of a command stands for both Redis's time and its memory. It is the bytes of the
// arguments, and argumentCost for each of them.
const (
	argumentCost = 64
	// stepCost keeps Redis busy for a few milliseconds. A key that costs more is staged.
	stepCost = 512 << 10
	// Once a transaction has reached groupCost, all its further keys above smallCost are staged.
	groupCost = 4 * stepCost
	smallCost = 4 << 10
)

// stagedTTL removes a temporary key if kevy is killed. Each step renews it.
const stagedTTL = time.Minute

func costOf(effects ...effect.Effect) (cost int64) {
	for i := range effects {
		for _, arg := range effects[i].Args {
			cost += argumentCost + int64(len(arg))
		}
	}
	return cost
}

// growthOf returns by about how many bytes a write makes Redis grow. It counts only keys that come
// back, so a cache that is always full can still have its values corrected.
func growthOf(w *undo.RemoteWrite) int64 {
	if w.Found.Exists || w.Effects[0].Op == effect.Del {
		return 0
	}
	return costOf(w.Effects...)
}

// stage builds large values in Redis under temporary names. It has a connection of its own, because
// each of its EXECs would end the WATCH of the group.
type stage struct {
	redis *redis
	conn  *conn // nil until it is needed
	seed  maphash.Seed
	// values are those of the group's last attempt, by their digests. The next attempt often wants the
	// same: a queue that workers keep empty changes all the time, but its lost jobs stay the same.
	values map[uint64]*stagedValue
}

// stagedValue is a temporary key.
type stagedValue struct {
	undo.RemoteKey
	ttl     []byte    // that the real key gets, in unix ms; nil for none
	renewed time.Time // when the temporary key last got stagedTTL
}

// moveTo queues the commands that make the value that of a key.
func (v *stagedValue) moveTo(tx *transaction, key []byte) {
	tx.queue("PERSIST", v.Key)
	tx.queue("RENAME", v.Key, key)
	if v.ttl != nil {
		tx.queue("PEXPIREAT", key, v.ttl)
	}
}

// prepare stages the large values of a group, and adds them to the group's watched keys. The result
// has them at the indexes of their writes.
func (s *stage) prepare(writes []undo.RemoteWrite) (staged map[int]*stagedValue, err error) {
	staged = map[int]*stagedValue{}
	unused := maps.Clone(s.values)
	var total int64
	for i := range writes {
		w := &writes[i]
		cost := costOf(w.Effects...)
		tooWide := slices.ContainsFunc(w.Effects, func(e effect.Effect) bool { return len(e.Args) > mostScriptArgs })
		if w.Delta != nil || cost <= smallCost || (cost <= stepCost && total < groupCost && !tooWide) {
			total += cost
			continue
		}

		effects, ttl := wholeValue(w)
		digest := s.digestOf(w.DB, effects)
		if s.values[digest] == nil {
			if err := s.build(digest, w.DB, effects); err != nil {
				return nil, err
			}
		}
		delete(unused, digest)
		staged[i] = s.values[digest]
		staged[i].ttl = ttl
	}
	if err := s.remove(unused); err != nil {
		return nil, err
	}
	return staged, s.watch()
}

// wholeValue returns small effects that build from nothing the value that a write leaves, and the
// TTL of that value.
func wholeValue(w *undo.RemoteWrite) (effects []effect.Effect, ttl []byte) {
	all := w.Effects
	if op := all[0].Op; op != effect.Del && op != effect.Set {
		all = append(undo.EffectsOf(w.Found), all...)
	}
	for _, e := range all {
		switch e.Op {
		case effect.PExpireAt:
			ttl = e.Args[1]
		case effect.Persist:
			ttl = nil
		case effect.Del:
			effects, ttl = nil, nil
		case effect.Set: // SET key value [PXAT ms]
			effects, ttl = nil, nil
			for piece := range slices.Chunk(e.Args[1], stepCost) {
				effects = append(effects, effect.Effect{Op: effect.Append, Args: [][]byte{w.Key, piece}})
			}
			if len(e.Args) == 4 {
				ttl = e.Args[3]
			}
		default:
			effects = append(effects, e)
		}
	}
	return effects, ttl
}

// digestOf returns a hash of a database and of effects, which have the key's name too.
func (s *stage) digestOf(db int, effects []effect.Effect) uint64 {
	digest := uint64(db)
	for i := range effects {
		for _, arg := range effects[i].Args {
			digest = maphash.Comparable(s.seed, [3]uint64{digest, uint64(effects[i].Op), maphash.Bytes(s.seed, arg)})
		}
	}
	return digest
}

var errStagedLost = errors.New("a temporary key with a large value has vanished from Redis, by eviction or a flush")

// connect opens the stage's connection, unless it is open.
func (s *stage) connect() (err error) {
	if s.conn == nil {
		s.conn, err = s.redis.open(s.redis.ctx)
	}
	return err
}

// build applies effects to a new temporary key, in steps.
func (s *stage) build(digest uint64, db int, effects []effect.Effect) error {
	if err := s.connect(); err != nil {
		return err
	}
	name := fmt.Appendf(nil, "%s:%016x", fromredis.MarkerKey, digest)
	s.values[digest] = &stagedValue{DB: db, Key: name}

	for first := true; len(effects) > 0; first = false {
		if err := s.redis.Fits(stepCost); err != nil {
			return err
		}

		// If Redis has evicted the key, this step creates it again with only a part of the value.
		tx := s.redis.begin(s.conn, db)
		exists := tx.next()
		tx.queue("EXISTS", name)
		for cost := int64(0); len(effects) > 0 && cost < stepCost; effects = effects[1:] {
			e := effect.Effect{Op: effects[0].Op, Args: slices.Clone(effects[0].Args)}
			e.Args[e.Op.KeyAt()] = name
			tx.effect(&e)
			cost += costOf(e)
		}
		s.renew(tx, digest)
		results, err := tx.exec()
		if err != nil {
			return err
		}
		if !first && results[exists] != int64(1) {
			return errStagedLost
		}

		if err := s.awaitFollower(); err != nil {
			return err
		}
	}
	return nil
}

// renew queues a new TTL for the value that is being built, and for the others that need one soon.
func (s *stage) renew(tx *transaction, building uint64) {
	for digest, v := range s.values {
		if digest == building || time.Since(v.renewed) > stagedTTL/2 {
			tx.switchTo(v.DB)
			tx.queue("PEXPIRE", v.Key, number(stagedTTL.Milliseconds()))
			v.renewed = time.Now()
		}
	}
}

// awaitFollower waits until the store has the last step. Otherwise a value of some hundred
// megabytes would overflow the output buffer of the store's link.
func (s *stage) awaitFollower() error {
	s.conn.queue("INFO", []byte("memory"))
	s.conn.queue("INFO", []byte("replication"))
	replies, err := s.conn.flush()
	if err != nil {
		return err
	}
	s.redis.noteMemory(client.ParseInfo(replies[0]))
	return s.redis.await(client.ParseInfo(replies[1]))
}

// watch makes sure that the group's transaction runs only while all staged values exist.
func (s *stage) watch() error {
	c := s.redis.conn
	for _, v := range s.values {
		c.use(v.DB)
		c.queue("WATCH", v.Key)
		c.queue("EXISTS", v.Key)
		replies, err := c.flush()
		if err != nil {
			return err
		}
		if replies[len(replies)-1] != int64(1) {
			return errStagedLost
		}
	}
	return nil
}

// committed forgets the values, which have become real keys.
func (s *stage) committed() { clear(s.values) }

// remove deletes some of the temporary keys.
func (s *stage) remove(values map[uint64]*stagedValue) error {
	for digest, v := range values {
		tx := s.redis.begin(s.conn, v.DB)
		tx.queue("UNLINK", v.Key)
		if _, err := tx.exec(); err != nil {
			return err
		}
		delete(s.values, digest)
	}
	return nil
}

// close deletes the remaining temporary keys, and disconnects.
func (s *stage) close() {
	if s.conn != nil {
		_ = s.remove(s.values) // otherwise their TTL removes them
		s.conn.close()
	}
}
