package writeback

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"iter"
	"net"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/replica"
)

const (
	// replyLimit is how long Redis may take to answer, and the store to make progress in its stream.
	replyLimit = 30 * time.Second
	// mostIdle is how long the connection may rest before a new one replaces it.
	mostIdle = time.Second
	// watchStep is the most keys that Redis is asked to watch before it serves other clients again.
	watchStep = 256
)

// Options say where an undo is written.
type Options struct {
	undo.WriteTo
	Engine   *engine.Engine
	Link     *replica.Replica // to the store's primary; nil if there is none
	Follower *fromredis.Replica
	Dial     func(ctx context.Context, addr string) (net.Conn, error)
	// ByUser and ByClient are the author of the undo's frames.
	ByUser, ByClient string
}

// redis is the primary during one undo. It implements undo.Remote.
type redis struct {
	Options
	ctx      context.Context
	endpoint client.Endpoint
	conn     *conn
	stage    stage
	lanes    []*conn // for the groups of a wave
	oneLane  bool    // Redis takes no further connections

	marker  []byte // the key that gets the marks
	mark    []byte // the value of fromredis.UndoMark
	is62    bool   // Redis 6.2, the oldest version that takes kevy's effects
	copies  uint64 // the link's full copies at the start
	aheadMS int64  // of Redis's clock
	evicted int64  // Redis's evicted_keys at the start
	wrote   bool
	full    bool // Redis has refused a transaction for its maxmemory

	// As of the last Watch:
	nowMS                 int64
	usedMemory, maxMemory int64
	streams               []watchedStream
}

// Connect logs in to the store's primary, and waits until the store has all its writes. It fails
// unless that primary is the Redis with the given run ID, and can take an undo.
func Connect(ctx context.Context, o Options) (undo.Remote, error) {
	if o.Link == nil {
		return nil, errors.New("this kevy follows no Redis: undo without WRITETO (--write-to)")
	}
	link := o.Link.Status()
	addr := net.JoinHostPort(link.Host, link.Port)
	switch {
	case !link.Up:
		return nil, fmt.Errorf("TRYAGAIN the link to %s is down: %s", addr, cmp.Or(link.Err, "the full resync has not ended"))
	case !link.FromRedis:
		return nil, fmt.Errorf("this kevy follows the kevy %s, not a Redis: send the undo there", addr)
	case !o.Engine.RecordsCommands():
		return nil, errors.New("the log's format can't record what an undo has done: see data-format")
	}

	r := &redis{Options: o, ctx: ctx, copies: link.FullCopies}
	r.endpoint = client.Endpoint{Addr: addr, User: o.User, Password: o.Password, Dial: o.Dial}
	r.stage = stage{redis: r, seed: maphash.MakeSeed(), values: map[uint64]*stagedValue{}}
	r.marker = []byte(fromredis.MarkerKey + ":" + rand.Text())
	var err error
	r.mark, err = json.Marshal(fromredis.UndoMark{Store: o.Engine.Dir().HashSeed(), User: o.ByUser, Client: o.ByClient})
	if err != nil {
		return nil, err
	}
	if r.conn, err = r.open(ctx); err != nil {
		return nil, err
	}
	if err = r.identify(); err == nil {
		r.aheadMS, err = fromredis.ClockAhead(r.conn.client, o.Engine.Now)
	}
	if err == nil {
		err = r.Watch(nil)
	}
	if err != nil {
		r.conn.close()
		return nil, err
	}
	return r, nil
}

// identify refuses a server that is not the one that the caller means, or that can't take an undo.
func (r *redis) identify() error {
	// A user without the permission for MULTI would run the commands of a group one by one.
	r.conn.queue("INFO")
	r.conn.queue("MULTI")
	r.conn.queue("EXEC")
	replies, err := r.conn.flush()
	if err != nil {
		return err
	}
	info := client.ParseInfo(replies[0])
	var major, minor int
	_, _ = fmt.Sscanf(info["redis_version"], "%d.%d", &major, &minor) // an unknown version counts as too old
	r.is62 = major == 6 && minor >= 2
	r.evicted, _ = info.Int("evicted_keys")

	switch addr := r.endpoint.Addr; {
	case info["run_id"] != r.RunID:
		return fmt.Errorf("this kevy does not follow that server, but the Redis at %s", addr)
	case info.InCluster():
		return fmt.Errorf("the Redis at %s is a node of a cluster, which can't run the transactions of an undo", addr)
	case info["role"] != "master":
		return fmt.Errorf("the Redis at %s is a replica. Send REPLICAOF %s %s to kevy, and write to that primary",
			addr, info["master_host"], info["master_port"])
	case major < 7 && !r.is62:
		return fmt.Errorf("the Redis at %s has version %s, and an undo needs 6.2 or later", addr, info["redis_version"])
	}
	return nil
}

