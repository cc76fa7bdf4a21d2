package incident

import (
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/activity"
	"github.com/kevydb/kevy/log"
)

// signature is what the runs of a job have in common. Its host may be another one each time.
type signature struct {
	kind           Kind
	command, shape string
	db             int
}

func signatureOf(kind Kind, r *activity.Row) signature {
	id := signature{kind, log.CommandNamed(r.Command).Family().String(), r.Shape, history.AllDatabases}
	if r.DB != nil {
		id.db = *r.DB
	}
	return id
}

// habit is what is known of the incidents with one signature.
type habit struct {
	runs   []run // the newest ones, oldest first
	lastMS int64 // when the newest run has ended, as far as is known
	quiet  bool  // that run was regular

	repeats  int   // regular runs since summedMS
	summedMS int64 // when the log last had a line about the habit
}

type run struct{ firstMS, removed int64 }

// mostRuns is enough to find a period with an accident or a manual run in between.
const mostRuns = 6

// isRegular reports whether a run comes as long after an earlier one as that came after another,
// and is not far larger than these.
func (h *habit) isRegular(next run) bool {
	for i, first := range h.runs {
		for _, second := range h.runs[i+1:] {
			period := second.firstMS - first.firstMS
			late := next.firstMS - second.firstMS - period
			if max(late, -late) <= period/10 && next.removed <= 4*max(first.removed, second.removed) {
				return true
			}
		}
	}
	return false
}

func (h *habit) add(next run) { h.runs = append(h.runs[max(0, len(h.runs)+1-mostRuns):], next) }
