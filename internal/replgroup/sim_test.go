package replgroup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/replgroup/health"
)

// The simulation runs real Nodes on simulated time, with a fake etcd, network and server. A client
// writes and reads all the time, and each step checks the invariants.

const simStep = 20 * time.Millisecond

// world is all that the nodes of a simulation share.
type world struct {
	t     *testing.T
	began time.Time
	log   lockedBuffer
	jobs  sync.WaitGroup

	// mu guards the rest, and all machines and processes. It is taken after a Node's lock.
	mu        sync.Mutex
	rand      *rand.Rand
	ended     bool
	machines  []*machine
	processes []*process // also the dead ones
	cuts      map[[2]*machine]bool
	latency   time.Duration // the most that a message takes
	etcd      fakeEtcd

	copies       int
	failoverTime time.Duration

	idle       bool // the client writes nothing
	writes     int
	committed  []int // the writes that clients have seen
	lastCommit time.Time
	longestGap time.Duration // between two commits of writes
	led        map[Term]bool
	mayLose    bool // the test destroys committed writes, so the next primary's log counts
}

// machine has a data directory, and at most one running process.
type machine struct {
	peer   Peer
	member Member
	term   Term
	frames []int

	replaced uint64   // Options.Replaced
	founders []string // Options.Founders

	noEtcd    bool
	noRounds  bool          // replication to it is stuck, and heartbeats are not
	roundTime time.Duration // until it acknowledges a round
	noOutlet  bool          // replication from it fails, and heartbeats do not
	state     Progress      // what its server reports, beside the log
	slowDisk  time.Duration // for Remember, Follow and Lead
	fault     error
	leadErr   error
	*process  // the last one that was started
}

// simulate runs a test in a world with a group of the given size, in which all nodes are in sync.
// The first machine is the primary.
func simulate(t *testing.T, size int, seed uint64, test func(*world), options ...func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{
			t: t, began: time.Now(), rand: rand.New(rand.NewPCG(seed, 1)), cuts: map[[2]*machine]bool{},
			latency: 2 * time.Millisecond, copies: 2, failoverTime: time.Second, led: map[Term]bool{},
			etcd: fakeEtcd{keys: map[string]Stored{}},
		}
		defer w.end()
		for _, option := range options {
			option(w)
		}
		for range size {
			w.addMachine()
		}
		w.found(w.machines[0], "group")
		w.jobs.Go(w.run)
		for _, m := range w.machines {
			w.start(m)
		}
		w.settle()
		test(w)
	})
}

func (w *world) end() {
	w.do(func() { w.ended = true })
	for _, m := range w.machines {
		w.kill(m)
	}
	for _, p := range w.processes {
		p.node.workers.Wait()
	}
	w.jobs.Wait()
	if w.t.Failed() {
		w.t.Log("\n" + w.log.String())
	}
}

func (w *world) do(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func get[T any](w *world, f func() T) (v T) {
	w.do(func() { v = f() })
	return v
}

func (w *world) note(format string, args ...any) {
	fmt.Fprintf(&w.log, "%v ---- %s\n", time.Since(w.began), fmt.Sprintf(format, args...))
}

// violated fails the test once. The caller holds mu.
func (w *world) violated(format string, args ...any) {
	if !w.t.Failed() {
		w.note(format, args...)
		w.t.Errorf(format, args...)
	}
}

func (w *world) addMachine() *machine {
	w.mu.Lock()
	defer w.mu.Unlock()
	name := string(rune('a' + len(w.machines)))
	m := &machine{
		peer:   Peer{ID: name + "1", Host: name, Port: 6379, ClusterPort: 16379, Priority: 100},
		member: Member{name + "1", 1},
	}
	w.machines = append(w.machines, m)
	return m
}

// found writes the first record of a group that begins with the data of m.
func (w *world) found(m *machine, id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	value, err := json.Marshal(Record{
		Version: RecordVersion, ID: id, InSync: []Member{m.member}, Nodes: []Peer{m.peer},
		Copies: w.copies, FailoverTime: w.failoverTime, Shards: 4, Seed: 7,
	})
	if err != nil {
		w.t.Fatal(err)
	}
	w.etcd.put(RecordKey("kevy"), value)
}

func (w *world) start(m *machine) {
	w.note("start %s", m.peer.Host)
	p := &process{w: w, m: m, handlers: map[string]func(net.Conn){}, lock: make(chanLock, 1)}
	w.do(func() {
		logger := slog.New(slog.NewTextHandler(&w.log, &slog.HandlerOptions{
			ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
				if a.Key == slog.TimeKey {
					a.Value = slog.DurationValue(time.Since(w.began))
				}
				return a
			},
		}))
		p.node = New(Options{
			Name: "kevy", Self: m.peer, Identity: identityOf{p}, Store: storeOf{p}, Network: networkOf{p}, Host: p,
			Copies: w.copies, FailoverTime: w.failoverTime, Shards: 4, Seed: 7, Logger: logger.With("on", m.peer.Host),
			Replaced: m.replaced, Founders: m.founders,
		})

		// Clocks differ in origin, and in rate by almost as much as the protocol allows.
		origin, rate := time.Duration(1+w.rand.IntN(1000))*time.Second, 0.91+0.18*w.rand.Float64()
		p.node.now = func() time.Duration { return origin + time.Duration(rate*float64(time.Since(w.began))) }
		p.node.mu = p.lock
		m.process, w.processes = p, append(w.processes, p)
	})
	p.node.Start()
}

