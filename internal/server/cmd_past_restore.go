package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
)

// pastRestoreCommand is PAST.RESTORE point KEY key... | KEYS n key... | PREFIX p [MISSING] [ALLDBS]
// [INPARTS] [DRYRUN].
func pastRestoreCommand(s *session, args [][]byte) {
	args = longcopy.CloneArgs(args)
	which, o, bad := parseRestore(args, s.db)
	if bad != "" {
		s.w.Error(cmp.Or(s.unquotedPoint(args, 1), bad))
		return
	}
	if !s.mayUseDB(which.DB, "leave out ALLDBS") {
		return
	}
	points, ok := s.points(which.DB, args[1])
	if !ok {
		return
	}
	s.startJob(jobSeeks, func(j *job) {
		done, err := s.srv.past().Restore(j.ctx, points[0], which, o, &j.ticket)
		if o.DryRun {
			replyChanges(&j.w, done.Changes, which.DB == history.AllDatabases)
		} else {
			j.w.Int(int64(done.Keys))
		}
		j.failPast(err)
	})
}

// parseRestore reads the arguments of PAST.RESTORE after the point. bad is an error reply, or "".
func parseRestore(args [][]byte, db int) (which past.Selection, o past.RestoreOptions, bad string) {
	which.DB = db

	// A key may be named like an option. RestoreKeys decides where the keys end, as it does for the
	// permission check, so both see the same keys.
	from, options, named := command.RestoreKeys(args)
	switch {
	case named:
		which.Keys = args[from:options]
	case isName(args[2], "prefix"):
		which.Prefix, options = args[3], 4
	case isName(args[2], "keys"):
		return which, o, syntaxAt(args[3], "the number of keys, and then that many keys")
	default:
		return which, o, syntaxAt(args[2], "KEY, KEYS or PREFIX")
	}

	for _, word := range args[options:] {
		switch command.RestoreOption(word) {
		case "missing":
			o.Missing = true
		case "alldbs":
			which.DB = history.AllDatabases
		case "inparts":
			o.InParts = true
		case "dryrun":
			o.DryRun = true
		default:
			return which, o, syntaxAt(word, "MISSING, ALLDBS, INPARTS or DRYRUN")
		}
	}
	return which, o, ""
}

// fits refuses a large restore or undo that would evict keys.
func (srv *Server) fits(grow int64) error {
	limit, limited := srv.memory.KeyLimit()
	if !limited || grow <= past.SmallWrite {
		return nil
	}
	if free := limit - srv.eng.UsedNow(); grow > free {
		return fmt.Errorf("OOM the keys need %d more bytes, and maxmemory leaves %d: nothing was changed. "+
			"Raise maxmemory, or choose fewer keys with PREFIX", grow, max(free, 0))
	}
	return nil
}

// admitRestore checks a restore as a write that arrives now. The restore may have read the log for
// a long time. The commands that the event loops are running go first.
func (srv *Server) admitRestore(ctx context.Context, adds bool, t *engine.Ticket) error {
	srv.scripts.gate.LetPass(mostLoopWait)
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
