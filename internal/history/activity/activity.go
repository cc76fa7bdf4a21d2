package activity

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/resp"
)

// DefaultCount is the number of rows without COUNT.
const DefaultCount = 20

// Times are unix milliseconds.
const (
	second = 1000
	minute = 60 * second
	// defaultSpan is the span without SINCE. So much before any span shows what is usual.
	defaultSpan = 15 * minute
)

// Query says which changes are listed.
type Query struct {
	Since  *history.Point // nil: 15 minutes before Until
	Until  history.Point
	Prefix []byte
	Count  int // the most rows; 0: all

	Viewer   history.Viewer
	MayUseDB func(db int) bool // nil allows all
	Meter    *history.Meter    // may be nil

	// These two make a query cheaper. OnlyEvents lists only flushes, swaps and full copies.
	// BaselineFrames, if not 0, shortens the time before Since until it has about so many frames.
	OnlyEvents     bool
	BaselineFrames uint64
}

// Row is one accident, or one usual kind of change from one host and author. New fields go to the
// end.
type Row struct {
	FirstMS int64 `resp:"first" json:"first"`
	LastMS  int64 `resp:"last" json:"last"`
	Changes int64 `resp:"changes" json:"changes"`
	// Command is the typed command, or its family if the row has several variants.
	Command string `resp:"command" json:"command"`
	Prefix  string `resp:"prefix" json:"prefix"` // up to the last colon that the keys share, or AnyPrefix
	DB      *int   `resp:"db" json:"db"`         // nil: not just one
	User    string `resp:"user" json:"user"`
	Client  string `resp:"client" json:"client"`
	Address string `resp:"address" json:"address"`
	Cause   string `resp:"cause" json:"cause"`
	Unusual Reason `resp:"unusual,null" json:"unusual,omitempty"`
	// Undo has the arguments of PAST.UNDO that select the row. It is empty if none do.
	Undo []string `resp:"undo" json:"undo"`
	// Command, Prefix and Keys describe the row's gravest changes. These two describe the others.
	OtherPrefixes int      `resp:"other-prefixes" json:"other_prefixes"`
	OtherCommands []string `resp:"other-commands" json:"other_commands,omitempty"`

	Keys  string `resp:"keys" json:"keys"` // the only key, or a pattern with a star for each id
	Shape string `json:"-"`                // of these keys
	// Harm counts the keys and elements that were removed, expire sooner or may have been replaced. Of
	// an unusual row, Removed counts the first two, unless such keys were written as much.
	Harm    int64      `resp:"harm" json:"harm"`
	Removed int64      `resp:"removed" json:"removed"`
	Copy    *harm.Copy `resp:"copy" json:"copy,omitempty"`
	// Doubt says where the undo can't tell good changes from bad ones.
	Doubt string `resp:"doubt,null" json:"doubt,omitempty"`

	// UndoneBy is the ID of the undo that has taken an unusual row back. It has left so many
	// Conflicts.
	UndoneBy  string `resp:"undone-by,null" json:"undone_by,omitempty"`
	Conflicts int64  `resp:"conflicts" json:"conflicts,omitempty"`

	OtherKeys string `resp:"other-keys,null" json:"-"` // their pattern, if OtherPrefixes is 1
}

// AnyPrefix is the prefix of changes that are not counted by prefix.
const AnyPrefix = "*"

// Reason says why a row is unusual.
type Reason string

// The reasons.
const (
	Flush     Reason = "flush"
	Swap      Reason = "swap"
	Copy      Reason = "copy"
	Evictions Reason = "evictions"
	New       Reason = "new"
	Burst     Reason = "burst"
)

