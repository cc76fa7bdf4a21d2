package activity

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

const (
	start = int64(1_800_000_000_000)
	end   = start + 20*minute
	then  = end - 3*minute + 990 // the time of an accident, just before a bucket ends
)

// world is a log in memory.
type world []change

func port(n int) history.Sender {
	return history.Sender{Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, 1}), uint16(n))}
}

// write adds n changes such as "DEL sess:", one in each millisecond.
func (w *world) write(ms int64, n int, by history.Sender, line string) {
	verb, prefix, _ := strings.Cut(line, " ")
	c := change{command: log.CommandNamed(verb), by: by, changes: 1, weight: 1, shape: []byte(prefix + "*")}
	c.op = effect.Op(max(slices.Index(familyOfEffect[:], c.command.Family()), 0))
	switch verb {
	case "FLUSHALL":
		c.event = Flush
	case "copy":
		c.cause, c.op = log.ByCopy, map[string]effect.Op{"DEL": effect.Del, "RPUSH": effect.RPush}[prefix]
		c.event, c.copyID = Copy, uint64(ms)
	case "PAST.UNDO":
		c.cause, c.by.Client = log.ByRestore, "undo:1-0000"
	}
	if c.event != "" {
		c.db, c.shape = history.AllDatabases, anyShape
	}
	for i := range n {
		c.ms = ms + int64(i)
		if c.event == "" {
			c.key = fmt.Append(nil, prefix, c.ms%997)
		}
		*w = append(*w, c)
	}
}

// application returns the writes of a pool that reconnects every five minutes, and of a cron job.
func application(seed uint64) (w world) {
	random := rand.New(rand.NewPCG(seed, 0))
	for i, line := range []string{"SET sess:", "EXPIRE rate:", "DEL sess:", "DEL lock:", "HSET rare:"} {
		pause := []float64{30, 100, 200, 500, 40_000}[i]
		for ms := start; ms < end; ms += int64(random.ExpFloat64() * pause) {
			w.write(ms, 1, port(100+random.IntN(4)+4*int((ms-start)/(5*minute))), line)
		}
	}
	for ms := start + 30*second; ms < end; ms += minute {
		w.write(ms, 200+random.IntN(100), port(200+random.IntN(100)), "DEL tmp:")
	}
	return w
}

func (w world) read(s span, _ func(*change) bool, visit func(*change)) error {
	for i := range w {
		if s.has(w[i].ms) {
			visit(&w[i])
		}
	}
	return nil
}

func (w world) rows() []Row {
	rows, _ := newSurvey(&Query{}, w.read, start, span{end - defaultSpan, end}).rows(context.Background())
	return rows
}

// unusual has a line for each unusual row, with its times counted from then.
func unusual(rows []Row) (lines []string) {
	for _, r := range rows {
		if r.Unusual != "" {
			undo := strings.ReplaceAll(strings.Join(r.Undo[4:], " "), "10.0.0.1", "H")
			lines = append(lines, fmt.Sprintf("%s %d %d..%d %s", r.Unusual, r.Changes, r.FirstMS-then, r.LastMS-then, undo))
		}
	}
	return lines
}

func TestQuietTimeHasNoUnusualRow(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(20) {
		if rows := application(seed).rows(); len(rows) != 6 || len(unusual(rows)) > 0 {
			t.Errorf("seed %d: %d rows, unusual: %q", seed, len(rows), unusual(rows))
		}
	}
}

// TestTrimsOfAStream lets XTRIM begin long after the application, as when a stream reaches its cap.
func TestTrimsOfAStream(t *testing.T) {
	for name, c := range map[string]struct {
		keys                 string
		trims, apart, weight int64
		unusual              bool
	}{
		"rare trims that end":     {"events:", 58, 2000, 1, false},
		"a trim for each entry":   {"events:", 8000, 20, 1, false},
		"more trims than entries": {"events:", 500, 1, 1, true},
		"large trims":             {"events:", 58, 2000, 500, true},
		"streams that rest":       {"orders:", 58, 2000, 1, true},
	} {
		var w world
		for ms := start; ms < end; ms += 20 {
			w.write(ms, 1, port(7), "XADD events:")
		}
		for i := range c.trims {
			w.write(then+i*c.apart, 1, port(8), "XTRIM "+c.keys)
			w[len(w)-1].weight = c.weight
		}
		if got := unusual(w.rows()); (len(got) > 0) != c.unusual {
			t.Errorf("%s: the unusual rows are %q", name, got)
		}
	}
}

