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

// history records what clients send and get. They never repeat a request.
type history struct {
	w       *world
	began   time.Time
	unique  atomic.Int64
	written atomic.Int64              // writes that were acknowledged
	current atomic.Pointer[[]*object] // the clients work on these
	objects []*object
	writing sync.RWMutex // each write holds it for reading; while the test holds it, clients only read
	stop    func()       // ends the clients

	mu         sync.Mutex
	operations map[*object][]porcupine.Operation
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
func record(w *world) *history {
	h := &history{w: w, began: time.Now(), operations: make(map[*object][]porcupine.Operation)}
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
func (h *history) freshObjects() {
	var fresh []*object
	for _, k := range slices.Repeat(kinds, 2) {
		fresh = append(fresh, &object{name: fmt.Sprint(k.name, len(h.objects)+len(fresh)), kind: k})
	}
	h.objects = append(h.objects, fresh...)
	h.current.Store(&fresh)
}

// waitWrites waits until some more writes are acknowledged.
func (h *history) waitWrites() {
	h.w.t.Helper()
	want := h.written.Load() + 30
	h.w.Wait("writes to be acknowledged", func() error {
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
	for ; ctx.Err() == nil; time.Sleep(2 * clientPause) {
		conn, err := proc.DialFrom(h.w.clients, c.addr)
		if err != nil {
			continue
		}
		conn.Timeout = clientTimeout
		interrupt := context.AfterFunc(ctx, conn.Close)
		for ok := !c.direct || checkPrimary(conn) == nil; ok; {
			ok = h.operate(conn, c, rng)
			time.Sleep(time.Duration(rng.Int64N(int64(clientPause))))
		}
		interrupt()
		conn.Close()
	}
}

// operate runs one random operation, and reports whether the connection is still usable.
func (h *history) operate(conn *wire.Conn, c client, rng *rand.Rand) bool {
	o := oneOf(rng, *h.current.Load())
	input, writes := o.kind.read(o.name), rng.Float64() < c.writes && o.open.Load() < maxOpenWrites
	if writes = writes && h.writing.TryRLock(); writes {
		defer h.writing.RUnlock()
		input = o.kind.write(o.name, rng, h.unique.Add(1))
	}
	var commands [][][]byte
	for _, args := range input.commands {
		commands = append(commands, wire.Bytes(args...))
	}

	op := porcupine.Operation{ClientId: c.id, Input: input, Call: h.now()}
	replies, err := conn.Pipeline(commands)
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
	reply := &replies[len(replies)-1]
	if reply.IsError() {
		if !refused(reply) {
			h.w.t.Errorf("%s answers %q with %s", c.addr, input.commands, reply)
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

func (h *history) now() int64 { return int64(time.Since(h.began)) }

func (h *history) add(o *object, op porcupine.Operation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.operations[o] = append(h.operations[o], op)
}

// check stops the clients, reads each object once more, and returns a description of each object
// whose history is not linearizable.
func (h *history) check() (violations []string) {
	h.w.t.Helper()
	h.stop()
	total, open := 0, 0
	for _, o := range h.objects {
		last := porcupine.Operation{ClientId: 4 * len(h.w.Nodes), Input: o.kind.read(o.name), Call: h.now()}
		last.Output = outcome{reply: flatten(h.w.ask(last.Input.(call).commands[0]...))}
		last.Return = h.now()
		operations := append(h.operations[o], last)
		total, open = total+len(operations), open+int(o.open.Load())

		switch result, info := porcupine.CheckOperationsVerbose(model, operations, group.Patience); result {
		case porcupine.Illegal:
			violations = append(violations, o.name+" is not linearizable:\n"+h.explain(operations, info))
		case porcupine.Unknown:
			h.w.t.Errorf("the check of %s has not ended: %d operations, %d open", o.name, len(operations), o.open.Load())
		}
	}
	h.w.t.Logf("%d operations on %d objects, of which %d never returned", total, len(h.objects), open)
	return violations
}

// explain lists the end of the longest legal order, and the first operations that do not fit it.
func (h *history) explain(operations []porcupine.Operation, info porcupine.LinearizationInfo) string {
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
