package relaytest

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/testkit/feed"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var (
	changesFlag = flag.Int("kill.changes", 20_000, "changes that the kill test makes at least")
	killsFlag   = flag.Int("kill.kills", shortKills, "how often the kill test kills something")
	seedFlag    = flag.Uint64("kill.seed", 1, "seed of the kill test's writes and kills; 0 picks one")
)

// Long reports whether the flags ask for more kills than the short form has. A sink whose server
// starts slowly crashes it only then.
func Long() bool { return *killsFlag > shortKills }

const (
	shortKills = 10
	shards     = 3
)

var serverFlags = []string{"--shards", fmt.Sprint(shards), "--feed-retention", "log"}

// Mode says what the relay of a kill test sends.
type Mode struct {
	Emit sink.Emit
	Copy bool // with sink.Changes
}

func (m Mode) String() string {
	if m.Copy {
		return string(m.Emit) + "-copy"
	}
	return string(m.Emit)
}

// hasKeys reports whether the sink gets the keys that existed before the relay.
func (m Mode) hasKeys() bool { return m.Copy || m.Emit == sink.Documents }

// Kill writes to a server while it kills the relay, the sink or its connections, and the server. It
// also stops the relay and starts a second one. Afterwards the sink must equal the server's log, or
// with documents and copies the server's keys.
//
// The flags -kill.changes, -kill.kills and -kill.seed choose the size. The seed fixes the writes
// and the order of the kills, but not the instruction at which a process dies.
func Kill(t *testing.T, system sinktest.System, mode Mode) {
	r := newRun(t, system, mode, *changesFlag)
	kills := max(*killsFlag, 1)
	struck := map[string]int{}
	var deck []strike
	for round := range kills {
		if len(deck) == 0 {
			deck = r.strikes()
		}
		r.round(round, kills, deck[0])
		struck[deck[0].name]++
		deck = deck[1:]

		// A flush or a new copy can hide an earlier fault, so keys are compared twice.
		if mode.hasKeys() && round+1 == kills/2 {
			r.verify()
		}
	}
	t.Logf("seed %d, at least %d changes, kills %v: %s", r.seed, r.changes, struck, r.verify())
}

// run is one kill test.
type run struct {
	testing.TB

	system  sinktest.System
	mode    Mode
	seed    uint64
	changes int
	random  *rand.Rand // of the kills
	writes  *workload

	server *proc.Server
	start  [shards]feed.Cursor // where the relay began
	to     *sinktest.Destination
	probe  sink.Sink // only reads the position

	flags []string
	relay *process
	// lateClaim says that a relay was killed before its first commit. Its claim may still be on the
	// way to the sink, and fence the next relay.
	lateClaim bool
}

// newRun starts the server, fills it, and starts the relay.
func newRun(t testing.TB, system sinktest.System, mode Mode, changes int) *run {
	seed, name := cmp.Or(*seedFlag, rand.Uint64()), sinktest.NewName()
	r := &run{
		TB: t, system: system, mode: mode, seed: seed, changes: changes, random: rand.New(rand.NewPCG(seed, 1)),
		writes: newWorkload(seed, changes/100+10),
		to:     system.New(t, name, mode.Emit),
	}
	var err error
	r.server, err = proc.StartKevy(filepath.Join(t.TempDir(), "data"), serverFlags...)
	must(t, err)
	t.Cleanup(func() {
		r.server.KillAndCheck(t)
		if t.Failed() && r.relay != nil {
			t.Logf("seed %d; the log of the last relay:\n%s", seed, r.relay.log())
		}
	})
	target := r.to.Target(t, name, mode.Emit)
	r.probe, err = system.Kind.Open(target)
	must(t, err)
	t.Cleanup(func() { _ = r.probe.Close() })

	r.flags = []string{
		"--from", "redis://" + r.server.Addr, "--to", r.to.URL, "--emit", string(mode.Emit), "--name", name,
		"--state-dir", target.StateDir,
	}
	if mode.Copy {
		r.flags = append(r.flags, "--copy")
	}
	if mode.Emit == sink.Outbox {
		r.flags = append(r.flags, "--prefix", outboxKey)
	}

	// Without a copy, the sink has exactly the changes after the relay's first position. Nothing
	// expires before that, so the position is the one that is read here.
	must(t, r.write(r.server.Addr, changes/10, nil))
	c := r.dial(r.server)
	defer c.Close()
	for shard := range shards {
		r.start[shard], err = feed.Tail(c, shard)
		must(t, err)
	}
	r.relay = startRelay(t, r.flags...)
	r.awaitPositionOtherThan("")
	r.writes.expire = true
	r.killRelay()
	return r
}

