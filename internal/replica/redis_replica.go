package replica

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/pace"
	"github.com/kevydb/kevy/internal/replica/toredis"
	"github.com/kevydb/kevy/log"
)

// streamBytes is how many bytes of commands are gathered before they are sent. A single larger
// group is sent as a whole.
const streamBytes = 256 << 10

// RedisReplica serves a Redis replica. It sends a copy of the state as an RDB file, and then the
// frames after the copy. Frames are plain Redis commands.
//
// All shards go into one stream. The frames of each shard keep their order. A group is sent as a
// transaction. A group over several shards is sent when all its parts have arrived. Otherwise there
// is no order between frames of different shards.
//
// The stream is remembered, so that a replica that connects again can continue it
// (redis_stream.go).
type RedisReplica struct {
	o      RedisReplicaOptions
	link   *Link
	stream *stream            // set before the first byte is sent
	cancel context.CancelFunc // ends Serve; may be called by any goroutine
	done   chan struct{}      // closed when Serve has returned

	stalled func() time.Duration // see Serve

	shards []outbound
	first  int // shard to begin with next time
	buf    []byte
	offset int64   // position in the stream after what was sent
	order  order   // how buf was made
	queue  []piece // what will be one transaction; empty after each group
	// selected is the database that the replica has selected after buf. Until the first command of
	// the stream, selected is anyDatabase.
	selected int

	broken bool          // the stream cannot be continued from the logs
	dated  bool          // the copy has fields with deadlines
	copied bool          // the copy was sent
	said   bool          // the operator was warned that the replica gets fields without deadlines
	loaded chan struct{} // closed by the first acknowledgement

	asked []log.Cursor  // an acknowledgement of everything before these cursors is wanted; guarded by Primary.mu
	kick  chan struct{} // has an element when asked has changed
}

// RedisReplicaOptions describe the replica and what it wants.
type RedisReplicaOptions struct {
	Host, Port string // where others reach the replica
	ID         string // id of a new stream: 40 random hex digits
	Replid     string // id of the stream that the replica had; "?" or any other word if none
	Offset     int64  // position in that stream after what the replica has
	PSync2     bool   // the replica accepts another id when a stream continues
	Fields     Fields // what the replica knows of deadlines for hash fields

	EOF                 bool // the replica accepts a copy without a length
	Sync                bool // the replica sent SYNC: it cannot continue a stream, and acknowledges at most the copy
	CopyOnly            bool // the replica wants nothing after the copy
	NoKeys, NoFunctions bool // the copy must not contain these

	Timeout time.Duration // the replica counts as disconnected after this silence
	Ping    time.Duration // after this time without commands, the replica gets a PING
	Backlog int64         // how many bytes of memory the record of the stream may take
	// Send passes bytes to the replica, and returns when more may be sent. The bytes must not be
	// changed afterwards.
	Send func(b []byte) error
	// Disconnect closes the connection, so that Send fails. It must not block. It may be nil if no
	// pacer runs.
	Disconnect func()
	// Warn warns the operator about the replica. It may be nil.
	Warn func(text string)
}

// outbound is what comes from the log of one shard.
type outbound struct {
	r       *log.Reader
	at      log.Cursor // after the groups that were sent
	payload []byte     // commands of the next group
	batches []batch    // what they are
	taken   int        // number of batches that were taken for the stream; from is where the next one begins
	from    int
	txn     uint64
	mask    log.ShardSet
	whole   bool // the group is complete
}

// NewRedisReplica begins to serve a Redis replica.
func (p *Primary) NewRedisReplica(o RedisReplicaOptions) *RedisReplica {
	l := &Link{primary: p, id: o.ID, addr: net.JoinHostPort(o.Host, o.Port), isRedis: true}
	p.decideFields(&o, l.addr)
	p.mu.Lock()
	p.links[l.id] = l
	p.mu.Unlock()
	return &RedisReplica{
		o: o, link: l, done: make(chan struct{}), shards: make([]outbound, p.eng.Shards()), loaded: make(chan struct{}),
		kick: make(chan struct{}, 1),
	}
}

// Link returns the replica's link. The connection closes the link when it ends.
func (r *RedisReplica) Link() *Link { return r.link }

