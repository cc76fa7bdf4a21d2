package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/respmap"
)

// undoDatabases is the number of databases that Undo fills.
const undoDatabases = 3

// UndoResult is what Undo has measured.
type UndoResult struct {
	UndoCase
	Resumed int64    `json:"keys_resumed"` // left to the second undo after a kill
	Merge   UndoCase `json:"merge"`        // a third of the keys was written again before the undo
}

// UndoCase is the measurement of one undo.
type UndoCase struct {
	Keys      uint64  `json:"keys"`
	Seconds   float64 `json:"seconds"`
	CPU       float64 `json:"server_cpu_s"` // also for the other clients
	Followed  float64 `json:"followed_s"`   // from the start until replica and consumer have all changes
	DataBytes int64   `json:"data_bytes"`   // used_memory of the keys
	PeakBytes int64   `json:"peak_rss_bytes"`
	Writes    float64 `json:"writes_per_second"`
	SetMaxMS  float64 `json:"slowest_set_ms"`
	PingMaxMS float64 `json:"slowest_ping_ms"`
	Sentinel  bool    `json:"sentinel"` // redis-sentinel was installed, and has watched
}

// Table returns the result as text.
func (r UndoResult) Table() *Table {
	t := &Table{Head: []string{"PAST.UNDO COMMAND FLUSHALL", "no conflicts", "merge of a third"}}
	row := func(name string, cell func(UndoCase) string) { t.Add(name, cell(r.UndoCase), cell(r.Merge)) }
	row("keys in three databases", func(c UndoCase) string { return Count(float64(c.Keys)) })
	row("keys a second", func(c UndoCase) string { return Count(ratio(float64(c.Keys), c.Seconds)) })
	row("seconds; of server CPU", func(c UndoCase) string { return Number(c.Seconds) + "; " + Number(c.CPU) })
	row("seconds until replica and consumer have all", func(c UndoCase) string { return Number(c.Followed) })
	row("data, MB", func(c UndoCase) string { return Number(float64(c.DataBytes) / 1e6) })
	row("peak memory, MB", func(c UndoCase) string { return Number(float64(c.PeakBytes) / 1e6) })
	row("other writes a second", func(c UndoCase) string { return Count(c.Writes) })
	row("slowest SET, ms", func(c UndoCase) string { return Number(c.SetMaxMS) })
	row("slowest PING, ms", func(c UndoCase) string { return Number(c.PingMaxMS) })
	row("watched by Sentinel", func(c UndoCase) string { return strconv.FormatBool(c.Sentinel) })
	t.Add("keys left after a kill", Count(float64(r.Resumed)), "")
	return t
}

// undoRun is a running Undo.
type undoRun struct {
	o                *FeedOptions
	primary, replica *Target
	digest           string // of the keys before the FLUSHALL
	writes           uint64 // of other clients during the undo
	merge            bool   // a third of the keys is written again, and the undo merges them
	result           UndoCase
	resumed          int64
}

// Undo fills three databases with o.Frames keys, sends FLUSHALL, and measures PAST.UNDO beside
// writers, a replica, Sentinel and a consumer. Then it does so again and kills the server halfway.
// On new servers it measures a merge, before which a third of the keys is written again.
//
// It fails if a digest differs, after a failover or a full copy, and if the consumer misses a
// change. It starts its servers from the binary at path, with default settings.
func Undo(ctx context.Context, path string, o FeedOptions) (UndoResult, error) {
	o.EnsureDefaults()
	defer o.Progress.Clear()
	plain, merge := &undoRun{o: &o}, &undoRun{o: &o, merge: true}
	err := plain.run(ctx, path, plain.fill, plain.watched, plain.killHalfway)
	if err == nil {
		err = merge.run(ctx, path, merge.fill, merge.watched)
	}
	return UndoResult{plain.result, plain.resumed, merge.result}, err
}