func (r *run) dial(server *proc.Server) *wire.Conn {
	c, err := server.Dial()
	must(r, err)
	c.Timeout = patience
	return c
}

// write makes so many changes, and calls progress after each pipeline. It outlasts a restart of the
// server. The log tells what has become of a pipeline without a reply.
func (r *run) write(addr string, changes int, progress func(done int)) error {
	return send(addr, changes, progress, func() ([][][]byte, int) { return r.writes.next(min(changes, 100)) })
}

func send(addr string, changes int, progress func(done int), next func() ([][][]byte, int)) (err error) {
	var c *wire.Conn
	for done, last := 0, time.Now(); done < changes; {
		if c == nil && !wait.Within(patience, func() bool { c, err = wire.Dial(addr); return err == nil }) {
			return err
		}
		c.Timeout = patience
		commands, n := next()
		replies, err := c.Pipeline(commands)
		if err == nil {
			if err = errorOf(replies); err != nil && !strings.Contains(err.Error(), "LOADING") {
				c.Close()
				return err
			}
		}
		if err != nil {
			if c.Close(); time.Since(last) > patience {
				return err
			}
			c = nil
			time.Sleep(10 * time.Millisecond)
			continue
		}
		if done, last = done+n, time.Now(); progress != nil {
			progress(done)
		}
	}
	if c != nil {
		c.Close()
	}
	return nil
}

// round makes its share of the changes, and strikes at a random one.
func (r *run) round(round, rounds int, s strike) {
	addr, share := r.server.Addr, r.changes/rounds+1

	// Most strikes hit a relay at work. The others may hit one that is still recovering.
	if r.random.IntN(4) > 0 {
		var before string
		r.await("the sink's position", func() (ok bool) { before, ok = r.position(); return ok })
		must(r, r.write(addr, 1, nil))
		r.awaitPositionOtherThan(before)
	}

	at, rareAt := r.random.IntN(share), r.random.IntN(share)
	due, strikeNow := context.WithCancel(context.Background())
	written := make(chan error, 1)
	go func() {
		defer strikeNow()
		done := 0
		written <- send(addr, share, func(n int) {
			if done = n; done >= at {
				strikeNow()
			}
		}, func() ([][][]byte, int) {
			if done < rareAt || round%2 == 1 {
				return r.writes.next(100)
			}
			rareAt = share
			return r.writes.rare(round/2, round > rounds*2/3)
		})
	}()
	<-due.Done()
	time.Sleep(time.Duration(r.random.IntN(3000)) * time.Microsecond) // into the middle of a commit
	s.do()
	must(r, <-written)
}

// strike is a way to break something.
type strike struct {
	name string
	do   func()
}

