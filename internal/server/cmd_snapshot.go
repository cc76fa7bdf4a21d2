package server

import (
	"math"
	"strconv"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/resp"
)

// snapshotPrune is SNAPSHOT.PRUNE [KEEP sets] [DRYRUN]. It removes the snapshot sets that the
// configuration does not keep. KEEP replaces the configured number of newest sets to keep. The
// reply has a map for each set: id, time (unix ms), keys, bytes, keep (1 or 0) and the reason.
func snapshotPrune(s *session, args [][]byte) {
	dry, keep := command.OnlyPlans(args), 0
	for i := 1; i < len(args); i++ {
		switch {
		case isName(args[i], "dryrun"): // see above
		case isName(args[i], "keep") && i+1 < len(args):
			i++
			n, err := strconv.Atoi(string(args[i]))
			if err != nil || n < 1 || n > math.MaxInt32 {
				s.w.Error("ERR invalid KEEP: at least one set stays")
				return
			}
			keep = n
		default:
			s.w.Error(msgSyntax)
			return
		}
	}

	if !dry && !s.mayEraseAllDatabases() {
		return
	}

	// Removing files may take long. KEEP changes a copy of the policy, for this one call.
	s.parkRun(func(w *resp.Writer) {
		plan, err := s.srv.eng.Pruner().Prune(dry, func(p *upkeep.Policy) {
			if keep > 0 {
				p.Keep = keep
			}
		})
		if err != nil {
			w.Error(saveError(err))
			return
		}
		respmap.Write(w, plan)
	})
}
