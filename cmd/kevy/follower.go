package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/log"
)

const (
	blockMS    = 5000 // longest wait of one FEED.READ, so that a dead connection is noticed
	replyLimit = 30 * time.Second
	minBackoff = 100 * time.Millisecond
	maxBackoff = 5 * time.Second
)

var errResync = errors.New("the feed cannot be resumed")

// follower prints the changes of one shard.
type follower struct {
	o      *feedOptions
	p      *printer
	shard  int
	cursor log.Cursor
	sum    int64 // checksum of the frame before cursor; 0 if not known
	known  bool  // cursor is set

	conn    *client.Conn
	backoff time.Duration
	lost    bool // the user was informed of a lost connection
	older   bool // the server does not know the option SUM
	single  bool // the server does not know the option ALLDBS: it has one database
}

// run prints changes until ctx ends, and then returns nil. It returns an error if it cannot
// continue.
func (f *follower) run(ctx context.Context) error {
	defer f.drop()
	for ctx.Err() == nil {
		err := f.step(ctx)
		if err == nil {
			f.backoff = 0
			continue
		}
		if ctx.Err() != nil {
			return nil
		}

		if text, ok := resyncText(err); ok {
			if err := f.resync(text); err != nil {
				return err
			}
			continue
		}

		if !f.retry(ctx, err) {
			return err
		}
	}
	return nil
}

// step reads one batch and prints it.
func (f *follower) step(ctx context.Context) error {
	shard := strconv.Itoa(f.shard)
	if !f.known {
		v, err := f.ask(ctx, "FEED.TAIL", shard)
		if err != nil {
			return err
		}
		if f.cursor, err = cursorOf(v); err != nil {
			return err
		}
		f.known = true
	}

	args := []string{
		"FEED.READ", shard, strconv.FormatUint(f.cursor.Generation, 10), strconv.FormatUint(f.cursor.Offset, 10),
		"BLOCK", strconv.Itoa(blockMS), "WITHMETA",
	}
	parts := 3
	if !f.older {
		args = append(args, "SUM", strconv.FormatInt(f.sum, 10))
		parts = 4
	}
	if !f.single {
		args = append(args, "ALLDBS")
	}
	for _, prefix := range f.o.prefixes {
		args = append(args, "PREFIX", prefix)
	}

	v, err := f.ask(ctx, args...)
	if answer, ok := errors.AsType[client.Error](err); ok && !f.older && string(answer) == "ERR syntax error" {
		f.single, f.older = true, f.single // the next step asks without ALLDBS, and the one after it without SUM
		return nil
	}
	if err != nil {
		return err
	}
	reply, ok := v.([]any)
	if !ok || len(reply) != parts {
		return fmt.Errorf("FEED.READ: unexpected reply")
	}

	next, err := cursorOf(reply[:2])
	if err != nil {
		return err
	}
	frames, _ := reply[2].([]any)
	for _, fr := range frames {
		if err := f.print(fr); err != nil {
			return err
		}
	}

	f.cursor, f.sum = next, 0
	if parts == 4 {
		f.sum, _ = reply[3].(int64)
	}
	return nil
}

// cursorOf reads a cursor from a reply.
func cursorOf(v any) (log.Cursor, error) {
	a, ok := v.([]any)
	if !ok || len(a) != 2 {
		return log.Cursor{}, errors.New("unexpected reply where a cursor should be")
	}
	gen, ok1 := a[0].(int64)
	off, ok2 := a[1].(int64)
	if !ok1 || !ok2 {
		return log.Cursor{}, errors.New("unexpected reply where a cursor should be")
	}
	return log.Cursor{Generation: uint64(gen), Offset: uint64(off)}, nil // never negative
}

// ask sends a command. It connects first if necessary.
func (f *follower) ask(ctx context.Context, args ...string) (any, error) {
	if f.conn == nil {
		if err := f.connect(ctx); err != nil {
			return nil, err
		}
	}
	stop := context.AfterFunc(ctx, f.conn.Close)
	defer stop()
	v, err := f.conn.Do(replyLimit, args...)
	var reply client.Error
	if err != nil && !errors.As(err, &reply) {
		f.drop()
	}
	return v, err
}

func (f *follower) connect(ctx context.Context) error {
	c, err := f.o.server.connect(ctx)
	if err != nil {
		return err
	}
	f.conn, f.older, f.single = c, false, false
	if f.lost {
		f.p.note("shard %d: connected to %s again", f.shard, f.o.server.addr)
		f.lost = false
	}
	return nil
}

func (f *follower) drop() {
	if f.conn != nil {
		f.conn.Close()
		f.conn = nil
	}
}

// retry waits before the next attempt. It returns false if another attempt is useless: most error
// replies will not change, but a lost connection may come back.
func (f *follower) retry(ctx context.Context, err error) bool {
	var reply client.Error
	if errors.As(err, &reply) && !strings.HasPrefix(string(reply), "LOADING") &&
		!strings.Contains(string(reply), "max number of clients") {
		if strings.HasPrefix(string(reply), "ERR the store is closing") {
			f.drop()
		} else {
			return false
		}
	}

	if !f.lost {
		f.p.note("shard %d: %s: %v; trying again until it answers", f.shard, f.o.server.addr, err)
		f.lost = true
	}

	f.backoff = min(max(2*f.backoff, minBackoff), maxBackoff)
	wait := f.backoff/2 + rand.N(f.backoff/2) // random, so that many clients do not return at the same moment
	select {
	case <-time.After(wait):
		return true
	case <-ctx.Done():
		return false
	}
}

