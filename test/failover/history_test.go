package failover

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

const (
	maxOpenWrites = 5                     // of one object; it is only read afterwards
	clientPause   = 20 * time.Millisecond // at most, between two operations of a client
	clientTimeout = 3 * time.Second
)

// service is a replica group or a cluster.
type service interface {
	Wait(what string, check func() error)
	ask(args ...string) *wire.Reply
}

// A sender sends commands that concern one key or one hash tag, and returns the last reply. After
// an error the outcome is unknown.
type sender func(key string, commands [][]string) (*wire.Reply, error)

// recorder records what clients send and get. They never repeat a request whose outcome is unknown.
type recorder struct {
	t       testing.TB
	service service
	kinds   []*kind
	prefix  func() string // of the keys of a new object
	refused func(*wire.Reply) bool
	began   time.Time
	unique  atomic.Int64
	written atomic.Int64              // writes that were acknowledged
	current atomic.Pointer[[]*object] // the clients work on these
	objects []*object
	writing sync.RWMutex // each write holds it for reading; while the test holds it, clients only read
	stop    func()       // ends the clients

	mu         sync.Mutex
	operations map[*object][]porcupine.Operation
	flushes    []porcupine.Operation // belong to the history of every object
	horizon    int64                 // the history ends here; see endAt
}

func newRecorder(t testing.TB, s service, kinds []*kind) *recorder {
	h := &recorder{t: t, service: s, kinds: kinds, prefix: func() string { return "" }, began: time.Now()}
	h.operations, h.refused, h.horizon = make(map[*object][]porcupine.Operation), refused, math.MaxInt64
	return h
}

// history is the recorder of a replica group.
type history struct {
	*recorder
	w *world
}

// client is one connection at a time, to one port of one node.
type client struct {
	id     int
	addr   string
	direct bool    // addr is the ordinary port, which the client uses only if the node is the primary
	writes float64 // the share of its operations that write
}

// record starts clients for each node. One of them only reads: a primary that is cut off keeps its
// writers waiting, so only that client can see old values.
func record(w *world) *history { return recordKeys(w, "", kinds) }

// recordKeys is record for some kinds of objects, whose keys have a prefix.
func recordKeys(w *world, prefix string, kinds []*kind) *history {
	h := &history{newRecorder(w.t, w, kinds), w}
	h.prefix, h.refused = func() string { return prefix }, w.refused
	h.freshObjects()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	h.stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(h.stop)
	for i, n := range w.Nodes {
		for _, c := range []client{
			{4 * i, n.PrimaryAddr(), false, 0.6},
			{4*i + 1, n.PrimaryAddr(), false, 0},
			{4*i + 2, n.Addr(), true, 0.6},
			{4*i + 3, n.Addr(), true, 0},
		} {
			running.Go(func() { h.run(ctx, c) })
		}
	}
	return h
}

// freshObjects moves the clients to new keys, which keeps the history of each object short.
func (h *recorder) freshObjects() {
	var fresh []*object
	for _, k := range slices.Repeat(h.kinds, 2) {
		fresh = append(fresh, &object{name: fmt.Sprint(h.prefix(), k.name, len(h.objects)+len(fresh)), kind: k})
	}
	h.objects = append(h.objects, fresh...)
	h.current.Store(&fresh)
}

// waitWrites waits until some more writes are acknowledged.
func (h *recorder) waitWrites() {
	h.t.Helper()
	want := h.written.Load() + 30
	h.service.Wait("writes to be acknowledged", func() error {
		writable := func(o *object) bool { return o.open.Load() < maxOpenWrites }
		if !slices.ContainsFunc(*h.current.Load(), writable) {
			h.freshObjects()
		}
		if n := want - h.written.Load(); n > 0 {
			return fmt.Errorf("%d are missing", n)
		}
		return nil
	})
}

func (h *history) run(ctx context.Context, c client) {
	rng := newRand(100 + c.id)
	for ; ctx.Err() == nil; sleep(ctx, 2*h.w.pause) {
		conn, err := proc.DialFrom(h.w.clients, c.addr)
		if err != nil {
			continue
		}
		conn.Timeout = clientTimeout
		interrupt := context.AfterFunc(ctx, conn.Close)
		send := func(_ string, commands [][]string) (*wire.Reply, error) { return lastReply(conn, commands) }
		for ok := !c.direct || checkPrimary(conn) == nil; ok && ctx.Err() == nil; {
			ok = h.operate(send, c, rng)
			sleep(ctx, time.Duration(rng.Int64N(int64(h.w.pause))))
		}
		interrupt()
		conn.Close()
	}
}

// lastReply sends a pipeline. It returns the reply to the last command, or an earlier MOVED, which
// is the reason why a transaction fails.
func lastReply(conn *wire.Conn, commands [][]string) (*wire.Reply, error) {
	var pipeline [][][]byte
	for _, args := range commands {
		pipeline = append(pipeline, wire.Bytes(args...))
	}
	replies, err := conn.Pipeline(pipeline)
	if err != nil {
		return nil, err
	}
	last := &replies[len(replies)-1]
	if i := slices.IndexFunc(replies, func(r wire.Reply) bool { return movedTo(&r) != "" }); i >= 0 && last.IsError() {
		return &replies[i], nil
	}
	return last, nil
}