var accidents = map[string]struct {
	happen func(w *world)
	want   string
}{
	"one connection": {
		func(w *world) { w.write(then, 500, port(7), "DEL sess:") },
		"burst 500 0..499 ADDR H:7 COMMAND DEL PREFIX sess: DB 0",
	},
	"a script on the Unix socket": {
		func(w *world) { w.write(then, 500, history.Sender{}, "DEL sess:") },
		"burst 500 0..499 ADDR none COMMAND DEL PREFIX sess: DB 0",
	},
	"a connection for each key": {func(w *world) {
		for i := range 500 {
			w.write(then+10*int64(i), 1, port(1000+i), "UNLINK sess:")
		}
	}, "burst 500 0..4990 ADDR H COMMAND UNLINK EXACT PREFIX sess: DB 0"},
	"a loop over all keys": {func(w *world) {
		w.write(then, 2, port(7), "EXPIRE queue:")
		w.write(then+2, 5, port(7), "EXPIRE rate:")
		w.write(then+7, 500, port(7), "EXPIRE sess:")
	}, "new 507 0..506 ADDR H:7 COMMAND EXPIRE PREFIX queue: PREFIX rate: PREFIX sess: DB 0"},
	"a port that another connection had": {func(w *world) {
		w.write(then-4*second, 1, port(7), "SET sess:")
		w.write(then, 2, port(7), "EXPIRE queue:")
		w.write(then+2, 500, port(7), "EXPIRE sess:")
	}, "new 502 0..501 ADDR H:7 COMMAND EXPIRE PREFIX queue: PREFIX sess: DB 0"},
	"a slow beginning": {func(w *world) {
		for i := range 80 {
			w.write(then+50*int64(i), 1, port(1000+i), "UNLINK sess:")
		}
		for i := range 400 {
			w.write(then+4*second+int64(i), 1, port(2000+i), "UNLINK sess:")
		}
	}, "burst 480 0..4399 ADDR H COMMAND UNLINK EXACT PREFIX sess: DB 0"},
	"a habit that seldom fits into one second": {func(w *world) {
		for ms := start + 990; ms < end; ms += 5 * second {
			if ms != then {
				w.write(ms, 20, port(7), "SET window:")
			}
		}
		w.write(then+100, 20, port(7), "SET window:")
	}, ""},
	"batches with pauses": {func(w *world) {
		for i := range int64(6) {
			w.write(then+i*8*second, 100, port(7), "DEL sess:")
		}
	}, "burst 600 0..40099 ADDR H:7 COMMAND DEL PREFIX sess: DB 0"},
	"slow and new": {func(w *world) {
		for i := range int64(100) {
			w.write(then+i*second, 1, port(7), "HDEL user:")
		}
	}, "new 100 0..99000 ADDR H:7 COMMAND HDEL PREFIX user: DB 0"},
	"one key without a colon": {
		func(w *world) { w.write(then, 1, port(7), "DEL ") },
		"new 1 0..0 ADDR H:7 COMMAND DEL PREFIX 806 DB 0",
	},
	"far more than the cron job": {
		func(w *world) { w.write(then, 5000, port(7), "DEL tmp:") },
		"burst 5000 0..4999 ADDR H:7 COMMAND DEL PREFIX tmp: DB 0",
	},
	"a test suite": {func(w *world) {
		for i := range int64(4) {
			w.write(then+i*second, 1, port(7), "FLUSHALL")
			w.write(then+i*second+1, 2, port(7), "SET user:")
		}
	}, "flush 4 0..3000 ADDR H:7"},
	"the application clears its cache twice": {
		func(w *world) { w.write(then, 2, port(112), "FLUSHALL") },
		"flush 2 0..1 ADDR H:112 COMMAND FLUSHALL",
	},
	"again after an undo": {func(w *world) {
		w.write(then, 1, port(7), "FLUSHALL")
		w.write(then+100, 1, port(8), "PAST.UNDO")
		w.write(then+200, 1, port(9), "FLUSHALL")
	}, "flush 1 200..200 ADDR H:9 COMMAND FLUSHALL; flush 1 0..0 ADDR H:7 COMMAND FLUSHALL"},
	"Redis comes back empty": {func(w *world) {
		w.write(then, 100, history.Sender{}, "copy DEL")
		w.write(then+second, 100, history.Sender{}, "SET cache:")
		w.write(then+9*second, 1, history.Sender{}, "copy RPUSH")
	}, "copy 100 0..99 CAUSE copy; copy 1 9000..9000 CAUSE copy; " +
		"new 100 1000..1099 ADDR none COMMAND SET PREFIX cache: DB 0"},
}

