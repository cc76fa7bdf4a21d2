package tight

import (
	"errors"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

// tiny returns the options with the least data.
func tiny(t *testing.T) Options {
	t.Helper()
	path, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	return Options{Kevy: path, Data: minData, Size: 4096, Shards: 2, Rate: 200}
}

// TestJobs sets no limit, because a server that is built for the race detector exceeds it.
func TestJobs(t *testing.T) {
	tier.Long(t)
	o := tiny(t)
	o.Cells = "/unlimited"
	r, err := Run(t.Context(), o)
	if err := errors.Join(err, r.Err()); err != nil || len(r.Rows) != len(jobs) {
		t.Fatalf("%d rows: %v", len(r.Rows), err)
	}
	for _, row := range r.Rows {
		if row.Keys == 0 || row.Peak < o.Data || row.CPU <= 0 || row.Writes == 0 || row.Refused {
			t.Errorf("got %+v", row)
		}
	}
}

// TestBadJobs sends commands that do not repair the accident.
func TestBadJobs(t *testing.T) {
	tier.Long(t)
	for name, test := range map[string]struct {
		command func(string) []string
		hashes  bool
		want    string
	}{
		"only a plan":          {undo("DRYRUN"), false, errWrong.Error()},
		"later saves are lost": {restore(), true, errWrong.Error()},
		"an error":             {undo("NONSENSE"), false, "syntax error"},
	} {
		t.Run(name, func(t *testing.T) {
			o := tiny(t)
			o.Hashes = test.hashes
			bad := job{accident: deploy(oneInFifty, 1, 1), command: test.command, atomic: true}
			if _, err := runCell(t.Context(), &o, cell{job: &bad}); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want %q", err, test.want)
			}
		})
	}
}

// TestLostWrite: later writes to the same key do not hide a lost one.
func TestLostWrite(t *testing.T) {
	tier.Long(t)
	c, err := bench.Connect(proc.ForTest(t).Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	a := application{size: minSize, client: c, expected: map[string]string{}}
	if err := errors.Join(a.visit(), a.check()); err != nil {
		t.Fatal(err)
	}
	_, err = c.Ask("FLUSHALL")
	for range visitors {
		err = errors.Join(err, a.visit())
	}
	if got := a.check(); err != nil || !errors.Is(got, errLost) {
		t.Errorf("got %v and %v", got, err)
	}
}

func TestVerdicts(t *testing.T) {
	for _, test := range []struct {
		limited Row
		err     error
		outcome string
		ratio   float64
	}{
		{Row{Peak: 100, CPU: 3}, nil, "ok", 1.5},
		{Row{Peak: 101, CPU: 3}, nil, "FAILED", 0},
		{Row{Peak: 100, CPU: 3}, errWrong, "FAILED", 0},
		{Row{Peak: 100, CPU: 3, Refused: true}, nil, "refused", 0},
		{Row{Peak: 101, CPU: 3, Refused: true}, nil, "FAILED", 0},
	} {
		r := Result{Data: 50, Limit: 100}
		r.add(cell{&jobs[0], false}, Row{Peak: 200, CPU: 2}, nil)
		r.add(cell{&jobs[0], true}, test.limited, test.err)
		shown := r.Table().Rows[1]
		if shown[len(shown)-1] != test.outcome || r.Rows[1].CPURatio != test.ratio ||
			(r.Err() != nil) != (test.outcome == "FAILED") {
			t.Errorf("%+v: got %v and %v", test, shown, r.Err())
		}
	}
}

func TestBadOptions(t *testing.T) {
	for want, change := range map[string]func(*Options){
		"matches no cell": func(o *Options) { o.Cells = "^nothing" },
		"--cells:":        func(o *Options) { o.Cells = "(" },
		"--size must":     func(o *Options) { o.Size = 0 },
		"--data must":     func(o *Options) { o.Size = mb },
		"--rate must":     func(o *Options) { o.Rate = math.NaN() },
	} {
		o := Options{Data: minData, Size: minSize, Rate: 1}
		change(&o)
		if _, err := Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