// run starts the servers, runs the steps, and stops the servers.
func (u *undoRun) run(ctx context.Context, path string, steps ...func(context.Context) error) (err error) {
	u.result.Keys = u.o.Frames
	for _, t := range []**Target{&u.primary, &u.replica} {
		if *t, err = Open(path); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, (*t).Close()) }()
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// eachBatch calls f with the keys of each batch, after it has selected their database.
func (u *undoRun) eachBatch(ctx context.Context, c *conn, doing string, f func(keys []string) error) error {
	const batch = 1000
	for first := uint64(0); first < u.o.Frames && ctx.Err() == nil; first += batch {
		u.o.Progress.Say("undo: %s, %d%%", doing, 100*first/u.o.Frames)
		var keys []string
		for i := first; i < min(first+batch, u.o.Frames); i++ {
			keys = append(keys, fmt.Sprintf("data:%0*d", keyDigits, i))
		}
		if _, err := c.do("SELECT", strconv.FormatUint(first/batch%undoDatabases, 10)); err != nil {
			return err
		}
		if err := f(keys); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// writeAgain creates every third key again with its first byte. A merge has to repeat that write on
// the former value, and so the digests of fill are right afterwards.
func (u *undoRun) writeAgain(ctx context.Context) error {
	c, err := dial(u.primary.Addr)
	if err != nil {
		return err
	}
	defer c.close()
	return u.eachBatch(ctx, c, "writing keys again", func(keys []string) error {
		for i := 0; i < len(keys); i += 3 {
			c.out = appendCommand(c.out, "SETRANGE", keys[i], "0", "v")
		}
		err := c.send()
		for i := 0; i < len(keys) && err == nil; i += 3 {
			err = c.skip()
		}
		return err
	})
}

// fill writes the keys, and attaches the replica.
func (u *undoRun) fill(ctx context.Context) error {
	c, err := dial(u.primary.Addr)
	if err != nil {
		return err
	}
	defer c.close()
	empty, err := c.info("memory", "used_memory")
	if err != nil {
		return err
	}

	value := strings.Repeat("v", u.o.Size)
	err = u.eachBatch(ctx, c, "writing the keys", func(keys []string) error {
		args := []string{"MSET"}
		for _, key := range keys {
			args = append(args, key, value)
		}
		_, err := c.do(args...)
		return err
	})
	if err != nil {
		return err
	}

	full, err := c.info("memory", "used_memory")
	before, _ := strconv.ParseInt(empty, 10, 64)
	after, _ := strconv.ParseInt(full, 10, 64)
	u.result.DataBytes = after - before
	if err == nil {
		u.digest, err = dataDigest(u.primary.Addr)
	}
	if err == nil {
		err = replicaOf(u.replica, u.primary)
	}
	if err == nil {
		err = inStep(ctx, u.primary, u.replica)
	}
	return errors.Join(err, waitSaved(ctx, u.primary.Addr))
}

// dataDigest returns the digests of the keys that fill writes.
func dataDigest(addr string) (all string, err error) {
	c, err := dial(addr)
	if err != nil {
		return "", err
	}
	defer c.close()
	for db := range undoDatabases {
		if _, err := c.do("SELECT", strconv.Itoa(db)); err != nil {
			return "", err
		}
		v, err := c.do("PREFIX.DIGEST", "data:")
		if err != nil {
			return "", err
		}
		all += fmt.Sprint(v)
	}
	return all, nil
}

// check compares the keys of a server with those before the FLUSHALL.
func (u *undoRun) check(t *Target) error {
	digest, err := dataDigest(t.Addr)
	if err == nil && digest != u.digest {
		err = fmt.Errorf("bench: after the undo %s has the digests %s, want %s", t.Addr, digest, u.digest)
	}
	return err
}

// undoFlush sends the undo, and returns how many keys it has changed. It waits for any time.
func (u *undoRun) undoFlush() (keys int64, err error) {
	c, err := dial(u.primary.Addr)
	if err != nil {
		return 0, err
	}
	defer c.close()
	args := []string{"PAST.UNDO", "COMMAND", "FLUSHALL"}
	if u.merge {
		args = append(args, "ONCONFLICT", "MERGE")
	}
	c.out = appendCommand(c.out, args...)
	if err := c.send(); err != nil {
		return 0, err
	}
	v, err := c.value(0)
	return numberIn(v, "keys"), err
}

// numberIn returns a number in a reply that is a map, or 0.
func numberIn(reply any, name string) (n int64) {
	n, _ = respmap.Field(reply, name).(int64)
	return n
}

// watched measures the undo while Sentinel and a consumer watch, and checks what they have seen.
func (u *undoRun) watched(ctx context.Context) (err error) {
	sentinel, err := startSentinel(u.primary)
	if err != nil {
		return err
	}
	if u.result.Sentinel = sentinel != nil; sentinel != nil {
		defer func() { err = errors.Join(err, sentinel.Stop()) }()
	}
	if _, err := Ask(u.primary.Addr, "FLUSHALL"); err != nil {
		return err
	}
	if u.merge {
		if err := u.writeAgain(ctx); err != nil {
			return err
		}
	}
	consumer, err := followAll(ctx, u.primary.Addr)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, consumer.close()) }()

	u.o.Progress.Say("undo: measuring")
	if err := u.measure(ctx, consumer); err != nil {
		return err
	}
	if err := errors.Join(u.check(u.primary), u.check(u.replica)); err != nil {
		return err
	}
	return u.checkRoles()
}

