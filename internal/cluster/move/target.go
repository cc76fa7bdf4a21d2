package move

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/log"
)

// importer is the target's side of a copy.
type importer struct {
	*Mover
	move    *topology.Move
	control *link
	copier  *copier
	pace    pace

	phase     Phase
	totalKeys int64
}

// runImport takes the steps 2 to 5 of a move.
func (m *Mover) runImport(ctx context.Context, mv *topology.Move, marker *slot.Marker, clockMS int64) error {
	// An error of the copier ends ctx, and with it every wait below. The copier has ended when
	// runImport returns.
	var copying sync.WaitGroup
	defer copying.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)

	term, im := m.term(), &importer{Mover: m, move: mv, phase: Scanning}
	// failpoint: recorded
	addr, began, err := im.connect(ctx)
	if err != nil {
		return err
	}
	defer im.control.Close()

	// The marker importing comes before the first key. It hides the copies, and tells a later primary
	// which keys to delete. copyAll steers the copier until the source has released the slots.
	var importing engine.Marked
	if err = im.adoptCode(&began.Code); err == nil {
		err = im.openStreams(ctx, addr, &began)
	}
	if err == nil {
		importing, err = m.mark(marker, slot.Importing, mv, clockMS)
	}
	if err == nil {
		copying.Go(func() { fail(im.copier.run(ctx)) })
		err = im.copyAll(ctx)
	}

	// Imports of another term may have been rewound.
	if err == nil && m.term() != term {
		err = errDeposed
	}
	if err == nil {
		err = im.takeOver(ctx, importing.Marker)
	}

	// The source would otherwise wait for its timeout, perhaps with closed slots.
	if err = orCause(ctx, err); err != nil {
		im.tell(&request{Verb: verbFail, Why: target.explain(err)})
	}
	return err
}

// connect makes the connection that controls the move. It returns the address and the first reply
// of the source's primary. It tries for a while, because the map may be stale, and the source may
// be busy with the end of another move.
func (im *importer) connect(ctx context.Context) (addr string, began reply, err error) {
	for end := time.Now().Add(im.patience(meetPatience)); ; {
		err = errors.New("the source has no primary")
		if p, ok := im.o.Topology.Map().Primary(im.move.From); ok {
			addr = p.ClusterAddr()
			im.control, began, err = im.dial(ctx, addr, &request{Verb: verbBegin})
		}
		if err == nil || time.Now().After(end) {
			return addr, began, err
		}
		if retry.Sleep(ctx, retryPause) != nil {
			return addr, began, context.Cause(ctx)
		}
	}
}

// openStreams makes the copier, with a connection for each shard of the source.
func (im *importer) openStreams(ctx context.Context, addr string, began *reply) error {
	im.totalKeys = int64(began.Keys)
	im.copier = &copier{eng: im.eng, changed: make(chan struct{}, 1), state: copyState{at: slices.Clone(began.Cursors)}}
	for shard, tail := range began.Cursors {
		l, _, err := im.dial(ctx, addr, &request{Verb: verbStream, Shard: shard})
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, func() { l.Close() })
		im.copier.streams = append(im.copier.streams, shardStream{link: l, began: tail})
	}
	return nil
}

// dial makes a connection to the source, and sends its first request.
func (im *importer) dial(ctx context.Context, addr string, first *request) (*link, reply, error) {
	c, err := im.o.Network.Dial(ctx, addr, Service)
	if err != nil {
		return nil, reply{}, err
	}
	l := newLink(c)
	first.Move = im.move.ID
	r, err := im.askOn(ctx, l, first)
	if err != nil {
		l.Close()
		return nil, r, err
	}
	return l, r, nil
}

// ask sends a request on the connection that controls the move.
func (im *importer) ask(ctx context.Context, req *request) (reply, error) {
	return im.askOn(ctx, im.control, req)
}

func (im *importer) askOn(ctx context.Context, l *link, req *request) (reply, error) {
	if ctx.Err() != nil {
		return reply{}, context.Cause(ctx)
	}
	// The connection stays open, so that the source can get the reason of a failure.
	defer context.AfterFunc(ctx, func() { _ = l.SetReadDeadline(time.Unix(1, 0)) })()
	return l.ask(im.patience(silencePatience), req)
}

// tell sends a request that has no reply. If it gets lost, the source learns the same from etcd.
func (im *importer) tell(req *request) {
	_ = im.control.SetDeadline(time.Now().Add(time.Second))
	_ = send(im.control, req, nil)
}

// copyAll returns when the target has committed all changes up to the source's marker released.
func (im *importer) copyAll(ctx context.Context) error {
	// While clients still write, the target scans all keys, proves that the copy is right, and gets
	// close to the source's tails. Bit i of scanned stands for shard i.
	shards := len(im.copier.streams)
	scanned := func(s *copyState) bool { return s.scanned == log.OneShard(shards)-1 }
	if err := im.follow(ctx, scanned); err != nil {
		return err
	}
	if err := im.compare(ctx); err != nil {
		return err
	}
	if err := im.catchUp(ctx); err != nil {
		return err
	}

	// From the release on, clients wait for the slots. So only the last changes are copied now, and a
	// count of the keys must do as a check.
	im.phase = Switching
	r, err := im.ask(ctx, &request{Verb: verbRelease, Progress: im.report(nil)})
	if err != nil {
		return err
	}
	im.move.Release, im.pace = r.Release, pace{off: true}
	if err := im.adoptCode(&r.Code); err != nil {
		return err
	}
	if err := im.reach(ctx, r.Cursors); err != nil {
		return err
	}
	if keys := im.eng.CountInSlots(im.move.Slots); keys != r.Release.Keys {
		return fmt.Errorf("the copy has %d keys, and the source has %d", keys, r.Release.Keys)
	}

	// The source will delete its keys, so the copies must survive a failover of the target.
	return im.eng.AwaitCommit()
}