// operate runs one random operation, and reports whether the connection is still usable.
func (h *recorder) operate(send sender, c client, rng *rand.Rand) bool {
	o := oneOf(rng, *h.current.Load())
	input, writes := o.kind.read(o.name), rng.Float64() < c.writes && o.open.Load() < maxOpenWrites
	if writes = writes && h.writing.TryRLock(); writes {
		defer h.writing.RUnlock()
		input = o.kind.write(o.name, rng, h.unique.Add(1))
	}

	op := porcupine.Operation{ClientId: c.id, Input: input, Call: h.now()}
	reply, err := send(o.name, input.commands)
	op.Return = h.now()
	if err != nil {
		if writes {
			op.Output, op.Return = outcome{unknown: true}, math.MaxInt64
			o.open.Add(1)
			h.add(o, op)
		}
		return false
	}

	// A refused write is left out. If it has happened all the same, its unique value shows.
	if reply.IsError() {
		if !h.refused(reply) {
			h.t.Errorf("client %d sends %q and gets %s", c.id, input.commands, reply)
		}
		return true
	}
	op.Output = outcome{reply: flatten(reply)}
	h.add(o, op)
	if writes {
		h.written.Add(1)
	}
	return true
}

// flush sends FLUSHALL, and reports whether it was acknowledged.
func (h *recorder) flush(c *wire.Conn) bool {
	op := porcupine.Operation{Input: command(func(string) (string, string) { return "", "OK" }, "FLUSHALL")}
	op.Call = h.now()
	reply, err := c.Do("FLUSHALL")
	op.Output, op.Return = outcome{reply: reply.Text()}, h.now()
	switch {
	case err != nil:
		op.Output, op.Return = outcome{unknown: true}, math.MaxInt64
	case h.refused(&reply):
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.flushes = append(h.flushes, op)
	return err == nil
}

// endAt makes check ignore what clients have seen after a time, from which on writes may be lost.
func (h *recorder) endAt(t time.Time) { h.horizon = min(h.horizon, int64(t.Sub(h.began))) }

// untilHorizon returns what was known of some operations at the horizon.
func (h *recorder) untilHorizon(operations []porcupine.Operation) (known []porcupine.Operation) {
	for _, op := range operations {
		if op.Return > h.horizon {
			op.Output, op.Return = outcome{unknown: true}, math.MaxInt64
		}
		if op.Call <= h.horizon {
			known = append(known, op)
		}
	}
	return known
}

func (h *recorder) now() int64 { return int64(time.Since(h.began)) }

func (h *recorder) add(o *object, op porcupine.Operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.operations[o] = append(h.operations[o], op)
}

// check stops the clients, reads each object once more, and returns a description of each object
// whose history is not linearizable.
func (h *recorder) check() (violations []string) {
	h.t.Helper()
	h.stop()
	total, open := 0, 0
	for _, o := range h.objects {
		last := porcupine.Operation{Input: o.kind.read(o.name), Call: h.now()}
		last.Output = outcome{reply: flatten(h.service.ask(last.Input.(call).commands[0]...))}
		last.Return = h.now()
		operations := h.untilHorizon(append(slices.Concat(h.operations[o], h.flushes), last))
		total, open = total+len(operations), open+int(o.open.Load())

		switch result, info := porcupine.CheckOperationsVerbose(model, operations, group.Patience); result {
		case porcupine.Illegal:
			violations = append(violations, o.name+" is not linearizable:\n"+h.explain(operations, info))
		case porcupine.Unknown:
			h.t.Errorf("the check of %s has not ended: %d operations, %d open", o.name, len(operations), o.open.Load())
		}
	}
	h.t.Logf("%d operations on %d objects, of which %d never returned", total, len(h.objects), open)
	return violations
}

// explain lists the end of the longest legal order, and the first operations that do not fit it.
func (h *recorder) explain(operations []porcupine.Operation, info porcupine.LinearizationInfo) string {
	const shown = 6
	var legal []int
	for _, order := range info.PartialLinearizations()[0] {
		if len(order) > len(legal) {
			legal = order
		}
	}
	var rest []int
	for i := range operations {
		if !slices.Contains(legal, i) {
			rest = append(rest, i)
		}
	}
	slices.SortFunc(rest, func(a, b int) int { return cmp.Compare(operations[a].Call, operations[b].Call) })

	var b strings.Builder
	list := func(mark string, indexes []int) {
		for _, i := range indexes {
			op := operations[i]
			fmt.Fprintf(&b, "%s %s, client %d: %s\n", mark, h.began.Add(time.Duration(op.Call)).Format("15:04:05.000"),
				op.ClientId, model.DescribeOperation(op.Input, op.Output))
		}
	}
	list("legal", legal[max(0, len(legal)-shown):])
	list("rest ", rest[:min(len(rest), shown)])
	return b.String()
}
