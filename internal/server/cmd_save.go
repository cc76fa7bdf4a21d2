package server

import (
	"errors"
	"os"

	"github.com/kevydb/kevy/internal/base/process"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/resp"
)

// lastSaveCommand is LASTSAVE.
func lastSaveCommand(s *session, _ [][]byte) {
	snapshots := s.srv.eng.Snapshots().Status()
	s.w.Int(s.srv.saveStatus(&snapshots).LastMS / 1000)
}

// saveError returns the reply for an error of a snapshot.
func saveError(err error) string {
	if errors.Is(err, upkeep.ErrSaving) || errors.Is(err, upkeep.ErrRewriting) || errors.Is(err, upkeep.ErrNoDirectory) {
		return err.Error()
	}
	return "ERR snapshot failed: " + err.Error()
}

// saveCommand is SAVE. As in Redis, it is refused while BGSAVE runs, but not while BGREWRITEAOF
// runs. In that case it takes its snapshot afterwards.
func saveCommand(s *session, _ [][]byte) {
	s.srv.eng.Snapshots().RequestSet()
	if cfg := s.srv.config(); cfg.DBFilename != "" {
		s.saveRDB(cfg)
		return
	}
	s.parkRun(func(w *resp.Writer) {
		err := s.srv.eng.Snapshots().Save()
		if errors.Is(err, upkeep.ErrRewriting) {
			err = s.srv.eng.Snapshots().SaveAfter()
		}
		if err != nil {
			w.Error(saveError(err))
			return
		}
		w.OK()
	})
}

const msgOtherSave = "ERR Another child process is active (AOF?): can't BGSAVE right now. BGSAVE SCHEDULE waits " +
	"for its turn."

// bgsaveCommand is BGSAVE [SCHEDULE]. With SCHEDULE, the snapshot may begin after that of a running
// BGREWRITEAOF.
func bgsaveCommand(s *session, args [][]byte) {
	schedule := len(args) == 2 && isName(args[1], "schedule")
	if len(args) > 2 || (len(args) == 2 && !schedule) {
		s.w.Error(msgSyntax)
		return
	}
	s.srv.eng.Snapshots().RequestSet()
	if cfg := s.srv.config(); cfg.DBFilename != "" && !cfg.Diskless {
		s.bgsaveRDB(cfg)
		return
	}
	s.background(upkeep.SaveData, "Background saving", func(err error) string {
		switch {
		case !errors.Is(err, upkeep.ErrRewriting):
			return saveError(err)
		case schedule:
			return ""
		}
		return msgOtherSave
	})
}

// bgrewriteaofCommand is BGREWRITEAOF: a snapshot, after which the log segments that are no longer
// needed are deleted.
func bgrewriteaofCommand(s *session, _ [][]byte) {
	s.background(upkeep.RewriteLog, "Background append only file rewriting", func(err error) string {
		if errors.Is(err, upkeep.ErrSaving) {
			return ""
		}
		return saveError(err)
	})
}

// background starts a snapshot. If none can start now, refusal returns the error to reply, or "" if
// the snapshot is to begin after the running one. A transaction holds shard locks, which a snapshot
// needs for a moment. So inside a transaction, the snapshot is scheduled and begins afterwards.
func (s *session) background(kind upkeep.SaveKind, what string, refusal func(error) string) {
	eng := s.srv.eng
	if s.multi.running {
		s.w.Simple(what + " scheduled")
		eng.Snapshots().Schedule(kind)
		return
	}
	s.parkRun(func(w *resp.Writer) {
		err := eng.Snapshots().BGSave(kind)
		if err == nil {
			w.Simple(what + " started")
			return
		}
		if text := refusal(err); text != "" {
			w.Error(text)
			return
		}
		eng.Snapshots().Schedule(kind)
		w.Simple(what + " scheduled")
	})
}

// shutdownOptions is a parsed SHUTDOWN.
type shutdownOptions struct{ save, nosave, now, force, abort bool }

func parseShutdown(args [][]byte) (o shutdownOptions, ok bool) {
	for _, a := range args[1:] {
		switch {
		case isName(a, "save"):
			o.save = true
		case isName(a, "nosave"):
			o.nosave = true
		case isName(a, "now"):
			o.now = true
		case isName(a, "force"):
			o.force = true
		case isName(a, "abort"):
			o.abort = true
		default:
			return o, false
		}
	}
	others := o.save || o.nosave || o.now || o.force
	return o, (!o.abort || !others) && (!o.save || !o.nosave)
}

