package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/source"
)

func registerPast(r registry) {
	r["past.at"] = pastAtCommand
	r["past.log"] = func(s *session, args [][]byte) { s.askPast(s.pastClient().Log(args)) }
	r["past.diff"] = func(s *session, args [][]byte) { s.askPast(s.pastClient().Diff(args)) }
	r["past.activity"] = func(s *session, args [][]byte) { s.askPast(s.srv.lister.Parse(s.pastClient(), args)) }
	r["past.info"] = pastInfoCommand
	r["past.point"] = func(s *session, args [][]byte) { s.askPast(s.pastClient().Point(args)) }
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
		if cfg.ClusterEnabled && cfg.InGroup() {
			group = cfg.ClusterGroup
		}
		owner := archive.Owner{Seed: seed, Lineage: srv.eng.Dir().Lineage(0), Recent: &srv.downloads}
		return source.OpenOwn(archive.WithKey(ctx, srv.opt.ArchiveKey), cfg.ArchiveURL, group, owner)
	}
	return &past.Past{
		Reach:        history.Reach{Engine: srv.eng, Archive: open},
		Predecessors: srv.joined().predecessors, Admit: srv.admitRestore, Fits: srv.fits,
	}
}

// pastClient returns the session as the sender of a PAST command, with its present permissions.
func (s *session) pastClient() *past.Client {
	return &past.Client{Past: s.srv.past(), DB: s.db, Viewer: s.account.Load().User().Viewer, MayUseDB: s.usableDBs()}
}

// pastAtCommand is PAST.AT point command [arg ...].
func pastAtCommand(s *session, args [][]byte) {
	client := s.pastClient()
	cmd, err := client.CommandOfAt(args)
	if err != nil {
		s.w.Error(errorReply(err))
	} else if s.permitted(cmd, args[2:]) {
		s.askPast(client.At(args, cmd))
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
	s.askPast(s.pastClient().Info(args, past.Starts{Newest: s.srv.stats.Start, Earlier: s.srv.opt.EarlierStarts}))
}

// askPast runs a question about the past on a goroutine, or replies the error in its arguments. The
// question ends early when the client disconnects, and on CLIENT UNBLOCK.
func (s *session) askPast(ask past.Question, wrongArgs error) {
	if wrongArgs != nil {
		s.w.Error(errorReply(wrongArgs))
		return
	}
	s.startJob(jobWaits, func(j *job) {
		err := s.srv.questions.Run(j.ctx, func(ctx context.Context) error {
			j.w.Buf = j.w.Buf[:0]
			return ask(ctx, &j.w)
		})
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

// mayUseDB reports whether the session may use a database, or history.AllDatabases. If not, it
// replies the error, with advice for a user who may use only some databases.
func (s *session) mayUseDB(db int, advice string) bool {
	usable := s.usableDBs()
	for n := 0; usable != nil && n < s.srv.eng.Databases(); n++ {
		if (n == db || db == history.AllDatabases) && !usable(n) {
			text := fmt.Sprintf("NOPERM User %s has no permissions to access database %d", s.user, n)
			if n != db {
				text += ": " + advice
			}
			s.refuse(s.cmd, text)
			return false
		}
	}
	return true
}
