package server

import (
	"cmp"
	"context"
	"errors"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/resp"
)

func registerPast(r registry) {
	r["past.at"] = pastAtCommand
	r["past.log"] = pastLogCommand
	r["past.diff"] = pastDiffCommand
	r["past.info"] = pastInfoCommand
	r["past.point"] = pastPointCommand
	r["past.help"] = pastHelpCommand
	r["past.undo"] = pastUndoCommand
	r["past.forget"] = pastForgetCommand
	r["past.progress"] = pastProgressCommand
	r["past.restore"] = pastRestoreCommand
}

// past returns the past of the store, with its archive.
func (srv *Server) past() *past.Past {
	archive := func(ctx context.Context) (src history.Source, done func(), err error) {
		switch cfg := srv.config(); {
		case cfg.ArchiveURL == "":
			return src, nil, nil
		case cfg.ClusterEnabled && cfg.InGroup():
			return source.OpenGroup(ctx, cfg.ArchiveURL, cfg.ClusterGroup)
		default:
			return source.Open(ctx, cfg.ArchiveURL)
		}
	}
	return &past.Past{
		Engine: srv.eng, Archive: archive, Former: srv.group.cluster.former.Load(), Admit: srv.admitRestore, Fits: srv.fits,
	}
}

// SharePast connects the node's past with that of the other groups. Call it after SetTopology.
func (srv *Server) SharePast(network replgroup.Network) {
	archiveURL := func() string { return srv.config().ArchiveURL }
	srv.group.cluster.former.Store(source.SharePast(srv.eng, network, srv.topology(), archiveURL))
}

// pastAtCommand is PAST.AT point command [arg ...].
func pastAtCommand(s *session, args [][]byte) {
	cmd, bad := command.Resolve(args[2:])
	if cmd != nil {
		bad = past.Readable(cmd, args[2:])
	} else if hint := s.unquotedPoint(args, 1); hint != "" {
		bad = hint
	}
	if bad != "" {
		s.w.Error(bad)
		return
	}
	if !s.permitted(cmd, args[2:]) {
		return
	}
	points, ok := s.points(s.db, args[1])
	if !ok {
		return
	}
	args, db := longcopy.CloneArgs(args[2:]), s.db
	s.askPast(func(ctx context.Context, w *resp.Writer) error {
		return s.srv.past().At(ctx, points[0], db, cmd, args, w)
	})
}

// pastPointCommand is PAST.POINT point.
func pastPointCommand(s *session, args [][]byte) {
	if len(args) > 2 {
		s.w.Error(cmp.Or(s.unquotedPoint(args, 1), syntaxAt(args[2], "one point")))
		return
	}
	points, ok := s.points(s.db, args[1])
	if !ok {
		return
	}
	s.askPast(func(ctx context.Context, w *resp.Writer) error {
		r, err := s.srv.past().Resolve(ctx, points[0])
		w.Map(3)
		w.BulkString("time")
		replyText(w, history.FormatMS(r.TimeMS), r.TimeMS != 0)
		w.BulkString("before")
		replyText(w, r.Change, r.Change != "")
		w.BulkString("cursors")
		replyText(w, history.FormatCursors(r.Cursors), r.Cursors != nil)
		return err
	})
}

// replyText replies text, or null if ok is false.
func replyText(w *resp.Writer, text string, ok bool) {
	if ok {
		w.BulkString(text)
	} else {
		w.Null()
	}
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

// pastLogCommand is PAST.LOG key [COUNT n] [BEFORE cursor] [TEXT].
func pastLogCommand(s *session, args [][]byte) {
	o, bad := parsePast(args[2:], "COUNT", "BEFORE", "TEXT")
	if bad != "" {
		s.w.Error(bad)
		return
	}
	if o.count == 0 {
		o.count = 10
	}

	// The search reads the log from disk, on a goroutine that outlives the request's buffer. If the
	// search fails, askPast replaces the reply with the error.
	key, db := append([]byte(nil), args[1]...), s.db
	s.askPast(func(ctx context.Context, w *resp.Writer) error {
		list, err := s.srv.past().Log(ctx, db, key, o.before, o.count)
		w.Array(len(list))
		for i := range list {
			v := &list[i]
			if o.text {
				w.BulkString(v.String())
				continue
			}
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

// pastDiffCommand is PAST.DIFF from to [PREFIX p] [COUNT n] [PARTS n].
func pastDiffCommand(s *session, args [][]byte) {
	o, bad := parsePast(args[3:], "PREFIX", "COUNT", "PARTS")
	if bad != "" {
		s.w.Error(cmp.Or(s.unquotedPoint(args, 1), s.unquotedPoint(args, 2), bad))
		return
	}
	points, ok := s.points(s.db, args[1], args[2])
	if !ok {
		return
	}
	which := past.Selection{DB: s.db, Prefix: o.prefix, First: o.count}
	s.askPast(func(ctx context.Context, w *resp.Writer) error {
		changes, err := s.srv.past().Diff(ctx, points[0], points[1], which, o.parts)
		w.Array(len(changes))
		for i := range changes {
			replyChange(w, &changes[i], 2*bit(o.parts > 0))
			if o.parts > 0 {
				replyChangedParts(w, changes[i].Parts)
			}
		}
		return err
	})
}
