package fromredis

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/client"
)

// Source is a running Redis or Valkey server to import from. The import connects as a replica. The
// methods may be called while Run runs.
type Source struct {
	client.Endpoint

	offset, commands atomic.Int64
	resumed          atomic.Int64
}

// Status returns the progress of the import. offset is the server's replication offset up to which
// everything is applied. commands is the number of commands applied since the base. resumed is how
// often a lost connection was replaced.
func (s *Source) Status() (offset, commands, resumed int64) {
	return s.offset.Load(), s.commands.Load(), s.resumed.Load()
}

// ErrLost is the class of errors that end the import from a server. The server no longer has the
// commands that come next, or it has a different history now.
var ErrLost = errors.New("the server no longer has the data after the import's position")

// silence is the longest time without data. The server sends a PING every 10 s.
const silence = 60 * time.Second

// live is an import from a running server.
type live struct {
	o      *Options
	src    *Source
	r      *Result
	to     *dir
	s      stream
	replid string
	// applied is the offset up to which everything is applied to the directory, safe or not.
	applied int64
	done    int64 // offset at which the import ends; -1: not yet known
}

// runLive imports from a running server. With Follow it continues until ctx ends.
func runLive(ctx context.Context, o *Options, r *Result) error {
	if o.To == "" || o.DryRun {
		return errors.New("a running server is imported into a new directory (--to)")
	}
	to, err := newDir(o)
	if err != nil {
		return err
	}
	to.leaveOut = o.omit(r)
	l := &live{
		o: o, src: o.From, r: r, to: to, done: -1, s: stream{to: to, dbs: o.databases(), leaveOut: o.omit(r)},
	}

	conn, err := l.begin(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", o.From.Addr, err)
	}

	// From here on the directory has a snapshot, and can be opened whatever happens next.
	r.Replid, r.Offset = l.replid, l.src.offset.Load()
	if o.Based != nil {
		o.Based(r)
	}

	// With Follow an interrupt is the regular end. Without Follow the import ends by itself, and an
	// error leaves less than was asked for.
	err = l.follow(ctx, conn)
	if ctx.Err() != nil && o.Follow {
		err = nil
	}
	r.Replid, r.Offset = l.replid, l.applied
	r.Commands, r.Skipped, r.Databases = l.s.applied, l.s.skipped, l.s.dbs.used
	if err != nil {
		if !o.Follow {
			return errors.Join(fmt.Errorf("%s: %w", o.From.Addr, err), to.abandon())
		}
		err = fmt.Errorf("%s: %w; %s is as the server was at its offset %d", o.From.Addr, err, o.To, r.Offset)
	}

	// The position lets the same command continue later.
	var at position
	if o.Follow {
		at = position{Replid: l.replid, Offset: r.Offset, Which: o.which(), Taken: o.DB, DB: l.s.rested}
	}
	return errors.Join(err, to.finish(r, at))
}

// begin prepares the directory. A directory left by an earlier import already has a position in the
// server's stream. begin then returns no link, and follow connects. Otherwise begin makes a full
// copy. If the copy fails, begin removes it.
func (l *live) begin(ctx context.Context) (*link, error) {
	if p := &l.to.from; p.Replid != "" {
		l.startAt(p)
		l.to.follow()
		return nil, nil // follow opens the link
	}

	// The first snapshot takes time, in which the server must still hear from this replica.
	conn, err := l.base(ctx)
	if err == nil {
		stop := (&acker{nc: conn.nc}).run()
		if err = l.to.takeBase(); err == nil && l.o.Follow {
			l.to.follow()
		}
		stop()
	}
	if err != nil && conn != nil {
		_ = conn.nc.Close()
	}
	if err != nil {
		err = errors.Join(err, l.to.abandon())
	}
	return conn, err
}

// connect requests the stream: everything after offset, or a full copy if replid is "?".
func (l *live) connect(ctx context.Context, replid string, offset int64) (*link, error) {
	c, err := l.src.client(ctx)
	if err != nil {
		return nil, err
	}
	conn, err := openLink(c, silence, "", "0", replid, offset)
	if err != nil {
		c.Close()
	}
	return conn, err
}

// client opens a connection to the server and logs in.
func (s *Source) client(ctx context.Context) (*client.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, replyLimit)
	defer cancel()
	c, err := s.Connect(ctx)
	if refusal, ok := errors.AsType[client.Error](err); ok {
		return nil, refusal // the callers name the server
	}
	return c, err
}

// base makes a full copy. It returns the link on which the commands after the copy arrive.
func (l *live) base(ctx context.Context) (*link, error) {
	conn, err := l.connect(ctx, "?", -1)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.nc.Close() })
	defer stop()
	at, err := conn.copy(&reading{ctx: ctx, o: l.o, r: l.r, dbs: l.s.dbs, to: l.to})
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	l.startAt(&at)
	return conn, err
}

// startAt sets the position in the server's stream at which the next command begins.
func (l *live) startAt(p *position) {
	l.replid, l.applied = p.Replid, p.Offset
	l.src.offset.Store(p.Offset)
	l.s.begin(p.DB)
}

