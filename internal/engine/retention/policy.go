package retention

import (
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/vfs/removal"
)

// Policy has the settings that decide what stays. The zero value keeps only the newest set.
type Policy struct {
	Count int           // so many of the newest sets stay
	Time  time.Duration // all sets up to this age stay

	// LogTime and LogBytes (for each shard) ask for every state of so much log, whatever its size.
	LogTime  time.Duration
	LogBytes int64

	// History asks for every state of a time, within MaxBytes. With Elastic, Exempt holds may exceed
	// that size.
	History  time.Duration
	MaxBytes int64
	Elastic  bool

	MaxAge removal.AgeLimit
}

const (
	whyBegins = "the window of the log begins with it"
	whyWithin = "within the window of the log"
)

// settingHolds returns the holds that the policy asks for. The first hold on a set names why the
// set stays.
func (p *planner) settingHolds() (holds []Hold) {
	for i := range p.Sets {
		switch s := &p.Sets[i]; {
		case s.InUse:
			holds = append(holds, Hold{i, SetAlone, vital, "the next start loads it"})
		case p.isNewest(i):
			holds = append(holds, Hold{i, SetAlone, Firm, fmt.Sprintf("one of the newest %d", max(p.Count, 1))})
		case p.isYoung(i):
			holds = append(holds, Hold{i, SetAlone, Firm, "not older than " + p.Time.String()})
		}
	}
	return append(holds,
		Hold{p.reach(p.LogTime, p.LogBytes), SetAndLog, Named, whyBegins},
		Hold{p.reach(p.History, 0), SetAndLog, Wanted, whyBegins},
	)
}

func (in *Input) isNewest(set int) bool { return set >= len(in.Sets)-max(in.Count, 1) }

func (in *Input) isYoung(set int) bool { return in.Time > 0 && in.ageMS(set) <= in.Time.Milliseconds() }

func (in *Input) ageMS(set int) int64 { return in.NowMS - in.Sets[set].TimeMS }

// reach returns the newest set that has an age and so many bytes of log after it, or else the
// oldest reachable set. It returns -1 if neither is asked for.
func (in *Input) reach(age time.Duration, bytes int64) int {
	if age <= 0 && bytes <= 0 {
		return -1
	}
	old := in.Sets.Newest(func(s *Set) bool { return in.NowMS-s.TimeMS >= age.Milliseconds() && s.LogBytes >= bytes })
	return max(old, in.Sets.After(-1))
}
