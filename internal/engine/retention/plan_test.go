package retention

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

const (
	hourMS = 3_600_000
	day    = 24 * time.Hour
)

func newSet(id string, ms, bytes int64) Set {
	set := snapshot.Set{ID: id, TimeMS: ms, Shards: []snapshot.ShardSet{{Bytes: bytes, Offset: uint64(ms)}}}
	return Set{Set: set, Reachable: true, Ancestor: true}
}

// Without History, each decision is that of the released planner. With History, the exact history
// begins at the same set as long as sets cost nothing: only paying for steps makes a difference.
func TestAgreesWithReleasedPlan(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	hours := func() time.Duration { return time.Duration(r.IntN(2)*r.IntN(60)) * time.Hour }
	for range 5000 {
		in := Input{
			Count: r.IntN(4), Time: hours(), LogTime: hours(), LogBytes: r.Int64N(2) * r.Int64N(900),
			History: hours(), MaxBytes: r.Int64N(1500), Elastic: r.IntN(2) == 0,
		}
		var old []snapshot.Candidate
		for n, i := 1+r.IntN(15), 0; i < n; i++ {
			s := newSet(strconv.Itoa(i), in.NowMS, 0)
			s.InUse = i == n-1
			s.Reachable, s.BeforeFlush = s.InUse || r.IntN(8) > 0, r.IntN(8) == 0
			s.AllBytes, s.LogBytes = int64(100*(n-i)), int64(50*(n-i))
			in.Sets, old = append(in.Sets, s), append(old, s.Candidate)
			in.NowMS += r.Int64N(10 * hourMS)
		}
		for i := in.reach(in.History, 0); i >= 0; i = in.Sets.After(i) {
			if old[i].BeforeFlush {
				in.Holds = append(in.Holds, Hold{i, SetAndLog, Exempt, "flush"})
			}
		}

		want, start, _ := snapshot.Plan(old, snapshot.Keep{ //nolint:staticcheck // the released rules
			Count: in.Count, Time: in.Time, LogTime: in.LogTime, LogBytes: in.LogBytes, History: in.History,
			Most: in.MaxBytes, Flushes: in.Elastic,
		}, in.NowMS)
		if got := Decide(in); got.Start != start || (in.History == 0 && !slices.Equal(got.Decisions, want)) {
			t.Fatalf("%+v:\ngot %d, %v\nwant %d, %v", in, got.Start, got.Decisions, start, want)
		}
	}
}

func TestLimitsBreakHolds(t *testing.T) {
	in := Input{NowMS: 10 * hourMS, History: day, MaxBytes: 1, Elastic: true}
	for i := range int64(4) {
		s := newSet(strconv.FormatInt(i, 10), i*hourMS, 10)
		s.AllBytes, s.InUse = 100*(3-i), i == 3
		in.Sets = append(in.Sets, s)
	}
	erasure := Erasure(in.Sets, []log.Cursor{{Offset: hourMS}})
	for name, c := range map[string]struct {
		hold   Firmness
		limits []Limit
		pin    int
		why    removal.Reason // the oldest set goes
	}{
		"size":                  {Wanted, nil, 3, removal.Size},
		"a flush":               {Exempt, nil, 0, ""},
		"a flush, short disk":   {Exempt, []Limit{in.Disk(150, Named)}, 2, removal.Disk},
		"an audit, short disk":  {Firm, []Limit{in.Disk(150, Named)}, 0, ""},
		"an audit, a full disk": {Firm, []Limit{in.Disk(0, Firm)}, 3, removal.Disk},
		"an audit, an erasure":  {Firm, []Limit{erasure}, 1, removal.Forget},
	} {
		in.Holds, in.Limits = []Hold{{0, SetAndLog, c.hold, "test"}}, c.limits
		plan, why := Decide(in), removal.Reason("")
		if !plan.Decisions[0].Keep {
			why = plan.Removals[0].Reason
		}
		if plan.Pin != c.pin || why != c.why || !plan.Decisions[3].Keep {
			t.Errorf("%s: %+v", name, plan)
		}
	}
}

