package server

import (
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// Commands that look at many keys read frozen views, off the loop. That locks the shards only for a
// moment, however many keys there are. Transactions and scripts hold the locks anyway, so there the
// same commands run with their planners.

// frozenKeys is frozen for a reader of only the keys and deadlines in the client's database.
func (s *session) frozenKeys(args [][]byte, read func(shards []*state.View, args [][]byte, now int64, w *resp.Writer)) {
	db := s.db
	s.frozen(s.srv.eng.FreezeKeys, args, func(v *engine.Views, args [][]byte, now int64, w *resp.Writer) {
		read(v.Database(db), args, now, w)
	})
}

// frozen replies what read writes. read gets the views that freeze takes, and the time.
func (s *session) frozen(
	freeze func() (*engine.Views, error), args [][]byte,
	read func(v *engine.Views, args [][]byte, now int64, w *resp.Writer),
) {
	if s.srv.eng.Err() != nil && s.cmd.Plan != nil { // the log has failed: there are no views
		s.runSlow(s.cmd, args)
		return
	}
	args = longcopy.CloneArgs(args)
	s.startJob(jobRuns, func(j *job) {
		v, err := freeze()
		if err != nil {
			j.w.Error(errorReply(err))
			return
		}
		defer v.Release(&j.ticket)
		read(v, args, v.Now(), &j.w)
	})
}

// liveDigest returns the number and the digest of the live keys that begin with prefix.
func liveDigest(shards []*state.View, prefix []byte, now int64) (keys int, sum uint64) {
	for _, v := range shards {
		n, d := v.Digest(prefix, now)
		keys += n
		sum += d
	}
	return keys, sum
}

// statsCommand is PREFIX.STATS prefix.
func statsCommand(s *session, args [][]byte) {
	if len(args[1]) == 0 {
		s.runSlow(s.cmd, args) // the number of all keys is known without looking at them
		return
	}
	s.frozenKeys(args, func(shards []*state.View, args [][]byte, now int64, w *resp.Writer) {
		var sum state.PrefixStats
		for _, v := range shards {
			n := v.Stats(args[1], now)
			sum.Keys += n.Keys
			sum.WithDeadline += n.WithDeadline
		}
		command.ReplyPrefixStats(w, sum)
	})
}

// keysCommand is KEYS pattern, if there are too many keys for the planner to run on the loop.
func keysCommand(s *session, args [][]byte) {
	s.frozenKeys(args, func(shards []*state.View, args [][]byte, now int64, w *resp.Writer) {
		command.ReplyKeys(w, shards, args[1], now)
	})
}