// kill is kill -9. The log keeps all frames.
func (w *world) kill(m *machine) {
	if get(w, func() bool { return m.process == nil || m.dead }) {
		return
	}
	w.note("kill %s", m.peer.Host)
	w.do(func() { m.dead, m.rounds, m.following = true, nil, nil })
	m.node.cancel()
	w.resume(m)
}

// cutPower kills a node and takes away its last frames.
func (w *world) cutPower(m *machine, lost int) {
	w.kill(m)
	w.note("%s loses %d frames", m.peer.Host, lost)
	w.do(func() {
		m.member.Incarnation++
		m.frames = m.frames[:max(0, len(m.frames)-lost)]
	})
}

// emptyDisk kills a node and gives it a new data directory.
func (w *world) emptyDisk(m *machine) {
	w.kill(m)
	w.note("%s loses its disk", m.peer.Host)
	w.do(func() {
		m.peer.ID += "+"
		m.member, m.term, m.frames = Member{m.peer.ID, 1}, Term{}, nil
	})
}

// pause is SIGSTOP. It takes the node's lock, at which all of its goroutines come to a halt.
func (w *world) pause(m *machine) {
	if get(w, m.running) {
		w.note("pause %s", m.peer.Host)
		m.lock.Lock()
		w.do(func() { m.paused = true })
	}
}

func (w *world) resume(m *machine) {
	if get(w, func() bool { return m.paused }) {
		w.note("resume %s", m.peer.Host)
		w.do(func() { m.paused = false })
		m.lock.Unlock()
	}
}

func (m *machine) running() bool { return m.process != nil && !m.dead && !m.paused }

// cut loses all that one machine sends to another.
func (w *world) cut(from, to *machine) {
	w.note("cut %s -> %s", from.peer.Host, to.peer.Host)
	w.do(func() { w.cuts[[2]*machine{from, to}] = true })
}

// linked reports whether two machines can talk. The caller holds mu.
func (w *world) linked(a, b *machine) bool {
	return !w.cuts[[2]*machine{a, b}] && !w.cuts[[2]*machine{b, a}]
}

// heal ends all failures, and starts the nodes that are dead.
func (w *world) heal() {
	w.note("heal")
	w.do(func() {
		clear(w.cuts)
		w.latency, w.etcd.unreliable, w.etcd.down = 2*time.Millisecond, false, false
		for _, m := range w.machines {
			m.noEtcd, m.noRounds, m.slowDisk, m.fault, m.leadErr = false, false, 0, nil, nil
		}
	})
	for _, m := range w.machines {
		if w.resume(m); !get(w, m.running) {
			w.start(m)
		}
	}
}

// record returns the record in etcd.
func (w *world) record() *Record { return get(w, w.etcd.record) }

func (w *world) primary() *machine {
	id := w.record().Primary
	return w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.peer.ID == id })]
}