// shutdownCommand is SHUTDOWN [NOSAVE|SAVE] [NOW] [FORCE] [ABORT]. The log is always brought to
// disk. SAVE takes a snapshot as well. Without SAVE and NOSAVE, a snapshot is taken only if there
// are save rules. FORCE shuts down even if the snapshot fails. NOW does not wait for replicas.
// On success the client gets no reply: its connection closes when the
// process ends.
func shutdownCommand(s *session, args [][]byte) {
	o, ok := parseShutdown(args)
	switch {
	case !ok:
		s.w.Error(msgSyntax)
		return
	case o.abort:
		s.w.Error("ERR No shutdown in progress.")
		return
	}

	// While a script is busy, only SHUTDOWN NOSAVE is allowed.
	if text := s.srv.scripts.rt.Busy(s.srv.busyLimit()); text != "" && !o.nosave {
		s.w.Error(text)
		return
	}

	s.parkRun(func(w *resp.Writer) {
		if err := s.srv.saveAtEnd(o); err != nil {
			w.Error("ERR Errors trying to SHUTDOWN. Check logs.")
			return
		}
		s.srv.log.Info("a client has sent SHUTDOWN", "user", s.UserName(), "addr", s.conn.RemoteAddr())
		select {
		case s.srv.stop <- StopRequest{Save: o.save, Hangup: process.KeepOpen(s.conn.FD())}:
		default: // a shutdown has been requested already
		}
		s.conn.Close()
	})
}

// saveAtEnd takes the snapshot that a shutdown asks for. If it returns an error, the server must
// not shut down.
func (srv *Server) saveAtEnd(o shutdownOptions) error {
	cfg := srv.config()
	srv.stopNow.Store(o.now)
	srv.dumpAtEnd.Store(cfg.KeepsDump() && !o.nosave && (o.save || len(cfg.Save) > 0))
	if !o.save && (o.nosave || len(cfg.SnapshotRules()) == 0) {
		return nil
	}

	// With the word SAVE, a failure of the RDB file must keep the server running.
	var err error
	if o.save && cfg.DBFilename != "" {
		srv.rdbFile.Wait()
		err = srv.writeRDB(cfg)
	} else {
		err = srv.eng.Snapshots().SaveAfter()
	}
	switch {
	case err == nil || errors.Is(err, upkeep.ErrNoDirectory):
		return nil
	case errors.Is(err, engine.ErrUncommitted), errors.Is(err, keyspaces.ErrCopying): // the group or Redis may be down
		srv.log.Warn("no snapshot before the shutdown: the log has all data", "error", err)
		return nil
	case o.force:
		srv.log.Warn("snapshot before the shutdown failed; it was forced", "error", err)
		return nil
	}
	srv.log.Error("the snapshot before the shutdown failed: the server continues", "error", err)
	return err
}

// SaveAtSignal takes the snapshot that shutdown-on-sigint asks for if sig is SIGINT, or else the
// one that shutdown-on-sigterm asks for. If it returns an error, the server must not stop.
func (srv *Server) SaveAtSignal(sig os.Signal) error {
	words := srv.config().ShutdownOnSigterm
	if sig == os.Interrupt {
		words = srv.config().ShutdownOnSigint
	}
	var args [][]byte
	for _, word := range words {
		if word != "default" {
			args = append(args, []byte(word))
		}
	}

	o, ok := parseShutdown(append([][]byte{nil}, args...))
	if !ok {
		srv.log.Warn("the shutdown options for this signal exclude each other", "signal", sig, "options", words)
		o = shutdownOptions{}
	}
	return srv.saveAtEnd(o)
}

// checkSnapshots refuses writes while snapshots fail, if stop-writes-on-bgsave-error says so, and
// allows them otherwise. Without save rules nobody has asked for snapshots, so it refuses none.
func (srv *Server) checkSnapshots() {
	cfg := srv.config()
	failed := cfg.StopWrites && len(cfg.SnapshotRules()) > 0 &&
		srv.eng.Snapshots().Status().ByKind[upkeep.SaveData].Failures > 0
	srv.setGate(gateSnapshot, failed && !srv.eng.Disk().Room().Full) // a full node must take deletions
}

// SnapshotPolicy returns the settings of a configuration that concern snapshots and history.
func SnapshotPolicy(cfg *config.Config) upkeep.Policy {
	p := upkeep.Policy{
		GrowthPercent: cfg.GrowthPercent, GrowthMin: cfg.GrowthMin, GrowthIsDefault: !cfg.GrowthGiven,
		Keep: int(cfg.SnapshotKeep), KeepTime: cfg.SnapshotKeepTime,
		LogKeepTime: cfg.LogKeepTime, LogKeepBytes: cfg.LogKeepBytes,
		History: cfg.HistoryKeepTime, HistoryBytes: cfg.HistoryMaxSize, MaxAge: cfg.HistoryMaxAge,
	}
	for _, r := range cfg.SnapshotRules() {
		p.Rules = append(p.Rules, upkeep.SaveRule{Seconds: r.Seconds, Changes: r.Changes})
	}
	return p
}
