package move

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// How long the sides of a move wait for each other, in failover times.
const (
	meetPatience    = 10 // until they are connected
	silencePatience = 5  // for a request or a reply
	closedPatience  = 2  // for a request, while commands wait for the released slots
)

// export is the source's side of a copy.
type export struct {
	*Mover
	move    *topology.Move
	clockMS int64

	// The connections use these.
	ctx      context.Context // ends with the copy
	control  chan *link
	released atomic.Bool // the marker is committed

	marker *slot.Marker // the newest
	digest chan reply   // gets the result of the last freeze
}

// runExport answers the target's requests until the slots are ceded.
func (m *Mover) runExport(ctx context.Context, mv *topology.Move, marker *slot.Marker, clockMS int64) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer func() { cancel(err) }() // the streams pass it on to the target
	x := &export{Mover: m, move: mv, clockMS: clockMS, ctx: ctx, control: make(chan *link), marker: marker}
	m.setExport(x)
	defer m.setExport(nil)
	defer m.eng.SlowWriters(0)

	limit := m.patience(meetPatience)
	select {
	case l := <-x.control:
		return orCause(ctx, x.answerAll(l))
	case <-time.After(limit):
		return fmt.Errorf("the primary of the target has not connected within %s", limit)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// orCause returns why ctx has ended in place of an error, because its end closes connections.
func orCause(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// answerAll serves the connection that controls the move.
func (x *export) answerAll(l *link) error {
	for req := (request{Verb: verbBegin}); ; {
		if req.Verb == verbFail {
			return reportedError(req.Why)
		}
		if req.Verb == verbAcquired && x.released.Load() {
			_, err := x.mark(x.marker, slot.Ceded, x.move, req.TimeMS)
			return err
		}

		r, err := x.handle(&req)
		limit := x.patience(silencePatience)
		if x.released.Load() {
			limit = x.patience(closedPatience)
		}
		_ = l.SetDeadline(time.Now().Add(limit)) // fails only if the connection is closed
		if err := l.answer(&r, nil, err); err != nil {
			return err
		}
		if req, err = receive[request](l); err != nil {
			return target.lost(err)
		}
	}
}

// handle carries out a request that has a reply.
func (x *export) handle(req *request) (r reply, err error) {
	switch req.Verb {
	case verbBegin:
		r.Keys = x.eng.CountInSlots(x.move.Slots)
		_, r.Cursors = x.eng.Tails()
	case verbTails:
		x.note(x.move.ID, req.Progress)
		x.eng.SlowWriters(req.Brake)
		_, r.Cursors = x.eng.Tails()
	case verbFreeze:
		return x.freeze()
	case verbDigest:
		select {
		case r = <-x.digest:
		case <-time.After(pollEvery):
		}
	case verbRelease:
		x.note(x.move.ID, req.Progress)
		return x.release()
	default:
		err = fmt.Errorf("unexpected request %.40q: both groups need the same version of kevy", req.Verb)
	}
	return r, err
}

// freeze begins to compute the digest of the slots.
func (x *export) freeze() (reply, error) {
	views, err := x.eng.FreezeSlots(x.move.Slots)
	if err != nil {
		return reply{}, err
	}
	result := make(chan reply, 1)
	x.digest = result
	x.running.Go(func() {
		var r reply
		r.Keys, r.Digest = views.Digest()
		if err := views.Close(); err != nil {
			r = reply{Error: source.explain(err)}
		}
		result <- r
	})
	return reply{Cursors: views.Cursors()}, nil
}

// release commits the marker released. The map may be stale, and the move aborted already. The next
// step then logs kept.
func (x *export) release() (reply, error) {
	if x.released.Load() {
		return reply{}, errors.New("the slots are released already")
	}
	marked, err := x.mark(x.marker, slot.Released, x.move, x.clockMS)
	if err != nil {
		return reply{}, err
	}
	x.marker = marked.Marker
	// failpoint: released
	x.released.Store(true)
	x.eng.SlowWriters(0)

	r := reply{Cursors: marked.Cursors}
	r.Release = topology.Release{TimeMS: marked.TimeMS, Keys: x.eng.CountInSlots(x.move.Slots)}
	for _, c := range marked.Cursors {
		r.Release.Cursors = append(r.Release.Cursors, c.String())
	}
	return r, nil
}

func (m *Mover) setExport(x *export) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.export = x
	close(m.exported)
	m.exported = make(chan struct{})
}

// joinExport returns the export of a move, or nil. It waits a moment, because the target may have
// heard of the move first. Stop waits until the caller has called running.Done.
func (m *Mover) joinExport(move uint64) *export {
	for timeout := time.After(time.Second); ; {
		m.mu.Lock()
		x, changed := m.export, m.exported
		if x != nil && x.move.ID == move {
			m.running.Add(1)
			m.mu.Unlock()
			return x
		}
		m.mu.Unlock()

		select {
		case <-changed:
		case <-timeout:
			return nil
		}
	}
}

// serve handles a connection from the target.
func (m *Mover) serve(c net.Conn) {
	l := newLink(c)
	_ = l.SetDeadline(time.Now().Add(m.patience(silencePatience))) // fails only if the connection is closed
	req, err := receive[request](l)
	if err != nil {
		return
	}
	x := m.joinExport(req.Move)
	if x == nil {
		_ = l.answer(nil, nil, errors.New("the node is not the primary, or has not begun the move"))
		return
	}
	defer m.running.Done()
	defer context.AfterFunc(x.ctx, func() { _ = c.Close() })()

	if req.Verb == verbStream {
		x.serveStream(l, req.Shard)
		return
	}
	select {
	case x.control <- l:
		<-x.ctx.Done()
	case <-x.ctx.Done():
	}
}
