package server

import (
	"github.com/kevydb/kevy/internal/history/undo"
)

// pastUndoCommand is PAST.UNDO.
func pastUndoCommand(s *session, args [][]byte) {
	rights, client := s.rightsFor(args), s.pastClient()
	req, err := undo.ParseRequest(client, args)
	if err != nil {
		s.w.Error(errorReply(err))
		return
	}
	if !s.mayUseDB(req.DB, "name one with DB") || !s.mayUseDB(req.Reach(), "leave out WHOLE") {
		return
	}
	req.ByUser, req.ByClient = s.user, s.info().Name
	rights.db = req.Reach()

	srv := s.srv
	host := undo.Host{Past: client.Past, Memory: srv.jobMemory, Connect: srv.role.ConnectForUndo}
	host.ClockAheadMS = srv.role.RedisAheadMS()

	// A plan ends when its client leaves. An undo that may have begun to write is finished.
	kind := jobSeeks
	if req.DryRun {
		kind = jobWaits
	}
	s.startJob(kind, func(j *job) {
		host.Permit = func() error { _, err := rights.recheck(j); return err }
		result, err := srv.undoer.Undo(j.ctx, host, req, &j.ticket)
		if err != nil {
			j.w.Error(errorReply(err))
			return
		}
		if !req.DryRun {
			srv.log.Info("changes were undone", "id", result.ID, "user", req.ByUser, "since", result.From,
				"keys", result.Keys, "conflicts", result.Conflicts)
		}
		result.Reply(&j.w, srv.eng.Now())
	})
}

// UndoRuns reports whether an undo is being planned or written.
func (srv *Server) UndoRuns() bool {
	_, runs := srv.undoer.Progress()
	return runs
}
