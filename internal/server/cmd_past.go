package server

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/past"
	"github.com/kevydb/kevy/internal/source"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

func registerPast(r registry) {
	r["past.at"] = pastAtCommand
	r["past.log"] = pastLogCommand
	r["past.diff"] = pastDiffCommand
	r["past.info"] = pastInfoCommand
	r["past.restore"] = pastRestoreCommand
}

// past returns the past of the store, with its archive.
func (srv *Server) past() *past.Past {
	archive := func(ctx context.Context) (src history.Source, done func(), err error) {
		if url := srv.config().ArchiveURL; url != "" {
			return source.Open(ctx, url)
		}
		return src, nil, nil
	}
	return &past.Past{Engine: srv.eng, Archive: archive, Admit: srv.admitRestore}
}

// admitRestore checks a restore as a write that arrives now. The restore may have read the log for
// a long time.
func (srv *Server) admitRestore(ctx context.Context, adds bool, t *engine.Ticket) error {
	if err := srv.awaitUnpause(ctx); err != nil {
		return err
	}
	if bad := noWrites(srv.gate.Load()); bad != "" {
		return errors.New(bad)
	}
	if adds && !srv.memory.room(t) {
		return errors.New(msgOOM)
	}
	return nil
}

// awaitUnpause returns when writes are not paused, or when ctx ends.
func (srv *Server) awaitUnpause(ctx context.Context) error {
	if srv.gate.Load()&gatePause == 0 {
		return nil
	}
	srv.blocked.Add(1)
	defer srv.blocked.Add(-1)
	for srv.gate.Load()&gatePause != 0 && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
	return context.Cause(ctx)
}

// pastAtCommand is PAST.AT point command [arg ...].
func pastAtCommand(s *session, args [][]byte) {
	cmd, bad := command.Resolve(args[2:])
	if cmd != nil {
		bad = past.Readable(cmd, args[2:])
	}
	if bad != "" {
		s.w.Error(bad)
		return
	}
	if !s.permitted(cmd, args[2:]) {
		return
	}
	points, ok := s.points(args[1])
	if !ok {
		return
	}
	args, db := cloneArgs(args[2:]), s.db
	s.askPast(func(ctx context.Context, w *resp.Writer) error {
		return s.srv.past().At(ctx, points[0], db, cmd, args, w)
	})
}

// points reads points in time. If one is wrong, it replies the error.
func (s *session) points(texts ...[]byte) (list []history.Point, ok bool) {
	for _, text := range texts {
		p, err := s.srv.past().Point(string(text))
		if err != nil {
			s.w.Error(errorReply(err))
			return nil, false
		}
		list = append(list, p.SeenBy(s.db, s.account.Load().User().MayRead))
	}
	return list, true
}

// askPast runs a question about the past on a goroutine. The question ends early when the client
// disconnects, and on CLIENT UNBLOCK.
func (s *session) askPast(ask func(ctx context.Context, w *resp.Writer) error) {
	s.startJob(jobWaits, func(j *job) {
		err := ask(j.ctx, &j.w)
		j.failPast(cmp.Or(err, j.ctx.Err()))
	})
}

// failPast replaces the reply of a PAST command by err, unless err is nil.
func (j *job) failPast(err error) {
	if err == nil {
		return
	}
	if cause := context.Cause(j.ctx); errors.Is(cause, errUnblockTimeout) || errors.Is(cause, errUnblockError) {
		err = errUnblockError
	}
	j.w.Buf = j.w.Buf[:0]
	j.w.Error(errorReply(err))
}

// pastLogCommand is PAST.LOG key [COUNT n] [BEFORE cursor].
func pastLogCommand(s *session, args [][]byte) {
	o, err := parsePast(args, 2)
	if err != nil || len(o.prefix) > 0 {
		s.w.Error(msgSyntaxOr(err))
		return
	}
	if o.count == 0 {
		o.count = 10
	}
	key, db := append([]byte(nil), args[1]...), s.db
	s.askPast(func(ctx context.Context, w *resp.Writer) error {
		list, err := s.srv.past().Log(ctx, db, key, o.before, o.count)
		w.Array(len(list))
		for i := range list {
			v := &list[i]
			w.Map(6)
			w.BulkString("cursor")
			w.BulkString(v.Cursor.String())
			w.BulkString("time")
			w.Int(v.TimeMS)
			w.BulkString("cause")
			w.BulkString(v.Cause.String())
			w.BulkString("user")
			w.BulkString(v.User)
			w.BulkString("client")
			w.BulkString(v.Client)
			w.BulkString("effect")
			w.Array(len(v.Argv))
			for _, a := range v.Argv {
				w.Bulk(a)
			}
		}
		return err
	})
}