// checkRoles returns an error after a failover, or if the replica has needed a second full copy.
func (u *undoRun) checkRoles() error {
	c, err := dial(u.primary.Addr)
	if err != nil {
		return err
	}
	defer c.close()
	role, err := c.info("replication", "role")
	copies, err2 := c.info("stats", "sync_full")
	if err = errors.Join(err, err2); err == nil && (role != "master" || copies != "1") {
		err = fmt.Errorf("bench: after the undo the primary has the role %s, and has sent %s full copies", role, copies)
	}
	return err
}

// startSentinel starts a redis-sentinel that fails over when the primary is silent for a second. It
// returns nil if the program is not installed.
func startSentinel(primary *Target) (*Server, error) {
	path, err := exec.LookPath("redis-sentinel")
	if err != nil {
		return nil, nil //nolint:nilerr,nilnil // the benchmark runs without it
	}
	dir := filepath.Join(primary.dir, "sentinel")
	file := filepath.Join(dir, "sentinel.conf")
	text := fmt.Sprintf("sentinel monitor kevy 127.0.0.1 %d 1\nsentinel down-after-milliseconds kevy 1000\n",
		primary.server.port)
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		return nil, err
	}
	return Start("redis-sentinel", path, dir, func(port int, dir string) []string {
		return []string{file, "--bind", "127.0.0.1", "--port", strconv.Itoa(port), "--dir", dir}
	})
}

// measure runs the undo beside writers and PING, and waits until the consumer and the replica have
// every change.
func (u *undoRun) measure(ctx context.Context, consumer *followers) error {
	if err := ResetPeakRSS(u.primary.PID); err != nil {
		return err
	}
	during, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	var writeErr, pingErr error
	wg.Go(func() { writeErr = u.write(during) })
	wg.Go(func() { pingErr = u.ping(during) })

	cpu, began := startCPU(u.primary.PID), time.Now()
	_, err := u.undoFlush()
	u.result.Seconds, u.result.CPU = time.Since(began).Seconds(), cpu.per(1).Server/1e6
	stop()
	wg.Wait()
	if err := errors.Join(err, writeErr, pingErr); err != nil {
		return err
	}

	want := u.o.Frames + u.writes
	for end := time.Now().Add(stepLimit); consumer.frames.Load() != want; time.Sleep(10 * time.Millisecond) {
		if err := errors.Join(consumer.failed(), ctx.Err()); err != nil || time.Now().After(end) {
			return errors.Join(fmt.Errorf("bench: the consumer has got %d of %d changes", consumer.frames.Load(), want), err)
		}
	}
	if err := inStep(ctx, u.primary, u.replica); err != nil {
		return err
	}
	u.result.Followed = time.Since(began).Seconds()
	u.result.PeakBytes, err = PeakRSS(u.primary.PID)
	return err
}

// killHalfway kills the server when an undo has written half of the keys. After the restart the
// same command must finish the job.
func (u *undoRun) killHalfway(ctx context.Context) error {
	u.o.Progress.Say("undo: killing the server halfway")
	if _, err := Ask(u.primary.Addr, "FLUSHALL"); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() {
		_, err := u.undoFlush()
		ended <- err
	}()
	for half := false; !half && ctx.Err() == nil; {
		select {
		case err := <-ended: // a small undo may be over before it is seen
			if half = true; err != nil {
				return err
			}
		case <-time.After(time.Millisecond):
			v, _ := Ask(u.primary.Addr, "PAST.PROGRESS")
			half = numberIn(v, "total") > 0 && 2*numberIn(v, "done") >= numberIn(v, "total")
		}
	}

	server := u.primary.server
	if err := server.cmd.Process.Kill(); err != nil {
		return err
	}
	<-server.ended
	err := server.launch()
	if err == nil {
		u.resumed, err = u.undoFlush()
	}
	return errors.Join(err, u.check(u.primary))
}
