// Package past answers questions about earlier states of a running store, and puts keys back as
// they were. It serves the PAST commands and the embedded store. Package history finds the states.
//
// Past does the work. Client reads the arguments of the PAST commands (client*.go), and reply*.go
// writes their replies. A job that does not fit the spare memory takes passes (passes.go).
package past

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/history/predecessor"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
)

// Past is the past of a store. It is safe for concurrent use.
type Past struct {
	history.Reach
	// Predecessors reaches the other groups of a cluster. It may be nil.
	Predecessors *predecessor.Groups
	// Admit is called before each group that a restore or an undo writes. It may wait, and its error
	// ends the work. adds reports that the work does more than remove keys. Reading needs no Admit.
	Admit func(ctx context.Context, adds bool, t *engine.Ticket) error
	// Fits returns an error if the keys may not grow by so many bytes. Reading needs no Fits.
	Fits func(grow int64) error
}

// maxPoint is the length of the longest point in bytes. A point is parsed on an event loop.
const maxPoint = 16 << 10

// Point reads a point as a user names it.
func (p *Past) Point(text string) (history.Point, error) {
	if len(text) > maxPoint {
		return history.Point{}, fmt.Errorf("the point has %d bytes, and may have %d: write a long value as its start and a *",
			len(text), maxPoint)
	}
	return history.ParsePoint(text, time.UnixMilli(p.Engine.Now()))
}

// Resolve says how a point is understood.
func (p *Past) Resolve(ctx context.Context, point history.Point) (r history.Resolved, err error) {
	if err := p.AwaitTimes(ctx, point); err != nil {
		return r, err
	}
	err = p.WithState(ctx, point, func(h *history.History) error {
		r, err = h.Resolve(point)
		return err
	})
	return r, err
}

// At runs a command that only reads, on the state of a database at a point. It appends the reply to
// w.
//
// REQUIRES: Readable(cmd, args) == "".
func (p *Past) At(
	ctx context.Context, point history.Point, db int, cmd *command.Command, args [][]byte, w *resp.Writer,
) error {
	return p.at(ctx, point, selectionOf(db, cmd, args), cmd, args, w)
}

// selectionOf returns the keys that a command may read.
func selectionOf(db int, cmd *command.Command, args [][]byte) Selection {
	which := Selection{DB: db, Prefix: command.SearchedPrefix(cmd, args)}
	for _, i := range command.KeyPositions(cmd, args, nil) {
		which.Keys = append(which.Keys, args[i])
	}
	return which
}

// at is At on a state that has only the selected keys.
func (p *Past) at(
	ctx context.Context, point history.Point, which Selection, cmd *command.Command, args [][]byte, w *resp.Writer,
) error {
	err := spare.Of(ctx).Try(ctx, func(ctx context.Context) error {
		b, now, err := p.state(ctx, point, which)
		if err != nil {
			return err
		}
		defer b.Release()
		if cmd.Name == "keys" {
			if err := spare.Of(ctx).Expect(nil, b.Len()*nameReplyBytes); err != nil {
				return err
			}
		}
		then := State{Built: b, Point: point, TimeMS: now}
		return then.Read(which.DB, cmd, args, p.Engine.Limits(), w) // DUMP follows the present dump-format
	})
	if isShort(err) && slices.Contains(readsDatabase, cmd.Name) {
		return p.atInPasses(ctx, point, which, cmd, args, w)
	}
	return err
}

// nameReplyBytes is about the memory for a key's name in a reply, while the buffer grows.
const nameReplyBytes = 100

