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

	sentCode map[string]bool // see newCode
}

// runExport answers the target's requests until the slots are ceded.
func (m *Mover) runExport(ctx context.Context, mv *topology.Move, marker *slot.Marker, clockMS int64) (err error) {
	// While the export is set, serve hands it the target's connections. A brake on the writers must
	// not outlast the copy.
	ctx, cancel := context.WithCancelCause(ctx)
	defer func() { cancel(err) }() // the streams pass it on to the target
	x := &export{Mover: m, move: mv, clockMS: clockMS, ctx: ctx, control: make(chan *link), marker: marker}
	m.setExport(x)
	defer m.setExport(nil)
	defer m.eng.SlowWriters(0)

	// The target makes the connections. If it does not, the error aborts the move.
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
	// serve has read the first request already.
	for req := (request{Verb: verbBegin}); ; {
		// Two requests end the copy, and get no reply. With acquired the target says that it serves the
		// slots, so the source can give them up.
		if req.Verb == verbFail {
			return reportedError(req.Why)
		}
		if req.Verb == verbAcquired && x.released.Load() {
			_, err := x.mark(x.marker, slot.Ceded, x.move, req.TimeMS)
			return err
		}

		// The deadline covers the reply and the next request. It is shorter after the release, because
		// clients wait for the slots then.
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
		// The target needs the number of keys for its progress, and a cursor for each shard.
		r.Keys, r.Code = x.eng.CountInSlots(x.move.Slots), x.newCode()
		_, r.Cursors = x.eng.Tails()
	case verbTails:
		// This is the target's regular poll. The target sets the brake, because it measures its own lag.
		x.note(x.move.ID, req.Progress)
		x.eng.SlowWriters(req.Brake)
		_, r.Cursors = x.eng.Tails()
	case verbFreeze:
		return x.freeze()
	case verbDigest:
		// A digest can take long. After an empty reply the target asks again, so neither side takes the
		// wait for silence.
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

	// The views are frozen at the cursors of the reply. The digest is computed in the background, so
	// that the target can copy up to these cursors meanwhile.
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

	// From this marker on the slots take no writes, so other writers need no brake any more.
	marked, err := x.mark(x.marker, slot.Released, x.move, x.clockMS)
	if err != nil {
		return reply{}, err
	}
	x.marker = marked.Marker
	// failpoint: released
	x.released.Store(true)
	x.eng.SlowWriters(0)

	// The target must copy up to the marker. It stores the Release in etcd, so that its successor can
	// check the keys and finish the move.
	r := reply{Cursors: marked.Cursors, Code: x.newCode()}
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
		// The caller is counted under the lock: while the export is set, Stop is still waiting for the
		// steps.
		m.mu.Lock()
		x, changed := m.export, m.exported
		if x != nil && x.move.ID == move {
			m.running.Add(1)
			m.mu.Unlock()
			return x
		}
		m.mu.Unlock()

		// Any change of the export is a reason to look again.
		select {
		case <-changed:
		case <-timeout:
			return nil
		}
	}
}

// serve handles a connection from the target.
func (m *Mover) serve(c net.Conn) {
	// The first request names the move. Only the primary that exports this move may answer.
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

	// A connection either reads one shard, or controls the move. runExport serves the latter, and this
	// function must not return before, because that closes the connection.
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