// model is a store under a steady load that obeys each plan.
type model struct {
	Input
	setBytes int64
	daily    int64 // bytes of log
	every    int64 // other rules take a snapshot after so much log
}

// run calls check after each snapshot of three days, with the log before and after the plan.
func (m *model) run(check func(plan *Plan, before, after int64)) {
	m.Sets = Sets{newSet("", m.NowMS, 0)}
	plan := Decide(m.Input)
	for end := m.NowMS + 3*24*hourMS; m.NowMS < end; {
		grown := min(m.every, plan.DueBytes+plan.DueBytes/16)
		m.NowMS += grown * 24 * hourMS / m.daily
		for i := range m.Sets {
			m.Sets[i].AllBytes += grown
			m.Sets[i].InUse = false
		}
		s := newSet(strconv.FormatInt(m.NowMS, 10), m.NowMS, m.setBytes)
		s.InUse = true
		m.Sets = append(m.Sets, s)

		plan = Decide(m.Input)
		check(&plan, m.Sets[m.Sets.After(-1)].AllBytes, m.Sets[plan.Start].AllBytes)
		for i := range plan.Start {
			m.Sets[i].Reachable = false
		}
		m.Sets = slices.DeleteFunc(m.Sets, func(s Set) bool {
			return slices.ContainsFunc(plan.Removals, func(r Removal) bool { return r.ID == s.ID })
		})
	}
}

func TestStepsAndMoments(t *testing.T) {
	const limit = 1 << 30
	r := rand.New(rand.NewPCG(2, 2))
	for range 30 {
		share := []int64{50, 50, 100, 5000, 20, 8, 3}[r.IntN(7)]
		m := model{setBytes: limit / share, daily: limit + r.Int64N(8*limit)}
		m.every = m.setBytes + limit/100 + r.Int64N(limit/10)
		m.Policy = Policy{Count: 2, History: day, MaxBytes: limit}
		m.run(func(plan *Plan, before, after int64) {
			sets := int64(len(plan.Decisions) - len(plan.Removals) - m.Count)
			moments := int64(len(plan.Moments))
			if after+sets*m.setBytes > limit || moments > 8 || moments*m.setBytes > limit/4 {
				t.Fatalf("1/%d: %d of log, %d sets, %d moments", share, after, sets, moments)
			}
			if share < 50 {
				if after < before && after < limit/4 {
					t.Fatalf("1/%d, every %d: only %d of log are left", share, m.every, after)
				}
				return
			}
			if after < before && (before-after > before/4 || after < limit/2) {
				t.Fatalf("1/%d, every %d: the log falls from %d to %d", share, m.every, before, after)
			}
			oldestMS := slices.Min(append(plan.Moments, m.Sets[plan.Start].TimeMS))
			if m.NowMS > 24*hourMS && m.NowMS-oldestMS < 18*hourMS {
				t.Fatalf("1/%d: at %d the moments are %v", share, m.NowMS, plan.Moments)
			}
		})
	}
}

// The size that a short history names is enough for the whole time.
func TestNeededBytesSuffice(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 3))
	for range 30 {
		m := model{daily: 1 << 30, setBytes: 1 << (18 + r.IntN(10))}
		m.every = m.setBytes + 1<<23 + r.Int64N(1<<28)
		m.Policy = Policy{Count: 2, History: day, MaxBytes: 1 << 29}
		m.run(func(*Plan, int64, int64) {})

		m.MaxBytes = m.NeededBytes(func(s *Set) int64 { return s.AllBytes })
		if m.MaxBytes > m.daily*5/4+40*m.setBytes {
			t.Errorf("sets of %d need %d", m.setBytes, m.MaxBytes)
		}
		m.run(func(plan *Plan, _, _ int64) {
			if plan.Reason != removal.Retention {
				t.Fatalf("sets of %d, every %d: %d is too little", m.setBytes, m.every, m.MaxBytes)
			}
		})
	}
}
