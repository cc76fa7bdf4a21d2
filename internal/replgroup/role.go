package replgroup

import (
	"errors"
	"fmt"
	"time"
)

// role is what the server does. The zero role is to be halted.
type role struct {
	lead *leadership

	term    Term // that it follows
	primary Peer
}

// hostState is what the node has told its host.
type hostState struct {
	role    role          // the last one that runHost has begun to take
	since   time.Duration // awake time at which Lead returned
	leads   bool          // from before Lead until the next Halt has returned
	follows bool
	hold    Hold

	err    error         // of the last change of role
	failed time.Duration // awake time of err
}

// wantedRole returns the role that the server should have now. The server is halted if the node is
// not in the record, has stopped, or has just failed to take a role. It also is if the record names
// this node as the primary of a term that the node does not lead.
func (n *Node) wantedRole() role {
	if n.lead != nil {
		return role{lead: n.lead}
	}
	if !n.placed() || n.ctx.Err() != nil || n.host.err != nil {
		return role{}
	}
	if p, ok := n.record.Node(n.record.Primary); ok && p.ID != n.opts.Self.ID {
		return role{term: n.record.Term(), primary: p}
	}
	return role{}
}

// runHost makes the server take the role that the record gives it. It is the only goroutine that
// waits for the disk.
func (n *Node) runHost() {
	for running := true; running; {
		// After Stop the loop runs once more, and halts the server.
		running = sleep(n.ctx, forever, n.wakeHost)
		var old hostState
		var next role
		n.locked(func() {
			old, next = n.host, n.wantedRole()
			n.host.role = next
		})
		if next == old.role {
			continue
		}

		// The clients of a previous primary must look for the new one. After a handover they leave in
		// good order.
		if old.leads {
			var planned bool
			n.locked(func() { planned = old.role.lead.handedOver })
			n.opts.Host.Disconnect(planned)
		}

		// The old role ends first. Only a replica that gets another primary needs no halt, because Follow
		// replaces its link.
		if old.leads || old.follows && next.term == (Term{}) {
			n.opts.Host.Halt()
			n.update(func() { n.host.leads, n.host.follows = false, false })
		}

		// A server that fails to take its new role is halted, so that another member can take over.
		var err error
		if next.lead != nil {
			err = n.takeLead(next.lead)
		} else if next.term != (Term{}) {
			err = n.follow(next)
		}
		if err != nil {
			n.opts.Host.Halt()
			n.update(func() { n.failRole(err) })
		}
	}
}

// failRole notes that the server could not take a role, and is halted. The error counts as a fault
// for a while, so that another member takes over.
func (n *Node) failRole(err error) {
	n.host.leads, n.host.follows = false, false
	n.host.err, n.host.failed = err, n.awake()
	n.checkFault()
	n.resign(err.Error())
}

// checkFault keeps fault up to date.
func (n *Node) checkFault() {
	// A failed change of role is forgotten after a while, and then tried again.
	if n.passed(patienceTime, n.host.failed) {
		n.host.err = nil
	}

	// A new fault is logged once. A log that seems stuck right after a pause of the process gets a
	// moment to go on.
	fault := errors.Join(n.opts.Host.Fault(n.scaled(patienceTime)), n.host.err, n.promotionFault())
	if fault != nil && n.fault == nil {
		if n.host.err == nil && n.clock.stalled != 0 && !n.passed(turnTime, n.clock.stalled) {
			return // the log may have stood still only because the process has
		}
		n.log.Error("this node can be neither the primary nor in sync", "err", fault)
	}
	n.fault = fault
}

// promotionFault returns an error if the node has claimed long ago, and its server is not the
// primary yet. A disk that hangs then has no frames waiting, so Host.Fault does not notice it.
func (n *Node) promotionFault() error {
	l := n.lead
	if l == nil || l.rounds != nil || !n.passed(patienceTime, l.began) || n.now()-n.fenceEnd < n.scaled(patienceTime) {
		return nil
	}
	return errors.New("becoming the primary takes too long; the disk may be stuck")
}

// remember stores a term on disk before the server acts in it, so that the node refuses an older
// record also after a restart. It runs without the lock.
func (n *Node) remember(term Term) error {
	if n.opts.Identity.Term() == term {
		return nil
	}
	if err := n.opts.Identity.Remember(term); err != nil {
		return fmt.Errorf("storing epoch %d: %w", term.Epoch, err)
	}
	return nil
}

// takeLead waits for the fence and makes the halted server the primary. It runs without the lock.
func (n *Node) takeLead(l *leadership) error {
	if err := n.remember(l.term); err != nil {
		return err
	}

	// The old primary may have a lease until this node's fence ends. After a handover it has none, and
	// l.fenced is set. The wait is in short steps, because the node may be deposed meanwhile.
	var awaited []Member
	for ready := false; !ready; {
		var deposed bool
		var wait time.Duration
		n.update(func() {
			n.refresh() // a full copy may have begun just before the server halted
			if !l.fenced {
				wait = n.fenceEnd - n.now()
			}
			deposed = n.lead != l || n.ctx.Err() != nil
			ready = !deposed && wait <= 0
			n.host.leads, awaited = ready, l.awaited
		})
		if deposed {
			return nil
		}
		if !ready {
			sleep(n.ctx, min(wait+time.Millisecond, n.scaled(tickTime)), nil)
		}
	}

	// The members may change while Lead runs. l.awaited goes back to what the rounds were told, so
	// that the next refresh notices the difference.
	rounds, err := n.opts.Host.Lead(l.term, awaited)
	if err != nil {
		return fmt.Errorf("becoming the primary: %w", err)
	}
	n.log.Info("this node is the primary", "epoch", l.term.Epoch)
	n.update(func() {
		now := n.awake()
		l.rounds, l.awaited, n.host.since, l.pulse.moved, l.lastWell = rounds, awaited, now, now, now
	})
	n.wakeTicker.send()
	return nil
}

// follow makes the server a replica of the role's primary. It runs without the lock.
func (n *Node) follow(r role) error {
	if err := n.remember(r.term); err != nil {
		return err
	}
	err := n.opts.Host.Follow(Following{
		Term: r.term, Primary: r.primary, Self: n.opts.Identity.Member, BeforeCopy: n.beforeCopy, InSync: n.inSyncNow,
	})
	if err != nil {
		return fmt.Errorf("following %s: %w", r.primary.Addr(), err)
	}
	n.log.Info("following the primary", "primary", r.primary.Addr(), "epoch", r.term.Epoch)
	n.update(func() { n.host.follows = true })
	return nil
}

// beforeCopy is Following.BeforeCopy. A full copy replaces the log, so the node stops being the
// member that the record names. It runs without the lock.
func (n *Node) beforeCopy() error {
	var leads bool
	n.locked(func() { leads = n.lead != nil })
	if leads {
		return errors.New("this node has become the primary")
	}
	return n.opts.Identity.Renew()
}
