package incident

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/activity"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var (
	firstSeed = flag.Uint64("incident.seed", 0, "the seed of the first generated case, and of the day")
	caseCount = flag.Int("incident.cases", 0, "generated cases in each place; 0 depends on the tier")
)

// What the victims are, for each id.
const (
	sessions   = "SET @sess good EX 86400"
	prices     = "SET @price 100"
	users      = "HSET @user name Ada plan pro"
	inboxes    = "RPUSH @inbox a b c"
	tags       = "SADD @tags a b c"
	scores     = "ZADD @score 1 a 2 b 3 c"
	streams    = "XADD @feed 1-1 f a; XADD @feed 2-1 f b"
	longList   = "LPUSH @queue0 old#"
	longHash   = "HSET @stock0 item# 5"
	longSet    = "SADD @tags0 tag#"
	longZSet   = "ZADD @delayed0 # old#"
	longStream = "XADD @events0 1-# f a"
)

// accidents has what is sent for each id. Commands without an id are sent once.
var accidents = []struct{ victims, harm string }{
	{sessions, "DEL @sess"},
	{sessions, "UNLINK @sess"},
	{sessions, "GETDEL @sess"},
	{sessions, "EXPIRE @sess 10"},
	{sessions, "PERSIST @sess"},
	{sessions, "SET @sess garbage"},
	{sessions + "; " + users, "DEL @sess; DEL @user"},
	{sessions + "; " + longList, "EXPIRE @sess 10; EXPIRE @queue0 10"},
	{prices, "MSET @price 0"},
	{prices, "INCRBY @price 900"},
	{prices, "SETRANGE @price 0 9"},
	{prices, "RENAME @price @archive"},
	{prices, "MOVE @price 1"},
	{users, "DEL @user"},
	{users, "EXPIRE @user 10"},
	{users, "HDEL @user plan"},
	{users, "HEXPIRE @user 600 FIELDS 1 plan"},
	{users, "HSET @user plan null"},
	{users, "SET @user garbage"},
	{users, "DEL @user; HSET @user plan free"},
	{inboxes, "UNLINK @inbox"},
	{inboxes, "EXPIRE @inbox 60"},
	{inboxes, "LTRIM @inbox 0 0"},
	{inboxes, "LREM @inbox 0 b"},
	{inboxes, "LSET @inbox 0 x"},
	{tags, "SREM @tags a b"},
	{tags, "SPOP @tags 3"},
	{tags, "EXPIRE @tags 10"},
	{tags, "SINTERSTORE @tags @tags @none"},
	{scores, "ZREM @score a"},
	{scores, "ZADD @score 0 a 0 b"},
	{scores, "ZPOPMAX @score 2"},
	{scores, "EXPIRE @score 10"},
	{streams, "XDEL @feed 1-1"},
	{streams, "XTRIM @feed MAXLEN 1"},
	{streams, "EXPIRE @feed 10"},
	{longList, "DEL @queue0"},
	{longList, "LTRIM @queue0 0 9"},
	{longList, "RPOP @queue0 150"},
	{longList, "EXPIRE @queue0 10"},
	{longHash, "UNLINK @stock0"},
	{longHash, "HSET @stock0 item# 0"},
	{longSet, "SREM @tags0 tag#"},
	{longSet, "DEL @tags0"},
	{longZSet, "ZREM @delayed0 old#"},
	{longZSet, "ZREMRANGEBYRANK @delayed0 5 -1"},
	{longStream, "XTRIM @events0 MAXLEN 5"},
	{longStream, "DEL @events0"},
	{users, "FLUSHALL SYNC"},
}

var senders = []string{"one connection", "a pool", "one for each key", "batches", "transactions", "a script"}

