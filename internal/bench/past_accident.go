package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// AccidentOptions configure Accident.
type AccidentOptions struct {
	Scenario string // one of AccidentScenarios
	Writes   uint64
	Kevy     string // binary
	Against  string // another binary that gets the same directory afterwards; may be empty
	Progress *Progress
}

// AccidentScenarios are the applications and their accidents.
var AccidentScenarios = []string{"accounts", "transactions", "shared-prefix", "busy-keys", "uuids", "flush"}

// AccidentRow is what one question has cost a server.
type AccidentRow struct {
	Server   string  `json:"server"`
	Question string  `json:"question"`
	CPU      float64 `json:"cpu_seconds"`
	Bytes    int64   `json:"bytes_read"`
	OfLog    float64 `json:"share_of_log"`
	WaitMS   float64 `json:"longest_wait_ms"` // of another client meanwhile
}

// AccidentResult is what Accident has measured.
type AccidentResult struct {
	LogBytes     int64         `json:"log_bytes"`
	SummaryBytes int64         `json:"summary_bytes"`
	Rows         []AccidentRow `json:"rows"`
}

// Table returns the result as text.
func (r AccidentResult) Table() *Table {
	t := &Table{Head: []string{"server", "question", "CPU s", "MB", "% of the log", "longest wait ms"}}
	for _, x := range r.Rows {
		t.Add(x.Server, x.Question, Number(x.CPU), Number(float64(x.Bytes)/1e6), Number(100*x.OfLog), Number(x.WaitMS))
	}
	summaries := float64(r.SummaryBytes)
	t.Add("", "size of the summaries", "", Number(summaries/1e6), Number(100*ratio(summaries, float64(r.LogBytes))), "")
	return t
}

// Accident lets a script delete keys early in a long, compressed log. After a restart it measures
// the questions that lead to the undo, and checks their answers.
func Accident(ctx context.Context, o AccidentOptions) (res AccidentResult, err error) {
	if !slices.Contains(AccidentScenarios, o.Scenario) {
		return res, fmt.Errorf("scenario %q: want one of %s", o.Scenario, strings.Join(AccidentScenarios, ", "))
	}
	flags := []string{"--log-seal-after", "0", "--history-max-size", "1000gb"}
	t, err := Open(o.Kevy, flags...)
	if err != nil {
		return res, err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	app := newShop(o.Scenario)
	if err := app.run(ctx, t.Addr, o.Writes, o.Progress); err != nil {
		return res, err
	}
	res.LogBytes = sizeOfFiles(t.server.Dir(), "*.seg") + sizeOfFiles(t.server.Dir(), "*.sealed")
	res.SummaryBytes = sizeOfFiles(t.server.Dir(), "*.summary.tmp")

	for _, s := range [][2]string{{"kevy", o.Kevy}, {"other", o.Against}} {
		if s[1] == "" {
			continue
		}
		if err := t.server.Stop(); err != nil {
			return res, err
		}
		server, err := Start(s[0], s[1], t.dir, KevyCommand(flags...))
		if err != nil {
			return res, err
		}
		t.server = server
		for _, q := range app.questions() {
			o.Progress.Say("past: %s: %s", s[0], q.name)
			row, err := q.measure(ctx, server)
			if err != nil {
				return res, fmt.Errorf("%s: %s: %w", s[0], q.name, err)
			}
			row.OfLog = ratio(float64(row.Bytes), float64(res.LogBytes))
			res.Rows = append(res.Rows, row)
		}
	}
	o.Progress.Clear()
	return res, nil
}

// sizeOfFiles returns the size of some files of all shards.
func sizeOfFiles(dir, pattern string) (size int64) {
	names, _ := filepath.Glob(filepath.Join(dir, "shard-*", pattern)) // the pattern is valid
	for _, name := range names {
		if info, err := os.Stat(name); err == nil {
			size += info.Size()
		}
	}
	return size
}

// question is a command about the past, with a text that its reply must have.
type question struct {
	name string
	args []string
	want string
}

func (s *shop) questions() []question {
	plan := func(name string, changes int, args ...string) question {
		return question{name, append([]string{"PAST.UNDO", "DRYRUN"}, args...), fmt.Sprint("changes ", changes, " ")}
	}
	verb, changes := "DEL", victims
	if s.scenario == "flush" {
		verb, changes = "FLUSHALL", 1
	}
	all := []question{
		{"history of a day", []string{"PAST.ACTIVITY", "SINCE", "-24h", "COUNT", "0"}, "command " + verb},
		{"history of a key", []string{"PAST.LOG", s.victim(7), "COUNT", "10"}, s.victim(7)},
		{"the console's chart", []string{"PAST.INFO", "-24h", "now", "COUNT", "120", "WRITERS"}, "client"},
		plan("undo by span and writer", changes, "SINCE", s.before, "UNTIL", s.after, "ADDR", s.culprit, "COMMAND", verb),
		plan("undo by writer", changes, "SINCE", "-24h", "ADDR", s.culprit),
	}
	if prefix, ok := strings.CutSuffix(s.victim(7), "account:7"); ok && verb == "DEL" {
		all = append(all,
			plan("undo by command and prefix", changes, "SINCE", "-24h", "COMMAND", "DEL", "PREFIX", prefix+"account:"),
			plan("undo of one command", 1, "COMMAND", "DEL "+s.victim(7)))
	}
	return all
}

// measure asks an idle server.
func (q question) measure(ctx context.Context, s *Server) (row AccidentRow, err error) {
	c, err := dial(s.Addr)
	if err != nil {
		return row, err
	}
	defer c.close()
	defer context.AfterFunc(ctx, c.close)()

	// After its start, a server indexes the newest segments.
	bytesRead := func() int64 {
		n, _ := procNumber(s.PID(), "io", "rchar") // 0 on a system without /proc
		return n
	}
	for last := int64(-1); bytesRead() > last+64<<10; time.Sleep(300 * time.Millisecond) {
		last = bytesRead()
	}

	clock, before := startCPU(s.PID()), bytesRead()
	longestWait := watchWaits(ctx, s.Addr)
	c.out = appendCommand(c.out, q.args...)
	if err := errors.Join(c.send(), c.nc.SetDeadline(time.Time{})); err != nil {
		return row, err
	}
	reply, err := c.value(0)
	wait, waitErr := longestWait()
	used := clock.per(1).Server / 1e6
	if text := fmt.Sprint(reply); err == nil && !strings.Contains(text, q.want) {
		err = fmt.Errorf("%w: want %q in %.2000s", errReply, q.want, text)
	}
	return AccidentRow{
		Server: s.Name, Question: q.name, CPU: used, Bytes: bytesRead() - before, WaitMS: wait.Seconds() * 1000,
	}, errors.Join(err, waitErr)
}

// watchWaits sends a command that locks all shards again and again, until stop is called.
func watchWaits(ctx context.Context, addr string) (stop func() (longest time.Duration, err error)) {
	ctx, cancel := context.WithCancel(ctx)
	var longest time.Duration
	var running sync.WaitGroup
	c, err := dial(addr)
	if err == nil {
		running.Go(func() {
			defer c.close()
			for ; err == nil && ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
				began := time.Now()
				_, err = c.do("DBSIZE")
				longest = max(longest, time.Since(began))
			}
		})
	}
	return func() (time.Duration, error) {
		cancel()
		running.Wait()
		return longest, err
	}
}