// List returns the rows of a query. It reads only the data directory.
func List(ctx context.Context, p *past.Past, q *Query) (rows []Row, err error) {
	if err := p.AwaitTimes(ctx, q.Until); err != nil {
		return nil, err
	}
	err = p.WithDirectory(ctx, func(h *history.History) error {
		now := p.Engine.Now()
		until, err := h.LastMS(q.Until, now)
		since := until - defaultSpan
		if err == nil && q.Since != nil {
			since, err = h.LastMS(*q.Since, now)
		}
		if err != nil {
			return err
		}
		if until < since {
			return errors.New("the point of UNTIL is before that of SINCE")
		}
		log, receipts := &logReader{Query: q, history: h}, undo.Receipts(p.Engine)
		s := newSurvey(q, log.read, max(h.RecordedSince(), since-q.baseline(h, since)), span{since + 1, min(until, now)})
		s.undoOf = func(r *Row) *undo.Receipt { return r.undoIn(receipts, h) }
		rows, err = s.rows(ctx)
		return err
	})
	if err == nil && len(rows) == 0 && q.Viewer.MayUse == nil && q.MayUseDB == nil {
		err = history.CheckPrefix(p.Engine, history.AllDatabases, q.Prefix)
	}
	return rows, err
}

// baseline returns how much time before the query's span shows what is usual.
func (q *Query) baseline(h *history.History, since int64) int64 {
	if q.OnlyEvents {
		return 0
	}
	ms := int64(defaultSpan)
	for q.BaselineFrames > 0 && ms > pause && h.FramesAround(since-ms, since) > q.BaselineFrames {
		ms /= 2
	}
	return ms
}

// seesAll reports whether the query covers all keys of all databases.
func (q *Query) seesAll() bool { return q.Viewer.SeesAll() && q.MayUseDB == nil && len(q.Prefix) == 0 }

// Lister runs the PAST.ACTIVITY commands of a server. The zero value is ready for use. It is safe
// for concurrent use.
type Lister struct{ newest atomic.Pointer[history.Meter] }

// ReplyProgress appends the reply of PAST.PROGRESS ACTIVITY: how far the newest command is, or null
// if it has ended.
func (l *Lister) ReplyProgress(w *resp.Writer) {
	var p *undo.Progress
	if m := l.newest.Load(); m != nil {
		phase, done, total := m.Read()
		p = &undo.Progress{Phase: phase, Done: int64(done), Total: int64(total)}
	}
	respmap.Write(w, p)
}

// Parse reads PAST.ACTIVITY [SINCE point] [UNTIL point] [PREFIX p] [COUNT n].
func (l *Lister) Parse(c *past.Client, args [][]byte) (_ past.Question, err error) {
	q := &Query{Count: DefaultCount, Viewer: c.Viewer(history.AllDatabases), MayUseDB: c.MayUseDB}
	if err := past.CheckSizes(args); err != nil {
		return nil, err
	}
	given := map[string]bool{}
	for i := 1; i < len(args); i += 2 {
		option := ascii.Upper(args[i])
		if given[option] || i+1 == len(args) {
			option = ""
		}
		given[option] = true

		switch option {
		case "SINCE":
			q.Since = new(history.Point)
			*q.Since, err = c.ParsePoint(args[i+1], history.AllDatabases)
		case "UNTIL":
			q.Until, err = c.ParsePoint(args[i+1], history.AllDatabases)
		case "PREFIX":
			q.Prefix = bytes.Clone(args[i+1])
		case "COUNT":
			if q.Count, err = strconv.Atoi(string(args[i+1])); err != nil || q.Count < 0 {
				err = past.SyntaxAt(args[i+1], "a number for COUNT, or 0 for all")
			}
		default:
			if err = c.UnquotedPoint(args, i-1); err == nil {
				err = past.SyntaxAt(args[i], "SINCE, UNTIL, PREFIX or COUNT, each once and with a value")
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return func(ctx context.Context, w *resp.Writer) error {
		q.Meter = new(history.Meter)
		q.Meter.Begin("searching", 0)
		l.newest.Store(q.Meter)
		defer l.newest.CompareAndSwap(q.Meter, nil)
		rows, err := List(ctx, c.Past, q)
		respmap.Write(w, rows)
		return err
	}, nil
}
