package tight

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/client"
)

// trial is the run of one cell.
type trial struct {
	shape
	o             *Options
	job           *job
	pid           int
	admin, deploy bench.Client
	app           application

	items  int    // how many there are
	before string // a point between the filling and the accident
	hit    int    // the accident has changed the items below this number
	// The version of these items before the job, and after it.
	broken, repaired version
}

// runCell starts a server, measures the cell's job, and stops the server.
func runCell(ctx context.Context, o *Options, c cell) (row Row, err error) {
	server, err := bench.Open(o.Kevy, o.serverFlags(c)...)
	if err != nil {
		return row, err
	}
	defer func() { err = errors.Join(err, server.Close()) }()

	s := shape{o.Size, o.Hashes}
	t := &trial{shape: s, o: o, job: c.job, pid: server.PID}
	t.app = application{shape: s, cache: c.job.cache, expected: map[string]string{}}
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	for _, conn := range []*bench.Client{&t.admin, &t.deploy, &t.app.client} {
		if *conn, err = bench.Connect(server.Addr); err != nil {
			return row, err
		}
		context.AfterFunc(ctx, conn.Close)
	}

	if err := t.prepare(); err != nil {
		return row, fmt.Errorf("before the job: %w", err)
	}
	return t.measure()
}

// batch returns how many commands go into a pipeline. Its buffers count for maxmemory.
func (t *trial) batch() int { return max(1, int(min(t.o.Data/200, 256<<10))/t.size) }

// send pipelines a command for each number from first to before end. If check is not nil, it gets
// each reply.
func (t *trial) send(c bench.Client, first, end int, command func(int) []string, check func(int, any) error) error {
	var commands [][]string
	for ; first < end; first += len(commands) {
		commands = commands[:0]
		for n := first; n < min(first+t.batch(), end); n++ {
			commands = append(commands, command(n))
		}
		replies, err := c.AskAll(commands)
		for i := 0; check != nil && err == nil && i < len(replies); i++ {
			err = check(first+i, replies[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// info returns a number of INFO.
func (t *trial) info(section, field string) (int64, error) {
	reply, err := t.admin.Ask("INFO", section)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(client.ParseInfo(reply)[field], 10, 64)
}

// fill writes items until the server has the size of the data. Beside a cache there are only a few.
func (t *trial) fill() error {
	save := func(n int) []string { return t.save(n, version{}) }
	if t.job.cache {
		t.items = min(deletions, int(t.o.Data/4)/t.size)
		if err := t.send(t.admin, 0, t.items, save, nil); err != nil {
			return err
		}
		return t.fillCache()
	}
	for ; ; t.items += t.batch() {
		used, err := t.info("memory", "used_memory")
		if err != nil || used >= t.o.Data {
			return err
		}
		if err := t.send(t.admin, t.items, t.items+t.batch(), save, nil); err != nil {
			return err
		}
	}
}

// fillCache adds pages until the server evicts.
func (t *trial) fillCache() error {
	earlier, err := t.info("stats", "evicted_keys")
	for evicted := earlier; err == nil && evicted == earlier; t.app.pages += t.batch() {
		if err = t.send(t.admin, t.app.pages, t.app.pages+t.batch(), t.page, nil); err == nil {
			evicted, err = t.info("stats", "evicted_keys")
		}
	}
	return err
}

// prepare fills the server, and causes the accident.
func (t *trial) prepare() error {
	if _, err := t.deploy.Ask("CLIENT", "SETNAME", deployName); err != nil {
		return err
	}
	if err := t.fill(); err != nil {
		return err
	}
	if t.items < oneInFifty {
		return fmt.Errorf("--data has room for only %d items", t.items)
	}
	if _, err := t.admin.Await("SAVE"); err != nil {
		return err
	}

	// No write may share the point's millisecond.
	const gap = 20 * time.Millisecond
	time.Sleep(gap)
	t.before = time.Now().UTC().Format("2006-01-02T15:04:05.000Z")
	time.Sleep(gap)
	return t.job.accident(t)
}

// measure runs the job beside the application, and checks what it has left.
func (t *trial) measure() (Row, error) {
	row := Row{Keys: t.hit}
	cpu, err := bench.CPU(t.pid)
	if err := errors.Join(err, bench.ResetPeakRSS(t.pid)); err != nil {
		return row, err
	}

	began, stop := time.Now(), t.app.start(t.o.Rate)
	reply, jobErr := t.admin.Await(t.job.command(t.before)...)
	row.Seconds = time.Since(began).Seconds()
	appErr := stop()
	total, cpuErr := bench.CPU(t.pid)
	row.Peak, err = bench.PeakRSS(t.pid)
	if err := errors.Join(cpuErr, err); err != nil {
		return row, errors.Join(jobErr, err)
	}
	row.CPU, row.Writes = (total - cpu).Seconds(), t.app.writes

	refusal, _ := errors.AsType[bench.ReplyError](jobErr)
	row.Refused = t.job.atomic && strings.HasPrefix(string(refusal), "OOM ")
	switch {
	case row.Refused:
		jobErr = t.checkItems(t.broken)
	case jobErr == nil:
		jobErr = errors.Join(t.checkItems(t.repaired), t.checkCount(reply))
	}
	if appErr == nil {
		appErr = t.app.check()
	}
	return row, errors.Join(jobErr, appErr)
}

var errWrong = errors.New("the keys are wrong")

// checkItems reads all items. Those that were hit must have ofHit, the others their first version.
func (t *trial) checkItems(ofHit version) error {
	return t.send(t.admin, 0, t.items, t.load, func(n int, reply any) error {
		want := ofHit
		if n >= t.hit {
			want = version{}
		}
		if t.is(reply, n, want) {
			return nil
		}
		return fmt.Errorf("%w: %s is %.60q, want the price %s and the stock %s", errWrong,
			key(itemPrefix, n), fmt.Sprint(reply), want.price(), want.stock())
	})
}

// checkCount returns an error unless the job says that it has changed the keys of the accident.
func (t *trial) checkCount(reply any) error {
	changed, isNumber := reply.(int64)
	if !isNumber {
		changed, _ = respmap.Field(reply, "keys").(int64)
	}
	if changed != int64(t.hit) {
		return fmt.Errorf("the job reports %d changed keys, want %d", changed, t.hit)
	}
	return nil
}