// strikes returns those that the sink allows, in random order.
func (r *run) strikes() []strike {
	all := []strike{{"relay", r.killRelay}, {"relay", r.killRelay}, {"server", r.killServer}, {"takeover", r.takeOver}}
	if r.to.Link != nil {
		all = append(all, strike{"connections", r.to.Link.Cut})
	}
	if r.to.Crash != nil {
		all = append(all, strike{"sink", func() { r.to.Crash(r.TB) }})
	}
	r.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

func (r *run) killRelay() {
	r.watchRelay()
	r.relay.kill()
	r.lateClaim = !r.relay.hasCommitted()
	r.relay = startRelay(r, r.flags...)
}

func (r *run) killServer() {
	r.server.KillAndCheck(r)
	server, err := proc.StartKevyOn(proc.Loopback, r.server.Port, r.server.Dir, serverFlags...)
	must(r, err)
	r.server = server
}

// takeOver stops the relay wherever it is, starts a second one, and lets the first continue.
func (r *run) takeOver() {
	r.await("the first commit of the relay", r.relay.hasCommitted)
	old := r.relay
	old.signal(syscall.SIGSTOP)
	r.relay, r.lateClaim = startRelay(r, r.flags...), false

	// With a file the new relay has to wait if the old one has the lock.
	wait.Within(2*time.Second, r.relay.hasCommitted)
	old.signal(syscall.SIGCONT)
	r.await("the end of the old relay", func() bool {
		_ = send(r.server.Addr, 1, nil, func() ([][][]byte, int) { // an idle relay notices later
			return [][][]byte{wire.Bytes("XADD", outboxKey, "MAXLEN", "0", "*", "key", "k", "value", "v")}, 1
		})
		return old.exited()
	})
	if old.exitCode() != exitFenced {
		r.Fatalf("the old relay has exit code %d, want %d:\n%s", old.exitCode(), exitFenced, old.log())
	}
}

// watchRelay fails the test if the relay has ended by itself.
func (r *run) watchRelay() {
	r.Helper()
	if !r.relay.exited() {
		return
	}
	if !r.lateClaim || r.relay.exitCode() != exitFenced {
		r.Fatalf("the relay has ended with exit code %d", r.relay.exitCode())
	}
	r.relay, r.lateClaim = startRelay(r, r.flags...), false
}

func (r *run) await(what string, condition func() bool) {
	r.Helper()
	if !wait.Within(patience, func() bool { r.watchRelay(); return condition() }) {
		r.Fatalf("waited %v for %s", patience, what)
	}
}

// position returns the sink's position. The call can fail after a strike.
func (r *run) position() (position string, ok bool) {
	ctx, cancel := context.WithTimeout(r.Context(), patience)
	defer cancel()
	position, err := r.probe.Check(ctx)
	if errors.Is(err, sink.ErrPermanent) {
		r.Fatal(err)
	}
	return position, err == nil
}

func (r *run) awaitPositionOtherThan(old string) {
	r.await("a commit", func() bool { position, ok := r.position(); return ok && position != old })
}

// verify waits until the sink equals the server, and returns what it has compared. It gives up when
// the sink differs and its position has stood still for a long time.
func (r *run) verify() (summary string) {
	var last string
	for moved, quiet := time.Now(), 300*time.Millisecond; ; time.Sleep(50 * time.Millisecond) {
		r.watchRelay()
		if position, ok := r.position(); ok && position != last {
			last, moved = position, time.Now()
		}
		waited := time.Since(moved)
		if waited < quiet {
			continue
		}
		summary, err := r.compare(r.to)
		if err == nil {
			return summary
		}
		if errors.Is(err, errWrong) || waited > patience {
			r.Fatal(err)
		}
		quiet = min(2*quiet, patience)
	}
}

// compare compares a destination with the server.
func (r *run) compare(to *sinktest.Destination) (summary string, err error) {
	if r.mode.Emit == sink.Documents {
		got, want := to.ReadDocuments(r.TB), r.readKeys(r.server, false)
		return fmt.Sprintf("%d documents equal the keys", len(got)), compareKeys(got, want)
	}

	// The log is read second, so it has all that the sink has.
	records := to.Events(r.TB)
	history := r.readLog()
	events, err := history.compare(r, records, max(to.Partitions, 1), r.mode, r.system.AtLeastOnce)
	summary = fmt.Sprintf("%d events agree with the log of %d changes", len(records), len(history.changes))
	if err != nil || !r.mode.Copy {
		return summary, err
	}
	want := r.readKeys(r.server, true)
	return fmt.Sprintf("%s, and give the %d keys", summary, len(want)), compareKeys(r.replay(events), want)
}
