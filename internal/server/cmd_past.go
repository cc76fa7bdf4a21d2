package server

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/spare"
)

func registerPast(r registry) {
	r["past.at"] = pastAtCommand
	r["past.log"] = question((*past.Client).Log)
	r["past.diff"] = question((*past.Client).Diff)
	r["past.activity"] = func(s *session, args [][]byte) { s.askPast(args, s.srv.lister.Parse) }
	r["past.info"] = pastInfoCommand
	r["past.point"] = question((*past.Client).Point)
	r["past.help"] = func(s *session, _ [][]byte) { past.ReplyHelp(s.w) }
	r["past.undo"] = pastUndoCommand
	r["past.forget"] = pastForgetCommand
	r["past.progress"] = pastProgressCommand
	r["past.restore"] = pastRestoreCommand
}

// past returns the past of the store, with its archive.
func (srv *Server) past() *past.Past {
	open := func(ctx context.Context, seed uint64) (src history.Source, done func(), err error) {
		cfg, group := srv.config(), ""
		if cfg.ArchiveURL != "" {
			if err := spare.Of(ctx).GoFar(); err != nil {
				return src, nil, err
			}
		}
		if cfg.ClusterEnabled && cfg.InGroup() {
			group = cfg.ClusterGroup
		}
		owner := archive.Owner{Seed: seed, Lineage: srv.eng.Dir().Lineage(0), Recent: &srv.downloads}
		return source.OpenOwn(archive.WithKey(ctx, srv.opt.ArchiveKey), cfg.ArchiveURL, group, owner)
	}
	return &past.Past{
		Engine: srv.eng, Archive: open,
		Predecessors: srv.joined().predecessors, Admit: srv.admitRestore, Fits: srv.fits,
	}
}

// pastClient returns the session as the sender of a PAST command, with its present permissions.
func (s *session) pastClient() *past.Client {
	return &past.Client{Past: s.srv.past(), DB: s.db, Viewer: s.account.Load().User().Viewer, MayUseDB: s.usableDBs()}
}

// pastAtCommand is PAST.AT point command [arg ...].
func pastAtCommand(s *session, args [][]byte) {
	cmd, err := s.pastClient().CommandOfAt(args)
	if err != nil {
		s.w.Error(errorReply(err))
	} else if s.permitted(cmd, args[2:]) {
		s.askPast(args, func(c *past.Client, args [][]byte) (past.Question, error) { return c.At(args, cmd) })
	}
}

// pastProgressCommand is PAST.PROGRESS [ACTIVITY | LINK].
func pastProgressCommand(s *session, args [][]byte) {
	switch {
	case len(args) == 1:
		s.srv.undoer.ReplyProgress(s.w)
	case len(args) == 2 && past.IsWord(args[1], "activity"):
		s.srv.lister.ReplyProgress(s.w)
	case len(args) == 2 && past.IsWord(args[1], "link"):
		r := report{srv: s.srv, cfg: s.srv.config(), now: time.Now()}
		r.linkOf(new(s.srv.role.Status()))
		s.w.Bulk(r.b)
	default:
		s.w.Error(errorReply(past.SyntaxAt(args[len(args)-1], "ACTIVITY, LINK or nothing")))
	}
}

// pastInfoCommand is PAST.INFO.
func pastInfoCommand(s *session, args [][]byte) {
	starts := past.Starts{Newest: s.srv.stats.Start, Earlier: s.srv.opt.EarlierStarts}
	s.askPast(args, func(c *past.Client, args [][]byte) (past.Question, error) { return c.Info(args, starts) })
}

// questionParser reads the arguments of a question about the past.
type questionParser func(*past.Client, [][]byte) (past.Question, error)

// question returns the handler of a question.
func question(parse questionParser) handlerFunc {
	return func(s *session, args [][]byte) { s.askPast(args, parse) }
}

// askPast runs a question about the past on a goroutine, or replies the error in its arguments. The
// question ends early when the client disconnects, and on CLIENT UNBLOCK.
func (s *session) askPast(args [][]byte, parse questionParser) {
	rights := s.rightsFor(args)
	ask, err := parse(s.pastClient(), args)
	if err != nil {
		s.w.Error(errorReply(err))
		return
	}

	s.startJob(jobWaits, func(j *job) {
		err := s.srv.jobMemory.Run(j.ctx, spare.Query, func(ctx context.Context) error {
			// A question shows only what its user may see, so it is read again for other permissions.
			changed, err := rights.recheck(j)
			if changed && err == nil {
				ask, err = parse(s.pastClient(), rights.args)
			}
			if j.w.Buf = j.w.Buf[:0]; err != nil {
				return err
			}
			return ask(ctx, &j.w)
		})

		// The question may have waited for a time, or for the archive.
		if err == nil && rights.cmd.Job != command.Erases {
			_, err = rights.recheck(j)
		}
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
