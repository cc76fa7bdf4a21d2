package role

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidwall/redcon"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// node is a machine that other nodes reach through pipes. It answers only the REPL commands.
type node struct {
	*Machine
	t    *testing.T
	addr Addr

	restricted   atomic.Pointer[Restrictions] // as OnChange has reported
	ignoreAcks   atomic.Bool
	refuseOrders atomic.Bool

	refusals map[string]string // error replies by command; set before the node serves
}

// newNodes returns a primary and its replica, which has acknowledged one write.
func newNodes(t *testing.T) (a, b *node) {
	byAddr := make(map[string]*node)
	var serving sync.WaitGroup
	dial := func(_ context.Context, addr string) (net.Conn, error) {
		n := byAddr[addr]
		if n == nil {
			return nil, errors.New("no such node")
		}
		near, far := net.Pipe()
		serving.Go(func() { n.serve(far) })
		return near, nil
	}
	a, b = newNode(t, "a", dial), newNode(t, "b", dial)
	byAddr[a.addr.String()], byAddr[b.addr.String()] = a, b
	t.Cleanup(func() {
		a.Stop()
		b.Stop()
		serving.Wait()
	})

	a.set()
	if already, err := b.Follow(a.addr); already || err != nil {
		t.Fatal(already, err)
	}
	b.want(Restrictions{ReadOnly: true})
	wait.For(t, "b has the write", func() bool { return a.replicas.Reached(a.replicas.Tails(), false) == 1 })
	return a, b
}

func newNode(t *testing.T, host string, dial func(context.Context, string) (net.Conn, error)) *node {
	o := log.Options{FS: vfs.NewMem(), Dir: "d", Shards: 2, SegmentBytes: 1 << 20}
	eng, _, err := engine.Open(engine.Options{Log: o})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = eng.Close(true) })
	n := &node{t: t, addr: Addr{host, "1"}}
	n.restricted.Store(&Restrictions{})
	n.Machine = New(Options{
		Engine: eng, Logger: slog.New(slog.DiscardHandler), Dial: dial,
		Login:    func() (string, string) { return "", "" },
		Announce: func() (string, string) { return n.addr.Host, n.addr.Port },
		Timeout:  func() time.Duration { return time.Minute },
		OnChange: func(r Restrictions) { n.restricted.Store(&r) },
	})
	return n
}

// serve answers the requests of one connection. A pipe has no buffer, so a goroutine reads ahead.
func (n *node) serve(conn net.Conn) {
	ctx, cancel := context.WithCancel(context.Background())
	requests := make(chan [][]byte, 16)
	go func() {
		defer cancel()
		defer close(requests)
		for r := redcon.NewReader(conn); ; {
			c, err := r.ReadCommand()
			if err != nil {
				return
			}
			requests <- c.Args
		}
	}()

	var link *replica.Link
	for args := range requests {
		var w resp.Writer
		if err := n.answer(ctx, conn, &link, args, &w); err != nil {
			w = resp.Writer{}
			w.Error(err.Error())
		}
		_, _ = conn.Write(w.Buf) // after an error the reader ends too
	}
	if link != nil {
		link.Close()
	}
}

func (n *node) answer(ctx context.Context, conn net.Conn, link **replica.Link, args [][]byte, w *resp.Writer) error {
	document := func(b []byte, err error) error { w.Bulk(b); return err }
	name := strings.ToUpper(string(args[0]))
	if text := n.refusals[name]; text != "" {
		return refusedError(text)
	}
	switch name {
	case "REPL.HELLO":
		knows := replica.Capabilities{Features: dataformat.All()}
		k, hello, err := n.replicas.Hello(args, "", knows, func() { _ = conn.Close() })
		*link = k
		return document(hello, err)
	case "REPL.SNAPSHOT":
		return document((*link).Offer(args[1:]))
	case "REPL.FETCH":
		return (*link).Fetch(args[1:], w)
	case "REPL.PULL":
		(*link).Serve(true, func() { (*link).Pull(ctx, args[1:], replica.Output{Writer: w}) })
		return nil
	case "REPL.CHECK":
		sums, err := n.replicas.Check(args[1:])
		w.Array(len(sums))
		for _, sum := range sums {
			w.Int(sum)
		}
		return err
	case "REPL.ACK":
		if w.OK(); n.ignoreAcks.Load() {
			return nil
		}
		return n.replicas.Ack(args)
	case "REPL.TAKEOVER":
		o, err := replica.ParseTakeOver(args, n.eng.Shards())
		if w.OK(); err != nil || n.refuseOrders.Load() {
			return refusedError("ERR no")
		}
		return n.TakeOver(ctx, &o, "pipe")
	}
	w.OK()
	return nil
}

