package replgroup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"
)

var (
	errRecordMissing = errors.New("the group's record is missing in etcd")
	errRecordChanged = errors.New("the group's record has changed meanwhile; try again")
)

// A proposal is a change of the record.
type proposal struct {
	next   *Record
	what   string        // for the log
	why    string        // for the log
	delay  time.Duration // how long the proposal must stand, with etcd answering, before it is sent
	before func()        // if not nil, called with the lock before the CAS is sent
	won    func()        // if not nil, called with the lock after the CAS has succeeded
}

// propose returns the change that this node wants to make now, or nil. It changes nothing.
func (n *Node) propose() *proposal {
	if n.record == nil || n.recordErr != nil {
		return nil
	}

	// Only the primary changes the members. The first proposal wins, so the most urgent one comes
	// first.
	deciders := []func() *proposal{n.proposeClaim, n.proposeAddress}
	if n.lead != nil {
		deciders = []func() *proposal{n.proposeSuccessor, n.proposeMembers, n.proposeRewrite, n.proposeAddress}
	}
	for _, decide := range deciders {
		if p := decide(); p != nil {
			return p
		}
	}
	return nil
}

// runDecider writes the node's proposals to etcd, one at a time.
func (n *Node) runDecider() {
	var standing time.Time // since when there has been a proposal, and etcd has answered
	for sleep(n.ctx, forever, n.wakeDecider) {
		// A wake-up without a proposal must cost etcd nothing.
		var p *proposal
		n.locked(func() {
			p = n.propose()
			n.deciding = p != nil
		})
		if p == nil {
			standing = time.Time{}
			continue
		}

		// Reading first keeps a CAS from an etcd that is down, where its outcome would be unknown,
		// and from one that was wiped, where the revision could match another record.
		stored, err := n.read(n.ctx, 0)
		if err != nil {
			standing = time.Time{}
			sleep(n.ctx, n.scaled(tickTime), nil)
			continue
		}
		if standing.IsZero() {
			standing = time.Now()
		}

		// The state may have changed during the read, so the proposal is made again. It is sent only when
		// its delay has passed, and only if it builds on the very record that etcd has.
		n.update(func() {
			p = n.propose()
			if p == nil || time.Since(standing) < p.delay || !bytes.Equal(stored.Value, n.encoded) {
				p = nil
			} else if p.before != nil {
				p.before()
			}
		})

		// A proposal that must wait or has failed is looked at again after a tick.
		if p == nil || n.swap(n.ctx, stored, p) != nil {
			sleep(n.ctx, n.scaled(tickTime), nil)
		}
	}
}

// request returns the context for one request to etcd. The time is short, because a request that
// etcd's dead leader has got is never answered. It grows with failures, for an etcd that is slow.
func (n *Node) request(ctx context.Context, extra time.Duration) (context.Context, context.CancelFunc) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return context.WithTimeout(ctx, n.scaled(extra+requestTime*time.Duration(1+min(n.storeFailures/2, 3))))
}

// noteStore records the result of a request to etcd. It logs only the changes between success and
// failure.
func (n *Node) noteStore(err error) {
	switch {
	case errors.Is(err, context.Canceled):
		return // the caller has given up, which says nothing about etcd
	case err == nil && n.storeErr != nil:
		n.log.Info("etcd answers again")
	case err != nil && n.storeErr == nil:
		n.log.Warn("etcd does not answer", "err", err)
	}

	n.storeErr, n.storeFailures = err, n.storeFailures+1
	if err == nil {
		n.storeFailures = 0
	}
}

// lacksStore reports whether this node could not change the record now.
func (n *Node) lacksStore() bool { return n.storeErr != nil || n.writable.refused() }

// read reads the record from etcd. It adopts a newer record, and notes an unusable one in
// recordErr.
func (n *Node) read(ctx context.Context, extra time.Duration) (Stored, error) {
	// The answer is compared with the record from before the request. A newer record may arrive
	// meanwhile, and that must not make etcd's answer look like a step back.
	var known *Record
	var encoded []byte
	n.locked(func() { known, encoded = n.record, n.encoded })
	ctx, cancel := n.request(ctx, extra)
	defer cancel()
	stored, err := n.opts.Store.Read(ctx, RecordKey(n.opts.Name))

	n.update(func() {
		n.noteStore(err)
		if err != nil {
			return
		}

		// While recordErr is set, the node proposes nothing. Each reason is logged once.
		var problem error
		if known == nil || !bytes.Equal(stored.Value, encoded) {
			problem = n.adoptStored(stored, known)
		}
		if problem != nil && errorText(problem) != errorText(n.recordErr) {
			n.log.Error("no failover is possible", "reason", problem)
		}
		n.recordErr = problem
	})
	if err != nil {
		return stored, fmt.Errorf("etcd does not answer: %w", err)
	}
	return stored, nil
}

// adoptStored adopts what a read has returned, or says why the node cannot use it. known is the
// record that the node had before that read.
func (n *Node) adoptStored(stored Stored, known *Record) error {
	if stored.Revision == 0 {
		return errRecordMissing
	}
	r, err := DecodeRecord(stored.Value)
	if err != nil {
		return err
	}

	// After a start the node has no record, and remembers only its last term.
	term := n.opts.Identity.Term()
	if known != nil {
		term = known.Term()
	}

	// adopt takes only a newer record. Any other record shows that etcd has another group of this
	// name, or has lost changes.
	n.adopt(r, stored.Value)
	switch {
	case known != nil && r.newerThan(known.ID, known.Serial), known == nil && r.continues(term):
		return nil
	case r.ID != term.Group:
		return fmt.Errorf("the record in etcd belongs to another group named %q than this node's data", n.opts.Name)
	}
	return fmt.Errorf("the record in etcd (epoch %d) is older than one that this node has read (epoch %d)",
		r.Epoch, term.Epoch)
}

