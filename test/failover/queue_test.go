package failover

import (
	"flag"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var queueFaultsFlag = flag.Int("failover.queue", 6, "how many faults TestQueueLosesNoJob causes")

// lastJob makes a worker stop.
const lastJob = "stop"

// job is one push, with the times at which the clients have seen its steps. A step that has not
// happened has the zero time.
type job struct {
	sent, acknowledged, delivered time.Time
	abandoned                     time.Time // its producer has closed the connection without a reply
}

// brokenWait is a BRPOP whose connection broke.
type brokenWait struct{ sent, broke time.Time }

// jobQueue is producers and blocked workers on each primary port. A push also appends the job's
// number to a list that nobody pops, which so has the order of all writes.
type jobQueue struct {
	w                  *world
	producers, workers sync.WaitGroup
	quiet, stopped     atomic.Bool // the producers wait, or end
	working            atomic.Int64

	mu     sync.Mutex
	jobs   []job
	broken []brokenWait
}

func (q *jobQueue) locked(f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	f()
}

// connectAgain calls use with one connection after another to a primary port, until it returns
// false or the test fails.
func (q *jobQueue) connectAgain(n *group.Node, use func(*wire.Conn) bool) {
	for again := true; again && q.w.t.Context().Err() == nil; time.Sleep(20 * time.Millisecond) {
		if c, err := proc.DialFrom(q.w.clients, n.PrimaryAddr()); err == nil {
			again = use(c)
			c.Close()
		}
	}
}

// produce pushes jobs until one gets no reply in time.
func (q *jobQueue) produce(c *wire.Conn) (again bool) {
	c.Timeout = q.w.failoverTime / 3
	for ; !q.stopped.Load(); time.Sleep(20 * time.Millisecond) {
		if q.quiet.Load() {
			continue
		}
		var id int
		q.locked(func() { id, q.jobs = len(q.jobs), append(q.jobs, job{sent: time.Now()}) })
		const push = "redis.call('RPUSH', KEYS[1], ARGV[1]) return redis.call('LPUSH', KEYS[2], ARGV[1])"
		if _, err := c.Must("EVAL", push, "2", "writes", "jobs", strconv.Itoa(id)); err != nil {
			c.Close()
			q.locked(func() { q.jobs[id].abandoned = time.Now() })
			return true
		}
		q.locked(func() { q.jobs[id].acknowledged = time.Now() })
	}
	return false
}

// work takes jobs until the connection breaks. It never gives up by itself.
func (q *jobQueue) work(c *wire.Conn, timeout string) (again bool) {
	c.Timeout = group.Patience
	for {
		sent := time.Now()
		r, err := c.Do("BRPOP", "jobs", timeout)
		switch {
		case err != nil:
			q.locked(func() { q.broken = append(q.broken, brokenWait{sent, time.Now()}) })
			return true
		case r.IsError():
			return true
		case len(r.Elems) == 0: // the timeout
		case r.Elems[1].Text() == lastJob:
			return false
		default:
			id, _ := strconv.Atoi(r.Elems[1].Text())
			q.locked(func() {
				if !q.jobs[id].delivered.IsZero() {
					q.w.t.Errorf("job %d is delivered twice", id)
				}
				q.jobs[id].delivered = time.Now()
			})
		}
	}
}

func startJobQueue(w *world) *jobQueue {
	q := &jobQueue{w: w}
	w.t.Cleanup(func() { q.stopped.Store(true) })
	for _, n := range w.Nodes {
		q.producers.Go(func() { q.connectAgain(n, q.produce) })
		for _, timeout := range []string{"0", "0", "1.5"} {
			q.working.Add(1)
			q.workers.Go(func() {
				defer q.working.Add(-1)
				q.connectAgain(n, func(c *wire.Conn) bool { return q.work(c, timeout) })
			})
		}
	}
	return q
}

// waitJobs waits until some more jobs are delivered.
func (q *jobQueue) waitJobs() {
	var first int
	q.locked(func() { first = len(q.jobs) })
	q.w.waitFor("more jobs", func() (enough bool) {
		q.locked(func() {
			later := q.jobs[min(first+10, len(q.jobs)):]
			enough = slices.ContainsFunc(later, func(j job) bool { return !j.delivered.IsZero() })
		})
		return enough
	})
}

func (q *jobQueue) stop() {
	q.stopped.Store(true)
	q.producers.Wait()
	q.w.waitFor("the workers to stop", func() bool {
		q.w.ask("LPUSH", "jobs", lastJob)
		return q.working.Load() == 0
	})
	q.workers.Wait()
}

// numbers returns the jobs in a list.
func (q *jobQueue) numbers(key string) (ids []int) {
	for _, e := range q.w.ask("LRANGE", key, "0", "-1").Elems {
		if id, err := strconv.Atoi(e.Text()); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// checkWrites checks that no abandoned write has landed after one that was sent a failover time
// after its connection was closed.
func (q *jobQueue) checkWrites() {
	written, newest := map[int]bool{}, job{}
	for _, id := range q.numbers("writes") {
		j := q.jobs[id]
		if written[id] {
			q.w.t.Errorf("write %d has run twice", id)
		}
		written[id] = true
		if late := newest.sent.Sub(j.abandoned); !j.abandoned.IsZero() && late >= q.w.failoverTime {
			q.w.t.Errorf("write %d, abandoned at %s, has landed on one that was sent %s later",
				id, j.abandoned.Format(time.StampMilli), late)
		}
		if !j.acknowledged.IsZero() && j.sent.After(newest.sent) {
			newest = j
		}
	}
	for id, j := range q.jobs {
		if !j.acknowledged.IsZero() && !written[id] {
			q.w.t.Errorf("the acknowledged write %d is lost", id)
		}
	}
}

// mayHaveTaken reports whether a broken wait can have taken a job. The queue is first in, first
// out. So the job has left it before any later one was delivered.
func (q *jobQueue) mayHaveTaken(b brokenWait, j job) bool {
	return j.sent.Before(b.broke) && !slices.ContainsFunc(q.jobs, func(later job) bool {
		return later.sent.After(j.acknowledged) && !later.delivered.IsZero() && later.delivered.Before(b.sent)
	})
}

// checkJobs checks that each job that is lost has a broken wait of its own.
func (q *jobQueue) checkJobs() (lost int) {
	// assign finds a wait for a job, and for that moves other jobs to other waits.
	taken := map[int]job{}
	var assign func(j job, tried map[int]bool) bool
	assign = func(j job, tried map[int]bool) bool {
		for i, b := range q.broken {
			if tried[i] || !q.mayHaveTaken(b, j) {
				continue
			}
			tried[i] = true
			if other, has := taken[i]; !has || assign(other, tried) {
				taken[i] = j
				return true
			}
		}
		return false
	}

	left := q.numbers("jobs")
	for id, j := range q.jobs {
		if j.acknowledged.IsZero() || !j.delivered.IsZero() || slices.Contains(left, id) {
			continue
		}
		if lost++; !assign(j, map[int]bool{}) {
			q.w.t.Errorf("job %d of %s is lost, and no reply was under way", id, j.sent.Format(time.StampMilli))
		}
	}
	return lost
}

func TestQueueLosesNoJob(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	t.Logf("seed %d", *seedFlag)
	w, _, _, _ := startWorld(t, setup{})
	q, rng := startJobQueue(w), newRand(0)
	handOver := gust{"handover", func(w *world, n, other *group.Node) func() {
		if w.WaitPrimary() == n {
			n = other
		}
		w.handOver(n)
		return func() {}
	}}
	down := netns.Fault{Down: true}
	faults := []gust{
		handOver, pauseGust, isolateGust, handOver,
		linkGust("cut", down, down), linkGust("cut outwards", down, netns.Fault{}),
	}

	for i := 0; i < *queueFaultsFlag && !t.Failed(); i++ {
		if i%len(faults) == 0 {
			rng.Shuffle(len(faults), func(a, b int) { faults[a], faults[b] = faults[b], faults[a] })
		}
		w.roles()
		q.waitJobs()
		n := oneOf(rng, w.Nodes)
		fault, other, times := faults[i%len(faults)], oneOf(rng, w.Others(n)), 0.2+2*rng.Float64()

		// Under load, the sessions of a lost node take jobs at once. In some faults the queue is idle
		// until that node has closed its connections, and any job that they take then counts.
		idle := *longFlag && fault.name != handOver.name && rng.IntN(4) == 0
		w.step("%s for %.1f: node %s (and %s), idle first: %t", fault.name, times, n.Name, other.Name, idle)
		if idle {
			q.quiet.Store(true)
			w.endure(0.2)
		}
		end := fault.begin(w, n, other)
		if idle {
			w.endure(7)
			q.quiet.Store(false)
		}
		if fault.name != handOver.name {
			w.endure(times)
		}
		end()
	}

	w.roles()
	q.waitJobs()
	q.stop()
	q.checkWrites()
	lost := q.checkJobs()
	w.step("%d jobs, %d broken waits, %d jobs lost with these", len(q.jobs), len(q.broken), lost)
}