// takeOver switches the slots in etcd, and serves them.
func (im *importer) takeOver(ctx context.Context, importing *slot.Marker) error {
	// The switch in etcd decides the move. The marker may follow only once no abort can succeed.
	mv := im.move
	// failpoint: applied
	err := im.update(ctx, func(t *topology.Topology, nowMS int64) bool { return t.Switch(mv.ID, mv.Release, nowMS) })
	if err != nil {
		return fmt.Errorf("switching the slots in etcd: %w", err)
	}
	// failpoint: switched
	acquired, err := im.mark(importing, slot.Acquired, mv, 0)
	if err == nil {
		// failpoint: acquired
		im.tell(&request{Verb: verbAcquired, TimeMS: acquired.TimeMS})
	}
	return err
}

// compare compares the digests of both sides at one point of the source's log. The copy stops there
// only until the target has frozen its keys.
func (im *importer) compare(ctx context.Context) error {
	im.phase = Comparing

	// The source freezes its keys, and names the point. The copy runs up to exactly that point, where
	// the target freezes its own keys.
	point, err := im.copier.stopAt(func() ([]log.Cursor, error) {
		r, err := im.ask(ctx, &request{Verb: verbFreeze})
		return r.Cursors, err
	})
	if err == nil {
		err = im.reach(ctx, point)
	}
	var views *engine.SlotViews
	if err == nil {
		views, err = im.eng.FreezeSlots(im.move.Slots)
	}
	if err != nil {
		return err
	}
	im.copier.proceed()

	// Both digests are computed while the copy goes on. The polls keep the connection alive and the
	// brake adjusted. own may be read once digested is set.
	var own, theirs reply
	im.running.Go(func() {
		own.Keys, own.Digest = views.Digest()
		_ = views.Close() // the commit before the switch covers these keys
		im.copier.update(func(s *copyState) { s.digested = true })
	})
	err = im.follow(ctx, func(s *copyState) bool { return s.digested })
	for err == nil && theirs.Digest == "" {
		if theirs, err = im.ask(ctx, &request{Verb: verbDigest}); err == nil {
			_, err = im.poll(ctx)
		}
	}

	// A difference aborts the move, while the source still has and serves all keys.
	if err == nil && (own.Keys != theirs.Keys || own.Digest != theirs.Digest) {
		return fmt.Errorf("the copy has %d keys with the digest %s, and the source has %d with %s",
			own.Keys, own.Digest, theirs.Keys, theirs.Digest)
	}
	return err
}

// catchUp returns when the slots can be closed for a short time. It measures how long the target
// needs to commit what the source has, which is also how long commands will wait for that.
func (im *importer) catchUp(ctx context.Context) error {
	im.phase = CatchingUp
	for {
		// In each lap the target copies and commits up to the tails that the source had at its beginning.
		began, before := time.Now(), im.copier.now().bytes
		tails, err := im.poll(ctx)
		if err == nil {
			err = im.reach(ctx, tails)
		}
		if err == nil {
			err = im.eng.AwaitCommit()
		}
		if err != nil || im.pace.closeEnough(time.Since(began), im.copier.now().bytes-before) {
			return err
		}
	}
}

// reach returns when the copy has everything before the cursors.
func (im *importer) reach(ctx context.Context, cursors []log.Cursor) error {
	if len(cursors) != len(im.copier.streams) {
		return errBody
	}
	return im.follow(ctx, func(s *copyState) bool { return s.reached(cursors) })
}

// follow returns when the copy meets a condition. Meanwhile it polls the source.
func (im *importer) follow(ctx context.Context, met func(*copyState) bool) error {
	for !im.copier.await(ctx, pollEvery, met) {
		if _, err := im.poll(ctx); err != nil {
			return err
		}
	}
	return nil
}

// poll shows the source that the target is alive and how far it is. It returns the source's tails.
func (im *importer) poll(ctx context.Context) ([]log.Cursor, error) {
	r, err := im.ask(ctx, &request{Verb: verbTails, Brake: im.pace.brake, Progress: im.report(im.pace.tails)})
	if err != nil {
		return nil, err
	}
	if len(r.Cursors) != len(im.copier.streams) {
		return nil, errBody
	}
	s := im.copier.now()
	im.pace.steer(&s, r.Cursors, time.Now())
	return r.Cursors, nil
}

// report notes and returns the progress. tails are the source's, or nil.
func (im *importer) report(tails []log.Cursor) Progress {
	s := im.copier.now()
	p := Progress{Phase: im.phase, Keys: s.keys, TotalKeys: im.totalKeys, Bytes: s.bytes, Lag: int64(s.behind(tails))}
	p.LagBytes, p.HeardMS = p.Lag*(s.frameBytes/max(s.frames, 1)), time.Now().UnixMilli()
	im.note(im.move.ID, p)
	return p
}