// swap writes a proposal in place of what was read.
func (n *Node) swap(ctx context.Context, read Stored, p *proposal) error {
	// The new value keeps the fields of the old one that only a newer kevy knows.
	previous := read.Value
	if p.next.Serial == 0 {
		previous = nil // a recovered record replaces whatever is there
	}
	value, err := p.next.encode(previous)
	if err != nil {
		return err
	}

	// The write succeeds only if the key has not changed since the read. After an error the outcome is
	// unknown.
	ctx, cancel := n.request(ctx, 0)
	defer cancel()
	now, swapped, err := n.opts.Store.Swap(ctx, RecordKey(n.opts.Name), read.Revision, value)
	switch {
	case err != nil:
		n.log.Warn(p.what+": etcd has not confirmed it", "reason", p.why, "err", err)
	case swapped:
		n.log.Info(p.what, "reason", p.why, "epoch", p.next.Epoch, "in_sync", p.next.names(p.next.InSync))
	}

	// etcd answers with the record that it has now, also if another node's write has won.
	n.update(func() {
		n.noteStore(err)
		n.writable.note(err)
		if err == nil {
			n.adoptHint(now.Value)
		}
		if err == nil && swapped && p.won != nil {
			p.won()
		}
	})
	if err != nil {
		return fmt.Errorf("etcd has not confirmed the change, which may still happen: %w", err)
	}
	if !swapped {
		return errRecordChanged
	}
	return nil
}

// runReader reads the record now and then. That shows whether etcd works and has the right record.
func (n *Node) runReader() {
	for {
		// After a failure the node asks again soon. After an answer it lists itself in etcd, if it can't
		// use the record there.
		pause := pollTime
		if _, err := n.read(n.ctx, pollTime); err != nil {
			pause = heartbeatTime
		} else {
			n.enlist(n.ctx)
			n.tryWrite(n.ctx)
		}
		if n.opts.Groups != nil {
			pause = ReadPause(pause, n.opts.Groups())
		}
		if !sleep(n.ctx, n.scaled(pause), n.wakeReader) {
			return
		}
	}
}

// ReadPause lengthens the pause between a node's routine reads in a large cluster, so that they do
// not overload etcd. No failover waits for these reads.
func ReadPause(usual time.Duration, groups int) time.Duration {
	return usual * time.Duration(min(max(groups/10, 1), 10))
}

// runWatch adopts the records that etcd's watch reports. A watch may be late, so only a read can
// tell whether an unexpected value is a problem, or whether a problem is over.
func (n *Node) runWatch() {
	n.opts.Store.Watch(n.ctx, RecordKey(n.opts.Name), func(stored Stored) {
		n.update(func() {
			n.adoptHint(stored.Value)
			if n.recordErr != nil || !bytes.Equal(stored.Value, n.encoded) {
				n.wakeReader.send()
			}
		})
	})
}

// adoptHint adopts a record that was in etcd at some time. A node that has never been part of a
// group takes its first record from etcd only.
func (n *Node) adoptHint(value []byte) {
	if value == nil || n.record == nil && n.opts.Identity.Term() == (Term{}) {
		return
	}
	if r, err := DecodeRecord(value); err == nil {
		n.adopt(r, value)
	}
}

// adopt makes r the node's record, if r is newer.
func (n *Node) adopt(r *Record, encoded []byte) {
	// Records come from reads, the watch and heartbeats, in any order. The first one must continue the
	// term that the node remembers. A node that has stopped takes none.
	old := n.record
	if n.ctx.Err() != nil || old != nil && !r.newerThan(old.ID, old.Serial) ||
		old == nil && !r.continues(n.opts.Identity.Term()) {
		return
	}
	n.record, n.encoded = r, encoded
	n.newest.Store(r)
	n.failoverTime.Store(int64(r.FailoverTime))
	n.connectPeers()

	// A start counts as an echo. So does a recovery, whose primary may not have been a member. Before
	// the first epoch, no node has had a lease.
	if (old == nil || old.ID != r.ID) && r.Epoch > 0 {
		n.fenceEnd = max(n.fenceEnd, n.now()+scale(fenceTime, max(r.FailoverTime, r.LongestFailoverTime)))
	}

	// Within a term the roles stay. The primary only notes which members have changed.
	if old != nil && old.Term() == r.Term() {
		if n.lead != nil {
			n.noteMembers(old)
		}
		return
	}

	// A new term has begun. Its primary gets the full time to be heard. If this node has led the old
	// term, it resigns, and notes whether that was its own handover.
	n.primaryHeard, n.primaryServing, n.primaryStrands = n.awake(), false, false
	if l := n.lead; l != nil {
		l.handedOver = l.gaveUp && r.HandedOver && r.Epoch == old.Epoch+1
		n.resign("the record has a new epoch")
	}

	// The node leads only a term whose beginning it has seen. An earlier process of this node may have
	// led the first term that this one reads.
	if old != nil && r.Primary == n.opts.Self.ID {
		n.beginLeadership()
	}
}