// Serve serves the replica until ctx ends or something fails. It returns nil if the replica wanted
// only the copy. stalled returns for how long the connection has taken nothing. The pacer calls it
// during the copy, so it may be nil if no pacer runs.
func (r *RedisReplica) Serve(ctx context.Context, stalled func() time.Duration) error {
	defer close(r.done)
	r.stalled = stalled
	ctx, r.cancel = context.WithCancel(ctx)
	defer r.cancel()
	defer r.close()
	if err := r.begin(ctx); err != nil || r.o.CopyOnly {
		return err
	}

	// The replica drops a link that is silent for its repl-timeout. Only sending resets the timer: not
	// every frame results in a command for the replica.
	idle := time.NewTimer(r.o.Ping)
	defer idle.Stop()
	for ctx.Err() == nil {
		if err := r.gather(); err != nil {
			r.broken = true
			return err
		}
		if err := r.askAck(); err != nil {
			return err
		}

		// With nothing to send, wait. A dead replica is noticed here: while commands flow, Send
		// notices it.
		if len(r.buf) == 0 {
			switch waited := r.wait(ctx, idle.C); {
			case r.link.primary.eng.Err() != nil: // no more changes will come
				return r.link.primary.eng.Err()
			case r.silent() > r.o.Timeout:
				return fmt.Errorf("no acknowledgement for %s", r.o.Timeout)
			case waited:
				continue
			}
			r.addWord(sayPing)
		}

		if err := r.flush(); err != nil {
			return err
		}
		idle.Reset(r.o.Ping)
	}
	return ctx.Err()
}

// begin continues the replica's stream, or else sends a copy that begins a new stream.
func (r *RedisReplica) begin(ctx context.Context) error {
	if ok, err := r.resume(ctx); ok || err != nil {
		return err
	}

	if err := r.pause(ctx); err != nil {
		return err
	}

	// A replica that named a stream wanted a partial resync. INFO counts these refusals.
	p := r.link.primary
	if r.o.Replid != "?" {
		p.refused.Add(1)
	}
	p.fullCopies.Add(1)
	p.startStream(r)
	if err := r.copy(); err != nil || r.o.CopyOnly {
		return err
	}

	// The replica looks for the end mark at the end of what it has read. So nothing may follow the
	// mark until the replica has loaded the copy.
	if r.o.EOF {
		select {
		case <-r.loaded:
		case <-ctx.Done():
		}
	}

	p.mu.Lock()
	r.link.online = true
	p.mu.Unlock()
	return nil
}

// close ends serving the replica.
func (r *RedisReplica) close() {
	r.noteRefused()
	r.closeReaders()
	r.link.primary.leaveStream(r)
}

func (r *RedisReplica) closeReaders() {
	for i := range r.shards {
		if reader := r.shards[i].r; reader != nil {
			reader.Close()
			r.shards[i].r = nil
		}
	}
}

// copy sends a copy of the state. The readers then stand after the copy.
func (r *RedisReplica) copy() error {
	views, err := r.link.primary.eng.FreezeAll()
	if err != nil {
		return err
	}
	if err := r.copyViews(views); err != nil {
		return errors.Join(err, views.Close())
	}
	return views.Close()
}

// copyViews sends what the views show. It first waits until their changes are visible: only then
// can the logs be read from there.
func (r *RedisReplica) copyViews(views *engine.Views) error {
	if err := views.Await(); err != nil {
		return err
	}
	if err := r.place(r.stream.dir, views.Cursors()); err != nil {
		return err
	}
	return r.sendCopy(views)
}

// place opens a reader at each cursor.
func (r *RedisReplica) place(dir *log.Dir, at []log.Cursor) error {
	for i, c := range at {
		reader, err := dir.Log(i).NewReader(c, log.ReaderOptions{Follow: true})
		if err != nil {
			return err
		}
		r.shards[i].at, r.shards[i].r = c, reader
	}
	return nil
}