// pastDiffCommand is PAST.DIFF from to [PREFIX p] [COUNT n].
func pastDiffCommand(s *session, args [][]byte) {
	o, err := parsePast(args, 3)
	if err != nil || o.before != (log.Cursor{}) {
		s.w.Error(msgSyntaxOr(err))
		return
	}
	points, ok := s.points(args[1], args[2])
	if !ok {
		return
	}
	which := past.Selection{DB: s.db, Prefix: o.prefix}
	s.askPast(func(ctx context.Context, w *resp.Writer) error {
		changes, err := s.srv.past().Diff(ctx, points[0], points[1], which)
		if o.count > 0 {
			changes = changes[:min(o.count, len(changes))]
		}
		replyChanges(w, changes)
		return err
	})
}

// pastRestoreCommand is PAST.RESTORE point KEY key [key ...] | PREFIX p [MISSING]
// [DRYRUN].
func pastRestoreCommand(s *session, args [][]byte) {
	args = cloneArgs(args)
	last := len(args) - 1
	dry := last > 3 && isName(args[last], "dryrun")
	if dry {
		last--
	}
	which := past.Selection{DB: s.db}
	switch {
	case isName(args[2], "key"):
		which.Keys = args[3 : last+1]
	case isName(args[2], "prefix") && (last == 3 || last == 4 && isName(args[4], "missing")):
		which.Prefix, which.Missing = args[3], last == 4
	default:
		s.w.Error(msgSyntax)
		return
	}
	points, ok := s.points(args[1])
	if !ok {
		return
	}
	s.startJob(jobSeeks, func(j *job) {
		changes, err := s.srv.past().Restore(j.ctx, points[0], which, dry, &j.ticket)
		if dry {
			replyChanges(&j.w, changes)
		} else {
			j.w.Int(int64(len(changes)))
		}
		j.failPast(err)
	})
}

// replyChanges replies for each change a map with the key, the word for the change, and the values
// before and after it, as kevy diff prints them.
func replyChanges(w *resp.Writer, changes []history.Change) {
	value := func(v *history.Value) {
		if v == nil {
			w.Null()
		} else {
			w.BulkString(v.String())
		}
	}
	w.Array(len(changes))
	for i := range changes {
		c := &changes[i]
		w.Map(4)
		w.BulkString("key")
		w.Bulk(c.Key)
		w.BulkString("change")
		w.BulkString(c.Kind())
		w.BulkString("old")
		value(c.Old)
		w.BulkString("new")
		value(c.New)
	}
}

// pastOptions are the options of the PAST commands.
type pastOptions struct {
	prefix []byte
	count  int        // 0: not given
	before log.Cursor // zero: not given
}

// parsePast reads the options in args[at:].
func parsePast(args [][]byte, at int) (o pastOptions, err error) {
	for ; at < len(args); at += 2 {
		if at+1 == len(args) {
			return o, errors.New(msgSyntax)
		}
		value := args[at+1]
		switch {
		case isName(args[at], "count"):
			if o.count, err = strconv.Atoi(string(value)); err != nil || o.count < 1 {
				return o, errors.New("ERR invalid COUNT")
			}
		case isName(args[at], "prefix"):
			o.prefix = append([]byte(nil), value...)
		case isName(args[at], "before"):
			if o.before, err = log.ParseCursor(string(value)); err != nil {
				return o, errors.New("ERR invalid cursor: want generation:offset, as PAST.LOG shows them")
			}
		default:
			return o, errors.New(msgSyntax)
		}
	}
	return o, nil
}

func msgSyntaxOr(err error) string {
	if err != nil {
		return err.Error()
	}
	return msgSyntax
}
