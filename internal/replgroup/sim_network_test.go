package replgroup

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"
)

type networkOf struct{ *process }

func (p networkOf) Handle(service string, serve func(net.Conn)) {
	p.w.do(func() { p.handlers[service] = serve })
}

func (p networkOf) Dial(ctx context.Context, addr, service string) (net.Conn, error) {
	w := p.w
	var to *machine
	var serve func(net.Conn)
	var linked bool
	w.do(func() {
		to = w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.peer.ClusterAddr() == addr })]
		if linked = w.linked(p.m, to); to.process != nil && !to.dead && !p.dead {
			serve = to.handlers[service]
		}
	})
	if !linked {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if serve == nil {
		return nil, errors.New("connection refused")
	}
	near, far := net.Pipe()
	w.jobs.Go(func() {
		defer far.Close()
		serve(&fakeConn{Conn: far, w: w, from: to, to: p.m})
	})
	return &fakeConn{Conn: near, w: w, from: p.m, to: to}, nil
}

// fakeConn delivers nothing after it has lost a message, like TCP in a long backoff.
type fakeConn struct {
	net.Conn
	w        *world
	from, to *machine
	broken   bool
}

func (c *fakeConn) Write(b []byte) (int, error) {
	time.Sleep(c.w.delay())
	if c.broken = c.broken || get(c.w, func() bool { return c.w.cuts[[2]*machine{c.from, c.to}] }); c.broken {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// delay returns how long a message takes.
func (w *world) delay() time.Duration {
	return get(w, func() time.Duration { return time.Duration(w.rand.Int64N(int64(w.latency))) })
}

// fakeEtcd is an external etcd, or with builtIn one that runs on the first three machines.
type fakeEtcd struct {
	keys     map[string]Stored
	revision int64
	decoded  *Record // of the record's key

	builtIn  bool
	leader   *machine
	election time.Time // when the next leader is elected, if there is none

	down       bool
	unreliable bool     // it loses some CAS and some replies, and applies some CAS late
	holding    bool     // it answers no CAS, and keeps them in held
	held       []func() // each applies a CAS
	tampered   bool     // the test has written an old record
}

func builtInEtcd(w *world) { w.etcd.builtIn = true }

func (e *fakeEtcd) put(key string, value []byte) {
	e.revision++
	e.keys[key], e.decoded = Stored{value, e.revision}, nil
}

func (e *fakeEtcd) wipe() {
	clear(e.keys)
	e.revision, e.decoded = 0, nil
}

// record returns the record, or an empty one.
func (e *fakeEtcd) record() *Record {
	if e.decoded == nil {
		if e.decoded, _ = DecodeRecord(e.keys[RecordKey("kevy")].Value); e.decoded == nil {
			e.decoded = &Record{}
		}
	}
	return e.decoded
}

// elect keeps a leader of the built-in etcd for as long as it reaches another founder.
func (w *world) elect() {
	e := &w.etcd
	hasQuorum := func(m *machine) bool {
		return m.running() && slices.ContainsFunc(w.machines[:3], func(other *machine) bool {
			return other != m && other.running() && w.linked(m, other)
		})
	}
	switch {
	case !e.builtIn:
	case e.leader != nil && !hasQuorum(e.leader):
		e.leader, e.election = nil, time.Now().Add(time.Duration(500+w.rand.IntN(500))*time.Millisecond)
	case e.leader == nil && time.Now().After(e.election):
		if m := w.machines[w.rand.IntN(3)]; hasQuorum(m) {
			e.leader = m
		}
	}
}

type storeOf struct{ *process }

// reach waits until the process can talk to etcd.
func (p storeOf) reach(ctx context.Context) error {
	w, e := p.w, &p.w.etcd
	for pause := w.delay(); sleep(ctx, pause, nil); pause = simStep {
		if get(w, func() bool {
			return !p.dead && !p.m.noEtcd && !e.down && (!e.builtIn || e.leader != nil && w.linked(p.m, e.leader))
		}) {
			return nil
		}
	}
	return ctx.Err()
}

func (p storeOf) Read(ctx context.Context, key string) (Stored, error) {
	if err := p.reach(ctx); err != nil {
		return Stored{}, err
	}
	stored := get(p.w, func() Stored { return p.w.etcd.keys[key] })
	time.Sleep(p.w.delay())
	return stored, nil
}

func (p storeOf) Swap(ctx context.Context, key string, revision int64, value []byte) (Stored, bool, error) {
	if err := p.reach(ctx); err != nil {
		return Stored{}, false, err
	}
	w, e := p.w, &p.w.etcd
	var now Stored
	var swapped, answered bool
	apply := func() {
		if swapped = e.keys[key].Revision == revision; swapped {
			e.put(key, value)
		}
		now = e.keys[key]
	}
	w.do(func() {
		switch fate := w.rand.IntN(4); {
		case e.holding:
			e.held = append(e.held, apply)
		case !e.unreliable || fate == 0:
			apply()
			answered = true
		case fate == 1:
			apply()
		case fate == 2:
			late := time.Duration(w.rand.IntN(3000)) * time.Millisecond
			w.jobs.Go(func() {
				time.Sleep(late)
				w.do(apply)
			})
		}
	})
	if !answered {
		<-ctx.Done()
		return Stored{}, false, ctx.Err()
	}
	return now, swapped, nil
}

// Watch is slow, so that the nodes depend on hints and on their own reads.
func (p storeOf) Watch(ctx context.Context, key string, changed func(Stored)) {
	for last := int64(-1); sleep(ctx, 700*time.Millisecond, nil); {
		if stored, err := p.Read(ctx, key); err == nil && stored.Revision != last {
			last = stored.Revision
			changed(stored)
		}
	}
}