// resyncText returns the text after FEEDRESYNC, if err is such a reply.
func resyncText(err error) (string, bool) {
	var reply client.Error
	if !errors.As(err, &reply) {
		return "", false
	}
	return strings.CutPrefix(string(reply), "FEEDRESYNC ")
}

// resync reports that changes may have been missed. With --continue it sets the cursor from which
// to continue. Otherwise it returns errResync.
func (f *follower) resync(text string) error {
	next, err := log.ParseCursor(strings.ReplaceAll(text, " ", ":"))
	if err != nil {
		return fmt.Errorf("FEEDRESYNC %s: %w", text, err)
	}
	f.p.note("shard %d: FEEDRESYNC: the server no longer has all changes after %s. Some may be missing. "+
		"Read the keys again, then continue with --shard %d --from %s",
		f.shard, f.cursor, f.shard, next)

	if !f.o.goOn {
		return errResync
	}
	if f.o.json {
		data, err := json.Marshal(map[string]any{
			"shard": f.shard, "resync": map[string]any{"from": f.cursor.String(), "to": next.String()},
		})
		if err != nil {
			return err
		}
		if err := f.p.line(string(data)); err != nil {
			return err
		}
	}

	f.cursor, f.sum = next, 0
	return nil
}

// change is one frame in the output of --json.
type change struct {
	Shard      int      `json:"shard"`
	Generation uint64   `json:"generation"`
	Offset     int64    `json:"offset"`
	DB         int      `json:"db,omitempty"`
	Time       int64    `json:"time"` // unix ms
	Cause      string   `json:"cause"`
	User       string   `json:"user,omitempty"`
	Client     string   `json:"client,omitempty"`
	Group      []int64  `json:"group,omitempty"`       // first and last offset
	First      *uint64  `json:"group_first,omitempty"` // in a dump: first offset of the group
	Txn        uint64   `json:"txn,omitempty"`
	Sum        int64    `json:"sum,omitempty"` // checksum, for --from
	Argv       []string `json:"argv"`
	// Raw has the arguments as base64, if one of them is not valid UTF-8.
	Raw [][]byte `json:"argv_base64,omitempty"`
}

func (f *follower) print(frame any) error {
	c, err := f.parse(frame)
	if err != nil {
		return err
	}
	line, err := c.line(f.o.json)
	if err != nil {
		return err
	}
	return f.p.line(line)
}

// line formats the change for people or as a JSON object.
func (c *change) line(asJSON bool) (string, error) {
	if !asJSON {
		return c.text(), nil
	}
	for _, a := range c.Argv {
		if !utf8.ValidString(a) {
			for _, a := range c.Argv {
				c.Raw = append(c.Raw, []byte(a))
			}
			break
		}
	}
	data, err := json.Marshal(c)
	return string(data), err
}

// parse reads a frame of FEED.READ WITHMETA: offset, arguments and metadata.
func (f *follower) parse(frame any) (*change, error) {
	bad := errors.New("FEED.READ: unexpected frame")
	parts, ok := frame.([]any)
	if !ok || len(parts) != 3 {
		return nil, bad
	}

	c := &change{Shard: f.shard, Generation: f.cursor.Generation}
	argv, ok1 := parts[1].([]any)
	meta, ok2 := parts[2].([]any)
	c.Offset, ok = parts[0].(int64)
	if !ok || !ok1 || !ok2 {
		return nil, bad
	}

	for _, a := range argv {
		s, ok := a.(string)
		if !ok {
			return nil, bad
		}
		c.Argv = append(c.Argv, s)
	}

	for i := 0; i+1 < len(meta); i += 2 {
		switch meta[i] {
		case "time":
			c.Time, _ = meta[i+1].(int64)
		case "sum":
			c.Sum, _ = meta[i+1].(int64)
		case "db":
			db, _ := meta[i+1].(int64)
			c.DB = int(db)
		case "cause":
			c.Cause, _ = meta[i+1].(string)
		case "user":
			c.User, _ = meta[i+1].(string)
		case "client":
			c.Client, _ = meta[i+1].(string)
		case "group":
			if g, ok := meta[i+1].([]any); ok {
				for _, x := range g {
					n, _ := x.(int64)
					c.Group = append(c.Group, n)
				}
			}
		}
	}
	return c, nil
}

// text formats the change for people: shard, cursor, time, cause, author, database and command. The
// cause is left out if it is "client", the database if it is 0, and a name if it is empty.
func (c *change) text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d %d:%d %s", c.Shard, c.Generation, c.Offset,
		time.UnixMilli(c.Time).UTC().Format("2006-01-02T15:04:05.000Z"))
	if c.Cause != "client" {
		b.WriteString(" (" + c.Cause + ")")
	}
	if c.User != "" {
		fmt.Fprintf(&b, " (user %q)", c.User)
	}
	if c.Client != "" {
		fmt.Fprintf(&b, " (client %q)", c.Client)
	}
	if c.DB != 0 {
		fmt.Fprintf(&b, " (database %d)", c.DB)
	}
	for i, a := range c.Argv {
		if i == 0 {
			b.WriteString(" " + a)
			continue
		}
		b.WriteString(" " + strconv.Quote(a))
	}
	return b.String()
}