func (w *world) inSync(m *machine) bool {
	return get(w, func() bool { return slices.Contains(w.etcd.record().InSync, m.member) })
}

// within waits for a condition, and returns how long that took.
func (w *world) within(limit time.Duration, what string, done func() bool) time.Duration {
	w.t.Helper()
	began := time.Now()
	for !done() {
		if time.Since(began) > limit {
			w.t.Fatalf("not within %v: %s", limit, what)
		}
		time.Sleep(simStep)
	}
	return time.Since(began)
}

// writesResume waits until a write that begins now or later is committed.
func (w *world) writesResume(limit time.Duration) time.Duration {
	w.t.Helper()
	before := get(w, func() int { return w.writes })
	return w.within(limit, "a write is committed", func() bool {
		return get(w, func() bool { return len(w.committed) > 0 && w.committed[len(w.committed)-1] > before })
	})
}

// settle waits until all running nodes are in sync, see no problem, and writes are committed.
func (w *world) settle() {
	w.t.Helper()
	w.within(30*w.failoverTime, "all nodes are in sync", func() bool {
		return !slices.ContainsFunc(w.machines, func(m *machine) bool {
			if !get(w, m.running) {
				return false
			}
			s := m.node.Status()
			return !w.inSync(m) || !s.Serving || s.Record.Serial != w.record().Serial ||
				slices.ContainsFunc(s.Details, func(p health.Problem) bool {
					return p.Code != health.NodeDown && p.Code != health.NoFailover
				})
		})
	})
	w.writesResume(5 * w.failoverTime)
	w.do(func() { w.longestGap = 0 })
}

// staysUnchanged checks that nobody writes the record for a while.
func (w *world) staysUnchanged(d time.Duration) {
	w.t.Helper()
	revision := func() int64 { return w.etcd.keys[RecordKey("kevy")].Revision }
	before := get(w, revision)
	time.Sleep(d)
	if get(w, revision) != before {
		w.t.Fatalf("the record has changed within %v: %+v", d, w.record())
	}
}

// gapBelow checks the longest time without a committed write since settle.
func (w *world) gapBelow(limit time.Duration) {
	w.t.Helper()
	if gap := get(w, func() time.Duration { return max(w.longestGap, time.Since(w.lastCommit)) }); gap >= limit {
		w.t.Fatalf("writes have stopped for %v, want less than %v", gap, limit)
	}
}

// hasProblem waits until a node's status has a problem with the given text.
func (w *world) hasProblem(m *machine, text string) {
	w.t.Helper()
	w.within(10*time.Second, "the status says "+text, func() bool {
		return strings.Contains(strings.Join(m.node.Status().Problems, "\n"), text)
	})
}

// run moves etcd's leader, replicates, serves the client and checks the invariants.
func (w *world) run() {
	for ended := false; !ended; time.Sleep(simStep) {
		w.do(func() {
			ended = w.ended
			w.elect()
			for _, m := range w.machines {
				if m.process != nil && m.rounds != nil {
					m.rounds.step()
				}
			}
			w.check()
		})
	}
}

// hasCommitted reports whether a log has all committed writes. Each write is appended by one
// primary only, so the last write stands for all before it.
func (w *world) hasCommitted(frames []int) bool {
	n := len(w.committed)
	return n == 0 || len(frames) >= n && frames[n-1] == w.committed[n-1]
}

func (w *world) check() {
	r := w.etcd.record()
	for _, m := range w.machines {
		if w.mayLose || w.hasCommitted(m.frames) {
			continue
		}
		if slices.Contains(r.InSync, m.member) && r.ID == m.term.Group && !w.etcd.tampered {
			w.violated("the member %s lacks a committed write", m.peer.Host)
		}
		// A read may have been queued before the node was paused, so Hold does not protect it.
		if m.process != nil && m.rounds != nil && m.rounds.committed > 0 && m.node.Leased() {
			w.violated("%s answers reads with an old value", m.peer.Host)
		}
	}
}

// chanLock is a lock at which goroutines may wait while simulated time passes.
type chanLock chan struct{}

func (l chanLock) Lock()   { l <- struct{}{} }
func (l chanLock) Unlock() { <-l }

type lockedBuffer struct {
	mu sync.Mutex
	bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.Write(p)
}
