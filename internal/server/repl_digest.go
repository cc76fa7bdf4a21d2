package server

import (
	"context"
	"slices"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/resp"
)

// digestCommand is PREFIX.DIGEST prefix [CURSORS | SOURCE | AT generation offset ...]. It replies
// the number of keys with that prefix, and a digest of them.
//
// With the prefix alone, it counts the live keys of the client's database. The other forms count
// the stored keys of all databases at a cursor of each shard, and reply these cursors. CURSORS
// takes the present state. SOURCE takes a state that the primary has frozen too, so that both
// servers can be compared. AT asks for the state at the given cursors. These three are refused
// while a database has keys that the session may not use.
func digestCommand(s *session, args [][]byte) {
	if len(args) == 2 {
		db := s.db
		s.frozen(s.srv.eng.FreezeAll, args, func(v *engine.Views, args [][]byte, now int64, w *resp.Writer) {
			keys, digest := liveDigest(v.Database(db), args[1], now)
			w.Array(2)
			w.Int(int64(keys))
			w.BulkString(command.FormatDigest(digest))
		})
		return
	}

	// The other forms run on a goroutine, which outlives the request's buffer. SOURCE and AT may wait
	// for another server.
	srv := s.srv
	args = longcopy.CloneArgs(args)
	prefix := args[1]
	if s.hiddenKeys() {
		s.w.Error(msgDatabaseDenied)
		return
	}

	switch {
	case isName(args[2], "cursors") && len(args) == 3:
		s.parkDigest(func(context.Context) (replica.Digest, error) {
			v, err := srv.eng.FreezeAll()
			if err != nil {
				return replica.Digest{}, err
			}
			return replica.DigestOf(v, prefix)
		})
	case isName(args[2], "source") && len(args) == 3:
		f := srv.role.Link()
		if f == nil {
			s.w.Error("ERR this server follows no other")
			return
		}
		s.parkDigest(func(ctx context.Context) (replica.Digest, error) { return f.Digest(ctx, prefix) })
	case isName(args[2], "at"):
		at, err := replica.ParseCursors(args[3:], srv.eng.Shards())
		if err != nil {
			s.w.Error(err.Error())
			return
		}
		s.parkDigest(func(ctx context.Context) (replica.Digest, error) { return srv.role.Replicas().At(ctx, prefix, at) })
	default:
		s.w.Error("ERR syntax error")
	}
}

// hiddenKeys reports whether a database that the session may not use has keys.
func (s *session) hiddenKeys() bool {
	usable := s.usableDBs()
	return usable != nil && slices.ContainsFunc(s.srv.eng.Stats().Databases, func(d engine.DatabaseStats) bool {
		return d.Keys > 0 && !usable(d.DB)
	})
}

// parkDigest calls get on a goroutine and replies its digest.
func (s *session) parkDigest(get func(context.Context) (replica.Digest, error)) {
	s.startWait(func(j *job, w *resp.Writer) {
		d, err := get(j.ctx)
		if err != nil {
			w.Error(errorReply(err))
			return
		}
		w.Array(3)
		w.Int(int64(d.Keys))
		w.BulkString(d.Digest)
		w.Array(len(d.Cursors))
		for _, c := range d.Cursors {
			w.Array(2)
			w.Uint(c.Generation)
			w.Uint(c.Offset)
		}
	})
}

// replFreezeCommand is REPL.FREEZE. The digest is computed after the reply.
func replFreezeCommand(s *session, args [][]byte) {
	args = longcopy.CloneArgs(args)
	s.parkRun(func(w *resp.Writer) {
		at, run, err := s.srv.role.Replicas().Freeze(args[1])
		if err != nil {
			w.Error(errorReply(err))
			return
		}
		s.srv.jobs.Go(run)
		w.Array(2 * len(at))
		for _, c := range at {
			w.Uint(c.Generation)
			w.Uint(c.Offset)
		}
	})
}
