package server

import (
	"context"
	"errors"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/spare"
)

// pastRestoreCommand is PAST.RESTORE.
func pastRestoreCommand(s *session, args [][]byte) {
	rights, client := s.rightsFor(args), s.pastClient()
	req, err := client.Restore(args)
	if err != nil {
		s.w.Error(errorReply(err))
		return
	}
	if !s.mayUseDB(req.DB, "leave out ALLDBS") {
		return
	}
	rights.db = req.DB
	s.startJob(jobSeeks, func(j *job) {
		rights.guard(client.Past, j)
		var done past.Restored
		err := s.srv.jobMemory.Run(j.ctx, spare.Restore, func(ctx context.Context) (err error) {
			if _, err = rights.recheck(j); err == nil {
				done, err = client.Past.Restore(ctx, req.Point, req.Selection, req.RestoreOptions, &j.ticket)
			}
			return err
		})
		req.Reply(&j.w, done)
		j.failPast(err)
	})
}

// fits refuses a large restore or undo that would evict keys.
func (srv *Server) fits(grow int64) error {
	limit, limited := srv.memory.KeyLimit()
	if !limited || grow <= past.SmallWrite {
		return nil
	}
	if free := limit - srv.eng.UsedNow(); grow > free {
		return &past.FullError{Need: grow, Free: max(free, 0)}
	}
	return nil
}

// admitRestore checks a restore as a write that arrives now. The restore may have read the log for
// a long time. The commands that the event loops are running go first.
func (srv *Server) admitRestore(ctx context.Context, adds bool, t *engine.Ticket) error {
	srv.loops.LetPass(mostLoopWait)
	if err := srv.awaitUnpause(ctx); err != nil {
		return err
	}
	if bad := noWrites(srv.gate.Load()); bad != "" {
		return errors.New(bad)
	}
	if adds && !srv.memory.MakeRoom(t) {
		return errors.New(msgOOM)
	}
	return nil
}

// awaitUnpause returns when writes are neither paused nor held by a replica group, or when ctx
// ends.
func (srv *Server) awaitUnpause(ctx context.Context) error {
	if srv.gate.Load()&(gatePause|gateOutage) == 0 {
		return nil
	}
	srv.blocked.Add(1)
	defer srv.blocked.Add(-1)
	for srv.gate.Load()&(gatePause|gateOutage) != 0 && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
	return context.Cause(ctx)
}