func TestAccidents(t *testing.T) {
	usual := application(1)
	for name, c := range accidents {
		w := slices.Clone(usual)
		c.happen(&w)
		if got := strings.Join(unusual(w.rows()), "; "); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
	}
}

// TestTablesAreBounded: every write has its own connection, name and prefix.
func TestTablesAreBounded(t *testing.T) {
	tier.Long(t)
	var w world
	const writes = 5 * mostTallies
	for i := range writes {
		by := port(1 + i%60_000)
		by.Client = fmt.Sprint(i)
		w.write(then+int64(i/10), 1, by, fmt.Sprintf("SET p%d:", i))
	}
	s := newSurvey(&Query{}, w.read, start, span{end - defaultSpan, end})
	rows, _ := s.rows(t.Context())
	var counted int64
	for _, r := range rows {
		counted += r.Changes
	}
	if len(s.kinds) > 2*mostShapes+1 || len(rows) > 3*mostTallies || counted != writes {
		t.Errorf("%d kinds and %d rows have %d changes", len(s.kinds), len(rows), counted)
	}
}

// A server that stops waits for its watcher's survey, also after the survey has read the log.
func TestCanceledSurveyBlamesNobody(t *testing.T) {
	w := application(1)
	w.write(then, 300, port(7), "DEL sess:")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	rows, err := newSurvey(&Query{}, w.read, start, span{end - defaultSpan, end}).rows(ctx)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %q, %v", unusual(rows), err)
	}
}

func TestJoin(t *testing.T) {
	a, b := application(1), application(2)
	a.write(then, 300, port(7), "DEL sess:")
	b.write(then+300, 200, port(8), "DEL sess:")
	rows := Join([][]Row{a.rows(), b.rows()})
	want := []string{"burst 500 0..499 ADDR H:7 ADDR H:8 COMMAND DEL PREFIX sess: DB 0"}
	times := []string{"SINCE", history.FormatMS(then - 1), "UNTIL", history.FormatMS(then + 499)}
	if len(rows) != 7 || !slices.Equal(unusual(rows), want) || !slices.Equal(rows[0].Undo[:4], times) {
		t.Errorf("got %+v", rows)
	}
}

func TestJoinTakesASmallShare(t *testing.T) {
	large, small := application(1), application(2)
	large.write(then, 100, port(7), "EXPIRE cart:")
	small.write(then+100, 5, port(8), "EXPIRE cart:")
	habitual := application(3)
	habitual.write(then-60_000, 1, port(9), "EXPIRE cart:")
	habitual.write(then, 1, port(9), "EXPIRE cart:")

	rows := Join([][]Row{small.rows(), large.rows()})
	want := "new 105 0..104 ADDR H ADDR H:7 COMMAND EXPIRE"
	if got := unusual(rows); len(rows) != 7 || len(got) != 1 || !strings.HasPrefix(got[0], want) {
		t.Errorf("%d rows, of which %q are unusual", len(rows), got)
	}
	if rows = Join([][]Row{habitual.rows(), large.rows()}); rows[0].Changes != 100 {
		t.Errorf("beside a group that had such changes before: %+v", rows[0])
	}
}