// doHarm sends the commands of an accident, and returns when they have run. steps has those of each
// id.
func (w *world) doHarm(sender string, steps [][][]string) {
	host := []int{1, 99}[w.IntN(2)] // that of the application, or another one
	pool := []netip.AddrPort{w.connect(host)}
	for sender == "a pool" && len(pool) < 10 {
		pool = append(pool, w.connect(host))
	}
	if sender == "a script" {
		steps = [][][]string{slices.Concat(steps...)}
	}
	if n := 1 + 20*w.IntN(2); sender == "transactions" {
		var joined [][][]string
		for some := range slices.Chunk(steps, n) {
			joined = append(joined, slices.Concat(some...))
		}
		steps = joined
	}

	ms, stepMS := 1.0, math.Pow(10, 2.3*w.Float64()-1.3) // from a pipeline to a process for each key
	batch, restMS := 50+w.IntN(150), 1000+w.IntN(7000)
	for i, step := range steps {
		m := message{from: pool[w.IntN(len(pool))], bad: true, script: sender == "a script"}
		if sender == "one for each key" {
			m.from = w.connect(host)
		}
		if ms += stepMS * w.ExpFloat64(); sender == "batches" && i%batch == batch-1 {
			ms += float64(restMS)
		}
		size := 1
		if m.script || sender == "transactions" {
			size = len(step)
		}
		w.after(int(ms), func() {
			for m.commands = range slices.Chunk(step, size) {
				w.send(m)
			}
		})
	}
	w.pass(int(ms))
}

// rows returns the rows of PAST.ACTIVITY. since may be nil.
func (s *store) rows(since *history.Point) []activity.Row {
	q := &activity.Query{Since: since, Count: activity.DefaultCount, Viewer: history.Viewer{DB: history.AllDatabases}}
	rows, err := activity.List(s.t.Context(), s.past(), q)
	must(s.t, err)
	return rows
}

// undo runs a PAST.UNDO that merges.
func (s *store) undo(options ...string) *undo.Result {
	c := &past.Client{Past: s.past(), Viewer: func(db int) history.Viewer { return history.Viewer{DB: db} }}
	req, err := undo.ParseRequest(c, wire.Bytes(append([]string{"PAST.UNDO", "ONCONFLICT", "MERGE"}, options...)...))
	must(s.t, err)
	result, err := new(undo.Undoer).Undo(s.t.Context(), undo.Host{Past: c.Past}, req, &s.ticket)
	must(s.t, cmp.Or(err, s.Await(&s.ticket)))
	return result
}

// selectedOf returns how many changes of a user an undo selects.
func selectedOf(user string, r *undo.Result) (n int64) {
	for _, s := range r.Selected {
		if s.User == user {
			n += s.Changes
		}
	}
	return n
}

// verdict is what the judge says of the first row's undo.
type verdict struct{ complete, clean, warned bool }

// generatedCase lets an accident happen among the application's writes, and judges the first row.
func generatedCase(t *testing.T, seed uint64, besideRedis bool) (v verdict) {
	random := rand.New(rand.NewPCG(seed, 71))
	accident, sender := accidents[random.IntN(len(accidents))], senders[random.IntN(len(senders))]
	style := slices.Sorted(maps.Keys(keyStyles))[random.IntN(len(keyStyles))]
	w := newWorld(t, random, style, besideRedis)

	var steps [][][]string
	for _, i := range w.Perm(200 + w.IntN(800)) {
		w.write(accident.victims, len(steps)+1)
		steps = append(steps, w.commands(accident.harm, i+1))
	}
	if slices.Equal(steps[0][0], steps[1][0]) {
		steps = steps[:1]
	}
	w.serve(5 + 45*w.Float64())
	w.pass(40_000 + w.IntN(60_000))
	w.doHarm(sender, steps)
	w.pass(1000 + w.IntN(40_000))
	clear(w.due)
	w.pass(10)

	row := w.subject.rows(nil)[0]
	line := activity.CommandLine(row.UndoFlags()...)
	dryRun := append([]string{"DRYRUN"}, row.Undo...)
	plan, judged := w.subject.undo(dryRun...), w.judge.undo(dryRun...)
	review := activity.ReviewPlan(plan, w.subject.rows(new(history.AtTime(plan.FirstMS-activity.ReviewMS))))
	ideal := w.judge.undo("SINCE", "empty", "USER", "bad")

	bad, good := selectedOf("bad", judged), selectedOf("good", judged)
	v = verdict{bad == selectedOf("bad", ideal), good == 0, len(review.Left)+len(review.Doubts) > 0}
	story := fmt.Sprintf("%q by %s, %s keys: %d of %d bad changes and %d good ones are selected by the %q row %s",
		accident.harm, sender, style, bad, selectedOf("bad", ideal), good, row.Unusual, line)
	switch {
	case (!v.complete || !v.clean) && !v.warned && row.Unusual != "":
		t.Error("no warning: ", story)
	case row.Unusual == "" && bad > 0 && !v.complete:
		t.Error("a usual row has a part: ", story)
	case plan.CutTransactions > 0 || len(regexp.MustCompile(` --client-addr \S+`).ReplaceAllString(line, "")) > 400:
		t.Error("the undo cuts a transaction, or is too long: ", story)
	case !v.complete || (!v.clean && !besideRedis):
		t.Log(story)
	case !besideRedis:
		w.checkRepair(t, &row, story)
	}
	return v
}

