package server

import (
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/migrate/transfer"
	"github.com/kevydb/kevy/internal/server/listen"
)

const msgMigrateGroup = "ERR MIGRATE is not allowed in a transaction: it waits for another server"

// migrateCommand is MIGRATE. It runs on a goroutine, because it waits for another server.
func migrateCommand(s *session, args [][]byte) {
	m, bad := transfer.Parse(longcopy.CloneArgs(args))
	switch {
	case bad != "":
		s.w.Error(bad)
		return
	case s.multi.running:
		s.w.Error(msgMigrateGroup)
		return
	}

	m.FromDB = s.db
	if cfg := s.srv.config(); cfg.TLSCluster == "yes" {
		m.Dial = listen.TLSFiles(cfg).DialPrimary
	}
	s.startJob(jobRuns, func(j *job) { s.srv.targets.Run(s.srv.ctx, s.srv.eng, m, &j.w, &j.ticket) })
}