// Now implements undo.Remote.
func (r *redis) Now() int64 { return r.nowMS }

// ClockAhead implements undo.Remote.
func (r *redis) ClockAhead() int64 {
	// Redis 6.2 passes on "EXPIRE k 10" as it is, so that TTL is on the store's clock. Only the later
	// of the two clocks recognizes all expiries.
	if r.is62 {
		return max(r.aheadMS, 0)
	}
	return r.aheadMS
}

// Fits implements undo.Remote. Beyond maxmemory Redis would evict other keys, or refuse writes.
func (r *redis) Fits(grow int64) error {
	need := grow + grow/2 // Redis needs more for a key than kevy does
	if r.maxMemory == 0 || need <= 0 || r.usedMemory+need <= r.maxMemory {
		return nil
	}
	return fmt.Errorf("OOM the undo needs about %d bytes in Redis, which uses %d of its maxmemory of %d. "+
		"Raise maxmemory there, or undo fewer keys with PREFIX or DB", need, r.usedMemory, r.maxMemory)
}

// Check implements undo.Remote.
func (r *redis) Check(keys iter.Seq[[]byte], sinceMS int64) error {
	undoMS, err := r.Follower.UndoBeforeCopy()
	if err != nil {
		return err
	}
	if sinceMS <= undoMS && !r.AfterCopy {
		return fmt.Errorf("kevy has copied Redis again since the undo of %s, so it can't tell how much of that undo "+
			"Redis has: nothing was changed. AFTERCOPY (--after-copy) undoes the rest, and treats the keys that the "+
			"copy has changed as conflicts", history.FormatMS(undoMS))
	}
	return r.Follower.LeftOutKeys.Check(keys)
}

// Watch implements undo.Remote.
func (r *redis) Watch(keys []undo.RemoteKey) error {
	// A proxy, or Redis's timeout, may have dropped the connection during a long plan. await notices
	// if the new one leads to another server.
	if time.Since(r.conn.sent) > mostIdle {
		if fresh := r.openAnother(); fresh != nil {
			r.conn.close()
			r.conn = fresh
		}
	}

	c := r.conn
	c.queue("UNWATCH")
	r.streams = nil
	for len(keys) > watchStep {
		r.queueWatch(c, keys[:watchStep])
		if _, err := c.flush(); err != nil {
			return err
		}
		keys = keys[watchStep:]
	}
	r.queueWatch(c, keys)
	c.queueState()
	replies, err := c.flush()
	if err != nil {
		return err
	}
	return r.takeState(replies)
}

// queueState asks for Redis's time, memory and offset. Redis 6.2 takes only one section in an INFO.
func (c *conn) queueState() {
	c.queue("TIME")
	c.queue("INFO", []byte("memory"))
	c.queue("INFO", []byte("replication"))
}

// takeState reads replies that end with those of queueState, and waits for that offset.
func (r *redis) takeState(replies []any) error {
	replies = replies[len(replies)-3:]

	// For Redis a key still exists in the millisecond of its TTL. For the undo's rules it does not.
	ms, err := fromredis.ParseTime(replies[0])
	if err != nil {
		return err
	}
	r.nowMS = ms - 1
	r.noteMemory(client.ParseInfo(replies[1]))
	return r.await(client.ParseInfo(replies[2]))
}

// queueWatch queues one WATCH for each run of keys in the same database.
func (r *redis) queueWatch(c *conn, keys []undo.RemoteKey) {
	var names [][]byte
	for i, k := range keys {
		names = append(names, k.Key)
		if i+1 < len(keys) && keys[i+1].DB == k.DB {
			continue
		}
		c.use(k.DB)
		c.queue("WATCH", names...)

		// Redis 6.2 passes on EXPIRE with its relative time, so the store's TTLs end a little later.
		// A read makes Redis delete the expired keys now, and the store learns of that.
		if r.is62 {
			c.queue("EXISTS", names...)
		}
		names = names[:0]
	}
}