// sendCopy sends the state as an RDB file. The file is either enclosed by marks or preceded by its
// length.
func (r *RedisReplica) sendCopy(views *engine.Views) error {
	r.dated = toredis.HasFieldTTLs(views)
	if r.dated && r.o.Fields == FieldsNone {
		r.sayUndated()
	}

	// The stream after the copy begins with a SELECT, so any repl-stream-db is right. Redis needs the
	// field in order to ask for a partial resync after its restart.
	file := toredis.Options{
		Form: r.o.Fields.form(), NoKeys: r.o.NoKeys, NoFunctions: r.o.NoFunctions, TimeMS: r.link.primary.eng.Now(),
		Aux: []string{"repl-stream-db", "0", "repl-id", r.o.ID, "repl-offset", "0"},
	}
	write := func(w io.Writer) error { return toredis.WriteRDB(w, views, file) }

	// The views stay open for as long as the replica takes, so writes may have to wait for it.
	file.Pace = r.link.primary.eng.Pacer().Begin(pace.Job{
		What: "copy for " + r.link.addr, Keys: views.Keys(), Client: r.link.addr, Disconnect: r.o.Disconnect,
	})
	defer file.Pace.End()
	send := func(b []byte) error { return file.Pace.Send(func() error { return r.o.Send(b) }, r.stalled) }

	if !r.o.Sync {
		if err := send(fmt.Appendf(nil, "+FULLRESYNC %s 0\r\n", r.o.ID)); err != nil {
			return err
		}
	}

	// RedisShake ends the copy wherever it finds the mark. So the mark is not the stream's ID, which
	// the file has in its header.
	mark := (rand.Text() + rand.Text())[:40]
	head := fmt.Appendf(nil, "$EOF:%s\r\n", mark)
	if !r.o.EOF {
		// The length comes first, and the file may not fit into memory. So it is made twice.
		file.Pace.Repeat(views.Keys())
		n := counter{send: send, alive: time.Now()}
		if err := write(&n); err != nil {
			return err
		}
		mark, head = "", fmt.Appendf(nil, "$%d\r\n", n.bytes)
	}

	if err := send(head); err != nil {
		return err
	}
	if err := write(redisSender(send)); err != nil {
		return err
	}

	// The stream begins here. Its first mark must exist before the end mark lets the replica
	// acknowledge.
	r.selected = anyDatabase
	r.link.primary.note(r, streamMark{at: views.Cursors(), selected: r.selected})
	r.copied = true
	return send([]byte(mark))
}

// counter is a writer that only counts bytes. Meanwhile it sends empty lines, as Redis does while
// it prepares a copy, so that the replica keeps waiting.
type counter struct {
	bytes int64
	send  func([]byte) error
	alive time.Time // when the replica last got something
}

// Write implements io.Writer.
func (n *counter) Write(b []byte) (int, error) {
	n.bytes += int64(len(b))
	if time.Since(n.alive) < keepAlive {
		return len(b), nil
	}
	n.alive = time.Now()
	return len(b), n.send([]byte("\n"))
}

// redisSender is a writer that sends copies of what is written.
type redisSender func(b []byte) error

