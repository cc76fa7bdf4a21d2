package kevy

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/script"
)

// enter returns ErrClosed, or keeps the store open until the caller calls s.mu.RUnlock.
func (s *Store) enter() error {
	if !s.mu.TryRLock() { // Close has been called
		return ErrClosed
	}
	if s.closed || s.e == nil {
		s.mu.RUnlock()
		return ErrClosed
	}
	return nil
}

// begin is enter for operations that need the keys. Within Update they would wait for ever.
func (s *Store) begin() error {
	if s.insideTx() {
		return ErrInTx
	}
	return s.enter()
}

// newCall implements runner.
func (s *Store) newCall() (*call, error) {
	if s.e == nil { // the zero value
		return nil, ErrClosed
	}
	return s.takeCall(), nil
}

// takeCall returns a call with an empty ticket.
func (s *Store) takeCall() *call {
	c := s.calls.Get().(*call)
	c.pool = &s.calls
	c.ticket.Reset()
	return c
}

// run implements runner.
func (s *Store) run(c *call, in scope) error {
	if err := s.begin(); err != nil {
		return err
	}
	defer s.mu.RUnlock()
	cmd, err := s.admit(c, in)
	if err != nil {
		return err
	}

	switch {
	case cmd.Plan != nil:
		s.e.RunToEnd(c.ctx, &c.ticket)
	case runsScript(cmd):
		if err := s.e.Script(c.ctx, &c.ticket, func() error { return s.local(c.ctx) }); err != nil {
			return err
		}
	default:
		return s.local(c.ctx)
	}
	return s.safe(&c.ticket)
}

// admit finds the command of a call, makes room for it, and prepares the call for the engine.
func (s *Store) admit(c *call, in scope) (*command.Command, error) {
	if err := s.use(c, in.db); err != nil {
		return nil, err
	}
	cmd, err := s.lookup(c.args)
	if err != nil {
		return nil, err
	}
	c.ticket.Author = in.author
	c.prepare(cmd)
	if cmd.Flags&command.Write != 0 {
		s.e.AwaitDisk(cmd, c.args)
	}
	return cmd, s.makeRoom(cmd, &c.ticket)
}

// runsScript reports whether a command runs in the script runtime, under the locks of all shards.
func runsScript(cmd *command.Command) bool {
	return cmd.Group == "scripting" && cmd.Scope == command.ScopeAll
}

// safe waits until everything that t has written or read is as safe as Config.Fsync promises.
func (s *Store) safe(t *engine.Ticket) error {
	if err := s.waiters.Await(s.e, t); engine.Lost(err) || (err != nil && t.Writes() > 0) {
		return Error(engine.Misconf(err))
	}
	return nil
}

// lookup finds the command of a request. It checks the number of arguments, and refuses writes on a
// replica.
func (s *Store) lookup(args [][]byte) (*command.Command, error) {
	cmd, err := rowOf(args)
	if err == nil && s.e.IsReplica() && cmd.Flags&command.Write != 0 {
		return nil, ErrReadOnly
	}
	return cmd, err
}

// rowOf finds the command or subcommand of a request and checks the number of arguments.
func rowOf(args [][]byte) (*command.Command, error) {
	if len(args) == 0 {
		return nil, errors.New("kevy: empty command")
	}
	cmd := command.Lookup(args[0])
	if cmd == nil {
		return nil, Error(command.UnknownCommandError(args))
	}
	if len(cmd.Sub) > 0 && len(args) > 1 {
		if cmd = cmd.Subcommand(args[1]); cmd == nil {
			return nil, Error(command.UnknownSubcommandError(args))
		}
	}
	if !cmd.ArityOK(len(args)) {
		return nil, Error(command.ArityError(cmd))
	}
	return cmd, nil
}

// local runs the commands that have no planner and make sense without a connection.
func (s *Store) local(c *command.Ctx) error {
	if c.Cmd.Group == "scripting" {
		return s.script(c)
	}
	switch c.Cmd.Name {
	case "ping":
		if len(c.Args) > 1 {
			c.W.Bulk(c.Args[1])
		} else {
			c.W.Simple("PONG")
		}
	case "echo":
		c.W.Bulk(c.Args[1])
	case "time":
		s.replyTime(c)
	case "select":
		return s.selects(c)
	case "feed.shards":
		s.feed.Shards(c.W)
	case "feed.tail":
		s.feedTail(c)
	case "feed.read":
		s.feed.Read(context.Background(), c.Args, c.W, feed.Caller{DB: c.DB})
	case "feed.follow":
		by := s.follower(c.DB, false)
		if c.Pending != nil { // a transaction holds the locks already
			by.Tails = nil
		}
		if view := s.viewOfCaller(); view != nil {
			by.Tails = view.Tails
		}
		s.feed.Follow(context.Background(), c.Args, c.W, by)
	case "feed.scan":
		s.feed.Scan(c.Args, c.W, feed.Caller{DB: c.DB}, s.freezer(c))
	case "feed.info":
		s.feed.Info(c.Args, c.W, s.upstream())
	default:
		return fmt.Errorf("kevy: %q needs a connection: an embedded store has none", c.Cmd.Name)
	}
	return nil
}

// feedTail runs FEED.TAIL. In a View it replies with the cursor of the View's moment.
func (s *Store) feedTail(c *command.Ctx) {
	view := s.viewOfCaller()
	shard, err := strconv.ParseUint(string(c.Args[1]), 10, 8)
	if view == nil || err != nil || int(shard) >= s.e.Shards() || !s.cfg.Feed {
		s.feed.Tail(c.Args, c.W, c.Pending)
		return
	}
	_, tails := view.Tails()
	c.W.Array(2)
	c.W.Uint(tails[shard].Generation)
	c.W.Uint(tails[shard].Offset)
}

// script runs the commands of the group "scripting".
func (s *Store) script(c *command.Ctx) error {
	switch c.Cmd.Name {
	case "script|load":
		s.scripts.Load(c.W, c.Args[2])
	case "script|exists":
		s.scripts.Exists(c.W, c.Args[2:])
	case "script|flush":
		s.scripts.Flush(c.W, c.Args[2:])
	case "script|kill":
		s.scripts.Kill(c.W, true)
	case "function|kill":
		s.scripts.Kill(c.W, false)
	case "function|stats":
		s.scripts.Stats(c.W)
	default:
		if c.Nested == nil || c.Cmd.Scope != command.ScopeAll {
			return fmt.Errorf("kevy: %q needs a connection: an embedded store has none", c.Cmd.Name)
		}
		return s.scripts.Run(c, &script.Host{Began: time.Now(), Local: s.local})
	}
	return nil
}

// replyTime answers TIME.
func (s *Store) replyTime(c *command.Ctx) {
	reading := time.Now()
	if s.cfg.Now != nil {
		reading = time.UnixMilli(s.cfg.Now())
	}
	group := c
	if c.Pending == nil {
		group = nil
	}
	us := s.e.Time(group, reading)
	c.W.Array(2)
	c.W.BulkString(fmt.Sprint(us / 1e6))
	c.W.BulkString(fmt.Sprint(us % 1e6))
}
