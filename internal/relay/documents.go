package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/log"
)

// One transaction reads at most so many keys, and about so many bytes. Other clients wait for it.
const (
	readKeys  = 512
	readBytes = 1 << 20
)

// document is a key that the reader has to send as it is now.
type document struct {
	db     int
	key    []byte
	id     copyID // of the key's last change, or of its copy
	timeMS int64
	copied *progress // of a copy: the progress after this key

	// stale says that a later change of the key will send it. So a hot key is read once for a reply.
	stale bool

	node  string // the address from the last MOVED, or ""
	moved bool   // the last request has got MOVED

	kind      *kind // nil if the key does not exist, or is a stream
	size      int   // as MEMORY USAGE has it; after the read, that of the value
	value     []byte
	expiresMS int64

	memory    int  // as MEMORY USAGE has it
	oversized bool // the value is known to be too large
}

// documents is the keys to send next, in the order of their last changes.
type documents struct {
	list   []document
	index  map[dbKey]int // in list
	values values
	// after is the end of the reply that had the changes. The keys must not be read from an older
	// state. It is nil for a copy.
	after []log.Cursor
}

type dbKey struct {
	db  int
	key string
}

// want adds the key of a change. The change must stay valid until the documents are sent.
func (d *documents) want(e *feedclient.Event, at id) {
	if d.index == nil {
		d.index = map[dbKey]int{}
	}
	k := dbKey{e.DB, string(e.Key)}
	if i, ok := d.index[k]; ok {
		d.list[i].stale = true
	}
	d.index[k] = len(d.list)
	d.list = append(d.list, document{db: e.DB, key: e.Key, id: copyID{id: at}, timeMS: e.TimeMS})
}

func (d *documents) forget() {
	clear(d.index)
	clear(d.list)
	d.list, d.after = d.list[:0], nil
}

// sendDocuments reads the keys that are wanted, and adds them to the batch.
//
// It first asks for their types and sizes. The type says which command reads a key, and the sizes
// keep each transaction and the relay's memory small.
func (r *reader) sendDocuments(ctx context.Context) error {
	defer r.documents.forget()
	if len(r.documents.list) == 0 {
		return nil
	}

	// A key that has changed several times is read once, for its last change.
	list := slices.DeleteFunc(r.documents.list, func(d document) bool { return d.stale })
	err := r.atOwners(ctx, list, func(c *client.Conn, list []document, _ bool) error { return r.describe(c, list) })
	if err != nil {
		return ofServer("TYPE and MEMORY USAGE", err)
	}
	for i := range list {
		r.oversized.recall(&list[i])
	}

	// Each turn reads as many keys as fit one transaction, and at least one.
	for len(list) > 0 {
		n, size := 0, 0
		for ; n < min(len(list), readKeys) && size < readBytes; n++ {
			size += list[n].size
		}
		if err := r.readDocuments(ctx, list[:n]); err != nil {
			return err
		}
		for i := range n {
			if err := r.sendDocument(ctx, &list[i]); err != nil {
				return err
			}
		}
		list = list[n:]
	}
	return nil
}

// selector sends the SELECT commands that the keys of a pipeline need, and reads their replies. A
// pipeline begins and ends in the connection's own database.
type selector struct {
	conn   *client.Conn
	db     int
	queued int // how many SELECT commands
}

func (s *selector) queue(db int) {
	if db != s.db {
		s.conn.Queue([]byte("SELECT"), strconv.AppendInt(nil, int64(db), 10))
		s.db, s.queued = db, s.queued+1
	}
}

func (s *selector) read(db int) (err error) {
	if db != s.db {
		_, err = s.conn.Line()
		s.db = db
	}
	return err
}

// describe sets the kind and the size of each document.
func (r *reader) describe(c *client.Conn, list []document) error {
	// The questions about all keys go out in one pipeline.
	home := max(r.cfg.DB, 0)
	in := selector{conn: c, db: home}
	for i := range list {
		in.queue(list[i].db)
		c.Queue([]byte("TYPE"), list[i].key)
		c.Queue([]byte("MEMORY"), []byte("USAGE"), list[i].key)
	}
	in.queue(home)
	if err := c.Flush(feedclient.ReplyLimit); err != nil {
		return err
	}

	// A missing key and a stream get no kind. After MOVED the caller asks the other node.
	for i := range list {
		d := &list[i]
		if err := in.read(d.db); err != nil {
			return err
		}
		name, err := c.Line()
		if err != nil && !d.redirected(err) {
			return err
		}
		d.kind = kinds[string(name.Text)]
		size, err := c.Line()
		if err != nil && !d.redirected(err) {
			return err
		}
		d.size = max(int(size.N), 0)
	}
	return in.read(home)
}

// readable reports whether the value of a document is worth reading. A value takes up to a few
// times more memory than JSON, so only one that is far too large is not.
func (r *reader) readable(d *document) bool {
	return d.kind != nil && !d.oversized && d.size-len(d.key) <= 16*r.cfg.MaxValue+64<<10
}

// readDocuments reads values and expiry times in one transaction, and records its position.
func (r *reader) readDocuments(ctx context.Context, list []document) error {
	// Only a position of the reader's own server can be compared with the reader's feed.
	var position string
	r.documents.values.reuse()
	err := r.atOwners(ctx, list, func(c *client.Conn, list []document, own bool) error {
		at, err := r.readValues(c, list)
		if own {
			position = at
		}
		return err
	})
	if err != nil || position == "" {
		return ofServer("reading keys", err)
	}

	// The sink gets values of changes that the feed has yet to deliver. If a failover loses those
	// changes, no event corrects the values. So the state has to say how far the reads went.
	cursors := feed.Cursors([]byte(position))
	if err := r.checkHistory(ctx, cursors); err != nil {
		return err
	}

	// A server that is behind the sink, or behind the changes, has given values that are too old.
	if after := r.documents.after; behind(cursors, r.state.reach()) || after != nil && behind(cursors, after) {
		return ofServer("reading keys", errBehind)
	}
	r.state.Read = position
	return nil
}

