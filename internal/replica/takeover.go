package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/log"
)

// TakeOver orders a replica of this store to become the primary. This store's log takes no more
// writes, and ends where it ends now.
type TakeOver struct {
	ID    string // replication id of this store
	Force bool   // even if the new primary may lack frames
	// Done is called once. Its argument is nil if the replica has become the primary, or else the
	// reason why the replica refuses. After a refusal nothing more is tried. Done must not block.
	Done func(error)
}

// errTakeOverRefused ends a Replica if the other server refuses to become the primary.
var errTakeOverRefused = errors.New("the replica refuses to take over")

// handOver sends the order of Options.TakeOver, which makes the other server the primary. It does
// nothing without such an order, or once the order has been obeyed. If the reply is lost, the next
// connection sends the order again.
func (r *Replica) handOver(c *client.Conn) error {
	t := r.o.TakeOver
	if t == nil || r.tookOver {
		return nil
	}
	args := []string{"REPL.TAKEOVER", t.ID, exact}
	if t.Force {
		args[2] = force
	}

	// The log takes no writes any more, so a repeated order names the same cursors.
	ends := r.o.Engine.LogTails()
	for _, at := range ends {
		args = append(args, strconv.FormatUint(at.Generation, 10), strconv.FormatUint(at.Offset, 10))
	}

	// Only a reply is a refusal. After a lost connection the other server may be the primary already,
	// so this one must not take writes again.
	_, err := c.Do(r.o.Timeout(), args...)
	var reply client.Error
	switch {
	case errors.As(err, &reply):
		t.Done(reply)
		return fmt.Errorf("%w: %w", errTakeOverRefused, err)
	case err != nil:
		return err
	}

	r.tookOver = true
	t.Done(nil)
	if t.Force {
		return nil
	}
	_, err = r.o.Engine.RecordPrimaryPoint(ends) // the new primary has exactly these frames
	return err
}

const exact, force = "EXACT", "FORCE"

// Order is the content of a REPL.TAKEOVER.
type Order struct {
	ID    string // replication id of the old primary
	Force bool
	At    []log.Cursor // end of the old primary's log
}

// ParseTakeOver parses the arguments of REPL.TAKEOVER.
func ParseTakeOver(args [][]byte, shards int) (o Order, err error) {
	n, err := uints(args[3:])
	if err != nil {
		return o, err
	}
	mode := ascii.Upper(args[2])
	if len(n) != 2*shards || mode != exact && mode != force {
		return o, fmt.Errorf("ERR REPL.TAKEOVER %.20s with %d numbers for %d shards", mode, len(n), shards)
	}
	o.ID, o.Force = string(args[1]), mode == force
	for i := range shards {
		o.At = append(o.At, log.Cursor{Generation: n[2*i], Offset: n[2*i+1]})
	}
	return o, nil
}

// Obeyed reports whether a primary has already carried out this order: its own history began at
// these cursors with a promotion.
func (o *Order) Obeyed(dir *log.Dir) bool {
	for i, at := range o.At {
		if !slices.ContainsFunc(dir.Lineage(i), func(g log.Lineage) bool {
			return g.Cause == log.CausePromotion && g.Parent == at.Generation &&
				(g.ParentOffset == at.Offset || o.Force && g.ParentOffset < at.Offset)
		}) {
			return false
		}
	}
	return true
}

// InStep waits until a replica has applied everything in the logs, and returns that replica. It
// accepts only a kevy server that can become the primary and knows this store's replication id. If
// host is not empty, it accepts only the replica at host and port.
func (p *Primary) InStep(ctx context.Context, host, port string) (info Info, err error) {
	for {
		// Take the channel before looking, so that no acknowledgement is missed in between.
		p.mu.Lock()
		moved := p.moved
		p.mu.Unlock()

		tails := p.Tails()
		for _, info := range p.Replicas() {
			if info.CanTakeOver() && info.Knows && (host == "" || info.Is(host, port)) && p.covers(info.Acks, tails, false) {
				return info, nil
			}
		}

		select {
		case <-moved:
		case <-ctx.Done():
			return info, context.Cause(ctx)
		}
	}
}

// Is reports whether others reach the replica at host and port.
func (info *Info) Is(host, port string) bool {
	return ascii.EqualFold(info.Host, host) && info.Port == port
}

// CanTakeOver reports whether the replica can become the primary: it is a kevy server that others
// can reach.
func (info *Info) CanTakeOver() bool { return !info.IsRedis && info.Port != "0" }