// set writes a key, and returns the reply.
func (n *node) set() string {
	c, ticket := n.eng.NewCtx(), new(engine.Ticket)
	c.Args, c.W = [][]byte{[]byte("SET"), []byte("k"), []byte("v")}, new(resp.Writer)
	c.Cmd, _ = command.Resolve(c.Args)
	n.eng.Run(c, ticket)
	if _, err := n.eng.Settle(ticket); err != nil {
		n.t.Fatal(err)
	}
	return strings.TrimSpace(string(c.W.Buf))
}

func (n *node) want(r Restrictions) {
	n.t.Helper()
	if got := *n.restricted.Load(); got != r {
		n.t.Fatalf("%s: %+v, want %+v", n.addr.Host, got, r)
	}
}

func (n *node) await(r Restrictions) {
	n.t.Helper()
	wait.For(n.t, "the restrictions change", func() bool { return *n.restricted.Load() == r })
}

func TestFollowAndPromote(t *testing.T) {
	a, b := newNodes(t)
	if already, err := b.Follow(a.addr); !already || err != nil {
		t.Error(already, err)
	}
	was := b.Status()
	if was.ID != a.Status().ID || was.Offset != a.Offset() || b.Primary() != a.addr || b.set() == "+OK" {
		t.Errorf("the replica has %+v, the primary %+v", was, a.Status())
	}

	if err := b.Promote(); err != nil {
		t.Fatal(err)
	}
	b.want(Restrictions{})
	now := b.Status()
	if now.Link != nil || now.ID == was.ID || now.PreviousID != was.ID || now.PreviousEnd != was.Offset ||
		b.set() != "+OK" {
		t.Errorf("%+v after %+v", now, was)
	}
	if err := b.Promote(); err != nil || b.Status().ID != now.ID {
		t.Error("a primary was promoted", err)
	}
}

func TestLimits(t *testing.T) {
	a, b := newNodes(t)
	limits := Limits{MinReplicas: 1, MaxLag: time.Hour, RefuseStale: true}
	a.SetLimits(limits)
	b.SetLimits(limits)
	a.want(Restrictions{})
	b.await(Restrictions{ReadOnly: true})

	if _, err := b.Follow(Addr{"nowhere", "1"}); err != nil {
		t.Fatal(err)
	}
	b.want(Restrictions{ReadOnly: true, Stale: true})
	a.await(Restrictions{FewReplicas: true})
	if err := b.Promote(); err != nil {
		t.Fatal(err)
	}
	b.want(Restrictions{FewReplicas: true})
}

func TestHandOver(t *testing.T) {
	a, b := newNodes(t)
	for n, f := range map[*node]Failover{b: {}, a: {To: Addr{"c", "1"}}} {
		if _, ok := errors.AsType[refusedError](n.HandOver(f)); !ok {
			t.Errorf("%s began %+v", n.addr.Host, f)
		}
	}
	if err := a.HandOver(Failover{}); err != nil {
		t.Fatal(err)
	}
	a.await(Restrictions{ReadOnly: true})
	b.want(Restrictions{})
	if a.Primary() != b.addr || b.set() != "+OK" {
		t.Fatalf("a follows %v", a.Primary())
	}
	wait.For(t, "a has b's write", func() bool { return a.Offset() == b.Offset() })
	if st := a.Status().Link; st.FullCopies != 0 || st.Rewinds != 0 {
		t.Errorf("the former primary has lost frames: %+v", st)
	}
}

// TestFailedHandOver checks that the server takes writes again, however a failover fails.
func TestFailedHandOver(t *testing.T) {
	a, b := newNodes(t)
	begin := func(f Failover) {
		t.Helper()
		if got := a.set(); got != "+OK" {
			t.Fatal(got)
		}
		if err := a.HandOver(f); err != nil {
			t.Fatal(err)
		}
	}
	a.ignoreAcks.Store(true)

	begin(Failover{})
	a.want(Restrictions{HoldWrites: true})
	<-a.Abort()
	a.want(Restrictions{})

	begin(Failover{Timeout: time.Millisecond})
	a.await(Restrictions{})

	b.refuseOrders.Store(true)
	begin(Failover{To: b.addr, Timeout: time.Millisecond, Force: true})
	a.await(Restrictions{})
	if a.Status().PreviousID == "" || a.set() != "+OK" {
		t.Errorf("the refusal did not lead to a promotion: %+v", a.Status())
	}
}

func TestStopEndsHandOver(t *testing.T) {
	a, b := newNodes(t)
	a.ignoreAcks.Store(true)
	a.set()
	if err := a.HandOver(Failover{}); err != nil {
		t.Fatal(err)
	}
	a.Stop()
	a.want(Restrictions{})
	_, err := a.Follow(b.addr)
	for _, err := range []error{err, a.Promote(), a.HandOver(Failover{})} {
		if !errors.Is(err, ErrStopped) {
			t.Errorf("a change of role after Stop: %v", err)
		}
	}
}