// follow applies the commands. It reconnects whenever the connection is lost.
func (l *live) follow(ctx context.Context, conn *link) error {
	var backoff retry.Backoff
	for {
		// Only a lost connection is worth another attempt. A link that made progress starts the pauses
		// from the beginning.
		if conn != nil {
			at := l.src.offset.Load()
			err := l.commands(ctx, conn)
			_ = conn.nc.Close()
			if err == nil || ctx.Err() != nil || !isLost(err) {
				return err
			}
			l.o.Logger.Warn("the connection is lost", "server", l.src.Addr, "offset", l.src.offset.Load(), "error", err)
			if l.src.offset.Load() > at {
				backoff.Reset()
			}
		}

		// Only ErrLost is final: the server may be restarting, or failing over.
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
		var err error
		if conn, err = l.resume(ctx); errors.Is(err, ErrLost) {
			return err
		} else if err != nil {
			l.o.Logger.Warn("no connection", "server", l.src.Addr, "error", err)
			conn = nil
		}
	}
}

// resume reconnects and continues after the last applied offset.
func (l *live) resume(ctx context.Context) (*link, error) {
	at := l.src.offset.Load()
	conn, err := l.connect(ctx, l.replid, at+1)
	if err != nil {
		return nil, err
	}
	if conn.answer[0] != "CONTINUE" {
		_ = conn.nc.Close()
		return nil, fmt.Errorf("%w: PSYNC %s %d is answered with %q (a larger repl-backlog-size keeps more)", ErrLost,
			l.replid, at+1, conn.answer)
	}
	if len(conn.answer) > 1 { // the server has another replication ID after a failover
		l.replid = conn.answer[1]
	}
	l.src.resumed.Add(1)
	return conn, nil
}

// commands applies the commands of one link. When the import has reached its end, it returns nil.
func (l *live) commands(ctx context.Context, conn *link) error {
	a := &applier{
		link: conn, s: &l.s, to: l.to, offset: &l.src.offset,
		settled: func() { l.src.commands.Store(int64(l.s.applied)) },
		rest:    func(applied int64) error { return l.enough(ctx, applied) },
	}
	err := a.run(ctx)
	l.applied = a.applied
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

var errEnough = errors.New("enough")

// enough ends an import without Follow when it has reached the offset that the server had when the
// base was complete.
func (l *live) enough(ctx context.Context, applied int64) error {
	if l.o.Follow {
		return nil
	}
	if l.done < 0 {
		info, err := l.src.info(ctx)
		switch {
		case err != nil:
			return err
		case info.kevy: // offsets of kevy do not count bytes, but its copy is consistent by itself
			return errEnough
		}
		l.done = info.offset
	}
	if applied >= l.done {
		return errEnough
	}
	return nil
}

// Lag says how much the server has that is not yet applied here.
type Lag struct {
	N    int64
	Unit string // "bytes" or "frames"
}

// Lag asks the server how far the import lags.
func (s *Source) Lag(ctx context.Context) (Lag, error) {
	info, err := s.info(ctx)
	switch {
	case err != nil:
		return Lag{}, err
	case !info.kevy:
		return Lag{max(0, info.offset-s.offset.Load()), "bytes"}, nil
	case info.behind < 0:
		return Lag{}, errors.New("the server has no acknowledgement from the import yet")
	}
	return Lag{info.behind, "frames"}, nil
}

// replInfo has the values of a server's INFO replication.
type replInfo struct {
	offset int64 // its replication offset
	// kevy says that the server is a kevy. The offset of a kevy counts frames of its log, and that
	// of Redis counts bytes of the stream. behind is how many frames a replica with port 0 has yet
	// to acknowledge. An import is such a replica. If there are several, behind is the highest
	// number. It is -1 if none has acknowledged anything.
	kevy   bool
	behind int64
}

// info asks the source about its replication.
func (s *Source) info(ctx context.Context) (r replInfo, err error) {
	c, err := s.client(ctx)
	if err != nil {
		return r, err
	}
	defer c.Close()
	v, err := c.Do(replyLimit, "INFO", "replication")
	if err != nil {
		return r, err
	}
	return replInfoOf(client.ParseInfo(v))
}

func replInfoOf(info client.Info) (replInfo, error) {
	offset, ok := info.Int("master_repl_offset")
	if !ok || offset < 0 {
		return replInfo{}, errors.New("INFO replication has no master_repl_offset")
	}
	_, kevy := info["repl_shard0"]
	r := replInfo{offset: offset, kevy: kevy, behind: -1}
	for name := range info {
		// The lag is in the line repl_slaveN. Older servers have it only in slaveN.
		replica, isReplica := info.Parts(name), strings.HasPrefix(strings.TrimPrefix(name, "repl_"), "slave")
		if n, ok := replica.Int("frames_behind"); ok && isReplica && replica["port"] == "0" {
			r.behind = max(r.behind, n)
		}
	}
	return r, nil
}