// Write implements io.Writer. It sends a long value in pieces, so that each call of s is short
// while the replica reads.
func (s redisSender) Write(b []byte) (int, error) {
	for piece := range slices.Chunk(b, streamBytes) {
		if err := s(slices.Clone(piece)); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

// flush sends the gathered commands, and records the positions in the logs after them.
func (r *RedisReplica) flush() error {
	if err := r.awaitCommit(); err != nil {
		return err
	}
	r.offset += int64(len(r.buf))
	m := streamMark{
		offset: r.offset, order: r.order.done(), at: make([]log.Cursor, len(r.shards)), selected: r.selected,
	}
	for i := range m.at {
		m.at[i] = r.shards[i].at
	}
	r.link.primary.note(r, m)
	b := r.buf
	r.buf = nil
	return r.o.Send(b)
}

// awaitCommit returns when the gathered frames are committed in a replica group. After a rewind or
// a full copy, a commit says nothing about frames that were read before.
func (r *RedisReplica) awaitCommit() error {
	eng := r.link.primary.eng
	if err := eng.AwaitCommit(); err != nil {
		return err
	}
	if eng.InGroup() && eng.Dir() != r.stream.dir {
		return errReplaced
	}
	return nil
}

// Ack processes an acknowledgement of everything before an offset of the stream. It may be called
// by any goroutine.
func (r *RedisReplica) Ack(offset int64) {
	p := r.link.primary
	p.mu.Lock()

	// WAIT compares cursors. The last mark at or before the offset has those that the replica has for
	// sure. Redis replicas don't say what is durable.
	if n := r.mark(offset); n >= 0 && !r.o.Sync {
		acks := make([]Ack, len(r.shards))
		for i, c := range r.stream.marks[n].at {
			acks[i] = Ack{Generation: c.Generation, Applied: c.Offset, Point: c}
		}
		r.link.acks = acks
	}

	// The first acknowledgement says that the replica has loaded its copy.
	if r.link.acked.IsZero() {
		close(r.loaded)
		p.refusedBy(r.link.addr).copies = 0
	}
	r.link.acked = time.Now()
	p.wakeLocked()
	p.mu.Unlock()
	if p.onAck != nil {
		p.onAck()
	}
}

// askAck asks the replica for an acknowledgement, if one is wanted and the frames that it must
// confirm have been gathered. The replica will acknowledge everything that was sent before the
// question.
func (r *RedisReplica) askAck() error {
	p, dir := r.link.primary, r.stream.dir
	p.mu.Lock()
	asked := r.asked != nil
	for i, c := range r.asked {
		asked = asked && dir.Log(i).Before(c, r.shards[i].at)
	}
	if asked {
		r.asked = nil
	}
	p.mu.Unlock()

	if !asked {
		return nil
	}

	// The replica answers with its offset before the question. Only a mark at that offset can turn the
	// answer into cursors.
	if len(r.buf) > 0 {
		if err := r.flush(); err != nil {
			return err
		}
	}
	r.addWord(sayGetAck)
	return nil
}

// mark returns the index of the mark that an acknowledgement confirms, or -1 if there is none.
// REQUIRES: Primary.mu.
func (r *RedisReplica) mark(offset int64) int {
	if r.stream == nil || len(r.stream.marks) == 0 || offset > r.stream.end() {
		return -1
	}
	return r.stream.before(offset)
}

// silent returns how long ago the last acknowledgement arrived. It returns 0 if there was none yet
// or none is expected.
func (r *RedisReplica) silent() time.Duration {
	r.link.primary.mu.Lock()
	defer r.link.primary.mu.Unlock()
	if r.link.acked.IsZero() || r.o.Sync {
		return 0
	}
	return time.Since(r.link.acked)
}

// wait waits until a shard may have more frames or an acknowledgement is wanted. It returns false
// if idle fires first.
func (r *RedisReplica) wait(ctx context.Context, idle <-chan time.Time) bool {
	ready := make(chan struct{}, 1)
	for i := range r.shards {
		defer r.shards[i].r.OnAdvance(func() {
			signal(ready)
		})()
	}

	select {
	case <-ready:
		return true
	case <-r.kick:
		return true
	case <-ctx.Done():
		return true
	case <-idle:
		return false
	}
}

// gather takes groups from the logs until there are no more, or enough for one send.
func (r *RedisReplica) gather() error {
	for more := true; more; {
		r.first = (r.first + 1) % len(r.shards) // begin with another shard each time, so that none is neglected
		for k := range r.shards {
			i := (r.first + k) % len(r.shards)
			if err := r.takeSingle(i); err != nil {
				return err
			}
			if len(r.buf) >= streamBytes {
				return nil
			}
		}

		// Every shard now stands before a group over several shards, or at its end.
		var err error
		if more, err = r.takeTransaction(); err != nil {
			return err
		}
	}
	return nil
}

// takeSingle takes the next groups of a shard, up to the first group that also has parts on other
// shards.
func (r *RedisReplica) takeSingle(i int) error {
	o := &r.shards[i]
	for len(r.buf) < streamBytes {
		if err := r.load(o); err != nil {
			return err
		}
		if !o.whole || o.txn != 0 {
			return nil
		}
		r.take(log.OneShard(i))
	}
	return nil
}

// takeTransaction takes the next group over several shards, if all its parts have arrived.
func (r *RedisReplica) takeTransaction() (bool, error) {
	// Groups over several shards are numbered in the order of the logs. So the lowest number is the
	// next group on all its shards.
	var next *outbound
	for i := range r.shards {
		if o := &r.shards[i]; o.whole && (next == nil || o.txn < next.txn) {
			next = o
		}
	}

	if next == nil {
		return false, nil
	}

	// Wait for parts that are not visible yet. Another group in the place of a part means a damaged
	// log.
	for i := range next.mask.Each() {
		if i >= len(r.shards) || r.shards[i].whole && r.shards[i].txn != next.txn {
			return false, fmt.Errorf("replica: group %d has no part on shard %d", next.txn, i)
		}
		if !r.shards[i].whole {
			return false, nil
		}
	}
	r.take(next.mask)
	return true, nil
}

// take adds the next group of each shard in mask to the stream, as one group, and records this in
// the order.
func (r *RedisReplica) take(mask log.ShardSet) {
	r.order.add(mask)
	r.emit(mask)
}