// atInPasses is at for a command that reads a whole database, one range after the other.
func (p *Past) atInPasses(
	ctx context.Context, point history.Point, which Selection, cmd *command.Command, args [][]byte, w *resp.Writer,
) error {
	// A state without keys shows whether the command accepts its arguments.
	none := State{Built: history.NewBuilt(p.Engine.Seed(), p.Engine.Shards()), Point: point}
	defer none.Release()
	start := len(w.Buf)
	if err := none.Read(which.DB, cmd, args, p.Engine.Limits(), w); err != nil || w.Buf[start] == '-' {
		return err
	}
	w.Buf = w.Buf[:start]

	nowMS := p.Engine.Now()
	fixed, err := p.fixed(ctx, point)
	if err != nil {
		return err
	}
	tally, from := command.NewTally(cmd, args)
	err = p.eachRange(ctx, p.NewDivider(), from, func(ctx context.Context, keys *pass.Range) error {
		b, ms, err := p.state(ctx, fixed, which.within(keys))
		if err != nil {
			return err
		}
		defer b.Release()
		if point.IsLatest() {
			ms = nowMS
		}
		c, err := (&State{Built: b, Point: point, TimeMS: ms}).open(which.DB, cmd, args)
		if err != nil {
			return err
		}
		if !tally.Add(c, keys.To) {
			return pass.ErrEnough
		}
		return checkReply(ctx, 2*tally.ReplyBytes(), "Ask for fewer keys at a time, with SCAN")
	})
	if err == nil {
		tally.Reply(w)
	}
	return adviseOnKey(err, "Ask for other keys with PREFIX.STATS or SCAN MATCH")
}

// state returns the selected keys as they were at a point, and the time of that state.
func (p *Past) state(
	ctx context.Context, point history.Point, which Selection,
) (b *history.Built, ms int64, err error) {
	if err := p.AwaitTimes(ctx, point); err != nil {
		return nil, 0, err
	}
	if c := p.inCluster(ctx, which); c != nil {
		return c.state(point)
	}
	err = p.WithState(ctx, point, func(h *history.History) error {
		if b, err = which.build(h, point); err == nil {
			ms = h.TimeOf(point, b, which.Keys, p.Engine.Now())
		}
		return err
	})
	return b, ms, err
}

// readsDatabase has the commands that read a whole database and can run on an earlier state.
var readsDatabase = []string{"keys", "scan", "dbsize", "prefix.stats", "prefix.digest"}

// Readable returns why a command can't be run on an earlier state, as an error reply, or "".
func Readable(cmd *command.Command, args [][]byte) string {
	if slices.Contains(readsDatabase, cmd.Name) {
		return ""
	}
	if cmd.Flags&command.ReadOnly == 0 || cmd.Plan == nil || !namesKeys(cmd, args) ||
		len(command.KeyPositions(cmd, args, nil)) == 0 {
		return "ERR PAST.AT runs only commands that read the keys they name, and KEYS, SCAN, DBSIZE, PREFIX.STATS " +
			"and PREFIX.DIGEST: not '" + cmd.Name + "'"
	}
	return ""
}

// namesKeys reports whether a command reads no keys but those in its arguments. SORT_RO reads other
// keys if BY or GET have a pattern.
func namesKeys(cmd *command.Command, args [][]byte) bool {
	if cmd.Name == "sort_ro" {
		return !slices.ContainsFunc(args[2:], func(a []byte) bool { return slices.Contains(a, '*') })
	}
	return cmd.Scope == command.ScopeKeys
}

// readers has, for each group of commands that has effects, a command that shows what they write.
var readers = map[string]string{
	"string": "get", "bitmap": "get", "hyperloglog": "get",
	"hash": "hgetall", "list": "lrange", "set": "smembers", "sorted-set": "zrange", "stream": "xrange",
	"generic": "get", "server": "get", // their effects have names and TTLs of keys, and no value
}

// ReaderOf returns a command that shows the values that an effect writes. It returns nil for an
// effect that no command shows, such as a marker.
func ReaderOf(op effect.Op) *command.Command {
	writer := command.Lookup([]byte(op.String()))
	switch {
	case writer == nil:
		return nil
	case op == effect.Function:
		return writer.Subcommand([]byte("list"))
	}
	return command.Lookup([]byte(readers[writer.Group]))
}