// checkRepair runs the undo of a row. The keys must then equal those of the reference store
// w.judge, in which all bad changes are undone.
func (w *world) checkRepair(t *testing.T, row *activity.Row, story string) {
	result := w.subject.undo(row.Undo...)
	_, got := w.subject.Digest()
	if _, want := w.judge.Digest(); got != want {
		t.Error("the keys differ from the judge's: ", story)
	}
	w.pass(10)
	rows := w.subject.rows(nil)
	if result.Keys > 0 && !slices.ContainsFunc(rows, func(r activity.Row) bool { return r.UndoneBy == result.ID }) {
		t.Errorf("no row is undone: %s\n%+v", story, rows[0])
	}
}

// TestGeneratedAccidents crosses accidents, senders, styles of keys and places. With -v it lists
// the cases that the first row gets wrong.
func TestGeneratedAccidents(t *testing.T) {
	const sample = 500 // fewer cases say too little about a share
	cases := 3
	if tier.InFull(t) {
		cases = sample
	} else if tier.All(t) {
		cases = 12
	}
	cases = cmp.Or(*caseCount, cases)

	for _, place := range []string{"on kevy", "beside Redis"} {
		var complete, exact, needless int
		for i := range uint64(cases) {
			t.Run(fmt.Sprint(place, "/", *firstSeed+i), func(t *testing.T) {
				v := generatedCase(t, *firstSeed+i, place != "on kevy")
				for count, is := range map[*int]bool{
					&complete: v.complete, &exact: v.complete && v.clean, &needless: v.complete && v.clean && v.warned,
				} {
					if is {
						*count++
					}
				}
			})
		}
		t.Logf("%s: of %d cases, %d select all bad changes, %d of these no good ones, and %d of those warn all the same",
			place, cases, complete, exact, needless)

		right, percent := exact, 95
		if place != "on kevy" {
			right, percent = complete, 90
		}
		if (cases >= sample && 100*right < percent*cases) || 3*right < 2*cases {
			t.Errorf("%s: want %d%%", place, percent)
		}
	}
}

// TestRowIsUndoneWithoutItsMainKey has a row of EXPIREs on a queue and on sessions. The queue,
// after which the row is named, needs no change, so the undo changes only sessions.
func TestRowIsUndoneWithoutItsMainKey(t *testing.T) {
	if v := generatedCase(t, 728815853, false); !v.complete || !v.clean {
		t.Errorf("%+v", v)
	}
}

// TestHeuristics has generated cases that the first row gets wrong without one guess of package
// activity. A change of the generator needs new seeds.
func TestHeuristics(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		seed        uint64
		besideRedis bool
	}{
		"rush": {41, false}, "rank of a rush": {291, false}, "young habit": {18, false},
		"visitors": {29, false}, "stragglers": {43, false},
		"batches": {34, true}, "crowded": {2, true}, "other kinds": {11, true}, "manner": {52, true},
	} {
		t.Run(name, func(t *testing.T) {
			if v := generatedCase(t, c.seed, c.besideRedis); !v.complete || !v.clean {
				t.Errorf("%+v", v)
			}
		})
	}
}