// noteMemory reads the section memory of INFO.
func (r *redis) noteMemory(info client.Info) {
	used, _ := info.Int("used_memory")
	buffers, _ := info.Int("mem_not_counted_for_evict")
	r.usedMemory = used - buffers
	r.maxMemory, _ = info.Int("maxmemory")
}

// await waits until the store has Redis's stream up to the offset in a reply to INFO replication.
// A link that breaks may continue meanwhile.
func (r *redis) await(info client.Info) error {
	offset, known := info.Int("master_repl_offset")
	if !known {
		return errors.New("the INFO of Redis has no master_repl_offset")
	}
	reached, reachedAt := int64(0), time.Now()
	for {
		link := r.Link.Status()
		switch {
		case r.Link.Stopped() || link.Syncing || link.FullCopies != r.copies:
			return errors.New("kevy has lost its place in the replication stream of Redis")
		case link.PrimaryID == info["master_replid"] && link.PrimaryOffset >= offset:
			return nil
		case link.PrimaryOffset != reached && link.PrimaryID == info["master_replid"]:
			reached, reachedAt = link.PrimaryOffset, time.Now()
		case time.Since(reachedAt) > replyLimit:
			return fmt.Errorf("TRYAGAIN kevy has got nothing from Redis for %s: %s", replyLimit,
				cmp.Or(link.Err, "see INFO replication"))
		}
		select {
		case <-r.Follower.Advanced():
		case <-time.After(100 * time.Millisecond):
		case <-r.ctx.Done():
			return context.Cause(r.ctx)
		}
	}
}

// Commit implements undo.Remote.
func (r *redis) Commit(writes []undo.RemoteWrite) error {
	if err := r.beginWriting(); err != nil {
		return err
	}
	staged, err := r.stage.prepare(writes)
	if err != nil {
		return err
	}

	// The estimate before the undo may be too low, and the application writes too.
	var grow int64
	for i := range writes {
		if staged[i] == nil {
			grow += growthOf(&writes[i])
		}
	}
	if err := r.Fits(grow); err != nil {
		return err
	}

	tx, err := r.transactionOf(r.conn, writes, staged)
	if err != nil {
		return err
	}
	if len(r.streams) > 0 || len(tx.guards) > 0 || r.full {
		err = tx.execScript(r.streams)
	} else if _, err = tx.exec(); isOOM(err) {
		r.full = true // perhaps only the marks were refused: the next attempt uses the script
		return undo.ErrChanged
	}
	if err != nil && r.full {
		return fmt.Errorf("the Redis server is full, so raise its maxmemory: %w", err)
	}
	if err != nil {
		return err
	}
	r.stage.committed()
	return nil
}

// beginWriting records the undo before its first write.
func (r *redis) beginWriting() (err error) {
	if !r.wrote {
		err = r.Follower.BeginUndo()
		r.wrote = err == nil
	}
	return err
}

// transactionOf returns the transaction of a group. staged is a result of stage.prepare.
func (r *redis) transactionOf(c *conn, writes []undo.RemoteWrite, staged map[int]*stagedValue) (*transaction, error) {
	tx := r.begin(c, writes[0].DB)
	for i := range writes {
		if err := tx.write(&writes[i], staged[i]); err != nil {
			return nil, err
		}
	}
	return tx, nil
}

// isOOM reports whether Redis has refused a command for its maxmemory.
func isOOM(err error) bool {
	refusal, _ := errors.AsType[client.Error](err)
	return strings.Contains(string(refusal), "OOM ") // EXECABORT quotes it
}

// Evicted implements undo.Remote.
func (r *redis) Evicted() int64 {
	r.conn.queue("INFO", []byte("stats"))
	replies, err := r.conn.flush()
	if err != nil {
		return 0
	}
	now, _ := client.ParseInfo(replies[0]).Int("evicted_keys")
	return max(now-r.evicted, 0) // CONFIG RESETSTAT sets the count back
}

// Close implements undo.Remote.
func (r *redis) Close() {
	_ = r.giveUpLanes()
	r.stage.close()
	r.conn.close()
}