// readValues reads the values and expiry times of the documents, and returns a position after all
// changes that they contain.
func (r *reader) readValues(c *client.Conn, list []document) (position string, err error) {
	if r.slotted {
		return r.readEach(c, list, true)
	}

	// One transaction makes the values, their expiry times and the position be of one moment.
	c.Queue([]byte("MULTI"))
	commands := 1 + r.queueReads(c, list, false)
	c.Queue([]byte("EXEC"))
	if err = c.Flush(feedclient.ReplyLimit); err != nil {
		return "", err
	}
	refusal, err := openTransaction(c, commands)

	// A server at maxmemory refuses transactions, but answers reads. A value and its expiry time may
	// then be of two moments. The change between the two sends the key again.
	if isReply(refusal, "OOM") {
		r.queueReads(c, list, false)
		refusal, err = nil, c.Flush(feedclient.ReplyLimit)
	}
	if err = cmp.Or(refusal, err); err != nil {
		return "", err
	}
	return r.takeReads(c, list, func(*document) (bool, error) { return true, nil })
}

// isReply reports whether err is an error reply that begins with code.
func isReply(err error, code string) bool {
	reply, ok := errors.AsType[client.Error](err)
	return ok && strings.HasPrefix(string(reply), code)
}

// queueReads queues the commands that read the documents. With each, every document has a
// transaction of its own. It returns how many commands it has queued, without MULTI and EXEC.
func (r *reader) queueReads(c *client.Conn, list []document, each bool) (commands int) {
	home := max(r.cfg.DB, 0)
	in := selector{conn: c, db: home}
	for i := range list {
		if d := &list[i]; r.readable(d) {
			in.queue(d.db)
			if each {
				c.Queue([]byte("MULTI"))
			}
			d.kind.queueRead(c, d.key)
			c.Queue([]byte("PEXPIRETIME"), d.key)
			if each {
				c.Queue([]byte("EXEC"))
			}
			commands += 2
		}
	}
	in.queue(home)

	// The last command returns the feed's position, which is after all changes that the values
	// contain.
	follow := [][]byte{[]byte("FEED.FOLLOW"), []byte(feed.Now)}
	for _, p := range r.filter.Prefixes { // a user who may read only these keys has to name them
		follow = append(follow, []byte("PREFIX"), p)
	}
	c.Queue(follow...)
	return commands + in.queued + 1
}

// takeReads reads the replies to the commands of queueReads. open reads what comes before the value
// of a document, and reports whether the value follows.
func (r *reader) takeReads(
	c *client.Conn, list []document, open func(*document) (bool, error),
) (position string, err error) {
	// The replies are in the order of queueReads, which has left out the same documents.
	home := max(r.cfg.DB, 0)
	in := selector{conn: c, db: home}
	for i := range list {
		d := &list[i]
		if !r.readable(d) {
			continue
		}
		if err = in.read(d.db); err != nil {
			return "", err
		}
		follows, err := open(d)
		if err != nil {
			return "", err
		}
		if !follows {
			continue
		}

		// A key that has got another type since has a later change in the feed.
		d.value, d.size, err = r.documents.values.read(c, d.kind, r.cfg.MaxValue)
		d.stale = isReply(err, "WRONGTYPE")
		if err != nil && !d.stale && !d.redirected(err) {
			return "", err
		}

		// PEXPIRETIME is negative for a key without an expiry time.
		expiry, err := c.Line()
		if err != nil && !d.redirected(err) {
			return "", err
		}
		d.expiresMS = max(expiry.N, 0)
		if expiry.N == -2 { // the key does not exist any more
			d.kind = nil
		}
	}

	// The last reply is that of FEED.FOLLOW.
	var follow feedclient.Reply
	if err = in.read(home); err == nil {
		err = follow.Read(c)
	}
	return follow.Position, err
}

// sendDocument adds the event of a document that was read.
func (r *reader) sendDocument(ctx context.Context, d *document) error {
	if err := r.makeRoom(ctx); err != nil {
		return err
	}

	r.batch.read = true
	switch {
	case d.stale: // a later change will send the key
	case d.kind == nil && d.copied != nil: // a copy has nothing to say about a key that is gone
	case d.kind == nil:
		r.batch.addDelete(d)
	case d.value != nil:
		r.batch.addPut(d, r.state.Epoch)
	default:
		// The key exists, but its value is too large. A relay that stops here first commits the events
		// before it.
		e := sink.Event{ID: d.id.append(nil), Op: sink.OpPut, DB: d.db, Key: d.key, TimeMS: d.timeMS}
		cause := tooLargeError(r.cfg.MaxValue)
		if !r.cfg.SkipRejected {
			if err := r.flush(ctx); err != nil {
				return err
			}
			return failureAt(&e, d.size, cause)
		}
		r.batch.addRejected(&e, cause.Error())
		r.oversized.remember(d, r.cfg.MaxValue)
	}

	// A copied key moves the copy on, and a changed key moves the mark of its shard.
	if d.copied != nil {
		r.step(id{}, d.copied)
	} else {
		r.step(d.id.next(), r.state.Copy)
	}
	return nil
}

// tooLargeError is the error for a value above this limit.
type tooLargeError int

func (e tooLargeError) Error() string {
	return fmt.Sprintf("the value is larger than --max-value (%d bytes)", int(e))
}

func (tooLargeError) Unwrap() error { return sink.ErrRejected }
