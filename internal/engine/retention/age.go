package retention

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/vfs/removal"
)

// Age is the effective history-max-age. The zero value means unlimited.
type Age struct {
	Limit removal.AgeLimit `json:"max_age_ns,omitempty"`
	// GraceMS is the unix ms until which a new limit removes no newer state. The files from before
	// the limit are not divided by age, so removing them at once could leave no history at all.
	GraceMS int64 `json:"max_age_grace_ms,omitempty"`
}

// With returns the Age after the limit was set. A new or shorter limit begins a time of grace.
func (a Age) With(limit removal.AgeLimit, nowMS int64) Age {
	switch {
	case limit == 0:
		return Age{}
	case a.isLoosened(limit):
		return Age{limit, a.GraceMS}
	}
	return Age{limit, nowMS + limit.SlackMS()}
}

func (a Age) isLoosened(limit removal.AgeLimit) bool {
	return limit == 0 || (a.Limit > 0 && limit >= a.Limit)
}

// Spares reports whether a removal must wait, after which history would begin at horizonMS.
func (a Age) Spares(horizonMS, nowMS int64) bool {
	return nowMS < a.GraceMS && nowMS-horizonMS < time.Duration(a.Limit).Milliseconds()
}

// Place is a data directory or an archive, for Age.Check.
type Place struct {
	Name    string
	Sets    Sets
	Setting string        // says how long the place keeps history
	Keep    time.Duration // the value of that setting
}

// Check returns an error if a new limit would remove states that are newer than the limit, and that
// a place is meant to keep. The error has the command that accepts the loss.
func (a Age) Check(limit removal.AgeLimit, nowMS int64, places ...Place) error {
	if a.isLoosened(limit) {
		return nil
	}
	var losses []string
	var settings []byte
	for _, p := range places {
		fromMS, leftMS := a.With(limit, nowMS).shortest(p.Sets, nowMS)
		if leftMS >= min(p.Keep, time.Duration(limit)).Milliseconds() {
			continue
		}
		losses = append(losses, fmt.Sprintf("%s would lose all states before %s when the newest of them is %s old",
			p.Name, time.UnixMilli(fromMS).UTC().Format(time.RFC3339), roundDown(leftMS)))

		// The advice must still hold when the operator has read it.
		settings = fmt.Appendf(settings, " %s %s", p.Setting, roundDown(max(limit.SlackMS(), leftMS-leftMS/16)))
	}
	if losses == nil {
		return nil
	}
	return fmt.Errorf("the history so far is not divided by age, so %s. To accept that, send CONFIG SET%s "+
		"history-max-age %s, and then raise the keep time again", strings.Join(losses, ", and "), settings,
		time.Duration(limit))
}

// shortest returns where and how long the history is at its shortest, while the limit removes the
// segments that exist now. A snapshot follows these segments at once.
func (a Age) shortest(sets Sets, nowMS int64) (fromMS, lengthMS int64) {
	lengthMS = math.MaxInt64
	for i := sets.After(-1); i >= 0 && sets[i].OldestMS <= nowMS; i = sets.After(i) {
		goesMS := max(a.GraceMS, nowMS+sets[i].OldestMS-a.Limit.CutoffMS(nowMS))
		nextMS := nowMS
		if next := sets.After(i); next >= 0 {
			nextMS = min(nowMS, sets[next].TimeMS)
		}
		if goesMS-nextMS < lengthMS {
			fromMS, lengthMS = nextMS, goesMS-nextMS
		}
	}
	return fromMS, lengthMS
}

// roundDown spells a duration in the largest unit of which it has ten.
func roundDown(ms int64) string {
	for _, unit := range []struct {
		name string
		ms   int64
	}{{"d", 86_400_000}, {"h", 3_600_000}, {"m", 60_000}, {"s", 1000}} {
		if ms >= 10*unit.ms {
			return fmt.Sprint(ms/unit.ms, unit.name)
		}
	}
	return fmt.Sprint(ms, "ms")
}

// keepAgeSteps keeps the sets with which history will begin when MaxAge removes the segments before
// them. Without such a set, newer states would go too. It returns what the sets leave of room.
func (p *planner) keepAgeSteps(start int, room int64) int64 {
	for at := start; p.MaxAge > 0 && p.Sets.After(at) >= 0; {
		// The next step is the newest set that is old enough when this one loses its log. If the limit
		// is new, none may be. Then it is the first set that needs less of the log.
		oldestMS := p.Sets[at].OldestMS
		at = max(p.Sets.After(at), p.Sets.Newest(func(s *Set) bool { return s.TimeMS-p.MaxAge.SlackMS() <= oldestMS }))
		for p.Sets[at].OldestMS == oldestMS && p.Sets.After(at) >= 0 {
			at = p.Sets.After(at)
		}

		if bytes := p.Sets[at].Bytes(); p.kept[at] == "" && bytes <= room {
			p.grant(Hold{at, Step, Named, "history-max-age will let history begin with it"}, start)
			room -= bytes
		}
	}
	return room
}
