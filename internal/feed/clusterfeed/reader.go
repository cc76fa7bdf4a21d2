package clusterfeed

import (
	"context"
	"slices"

	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
)

// GroupReader is what a consumer asks of ReadGroup. An error of Take or Pass ends Run.
type GroupReader struct {
	// Request has the consumer's options and its position in the group.
	Request feed.FollowRequest
	// Whole makes Take get whole transactions, also if one takes several replies.
	Whole bool

	// Prepare may be nil. It runs before the requests for each call of Take or Pass, without the
	// follower's lock. It may use the connection, and change the request's Block.
	Prepare func(conn *feedclient.Client, req *feed.FollowRequest) error
	// Take gets the next events and the position after them. There may be no events, and they have
	// no marker and no change of another group's slot. Take runs under the follower's lock, and may
	// keep the events.
	Take func(events []feedclient.Event, position string) error
	// Pass gets the ledger and the position after a marker, and must store the two together. It runs
	// under the follower's lock.
	Pass func(l *Ledger, position string) error
}

// ReadGroup connects to the primary of a group, and follows its feed until something fails. It
// does the work of Consumer.Read.
func (f *Follower) ReadGroup(ctx context.Context, group string, r *GroupReader) error {
	conn := &feedclient.Client{Dial: f.Cluster.Primary(group)}
	defer conn.Close()
	req := r.Request
	req.Filter = Filter(req.Filter)

	for {
		// The consumer's own requests share the connection. The lock is not held while a request waits.
		if r.Prepare != nil {
			if err := r.Prepare(conn, &req); err != nil {
				return err
			}
		}
		events, err := nextEvents(ctx, conn, &req, r.Whole)
		if err != nil {
			return err
		}
		f.Answered(group)

		// A marker changes the ledger. All other events are checked against the ledger.
		if feedclient.IsMarker(events) {
			err = f.Pass(ctx, group, &events[0], func(l *Ledger) error { return Final(r.Pass(l, req.Position)) })
		} else {
			err = f.Locked(func(l *Ledger) error { return Final(r.Take(l.own(group, events), req.Position)) })
		}
		if err != nil {
			return err
		}
	}
}

// nextEvents returns the events of the next reply, and moves the request's position past them. With
// whole it adds further replies until the last transaction is complete.
func nextEvents(
	ctx context.Context, conn *feedclient.Client, req *feed.FollowRequest, whole bool,
) (all []feedclient.Event, err error) {
	for {
		events, next, err := conn.Follow(ctx, req)
		if err != nil {
			return nil, err
		}
		if feedclient.IsGap(events) {
			return nil, ErrGap
		}
		all, req.Position = append(all, events...), next
		if !whole || len(all) == 0 || !all[len(all)-1].More {
			return all, nil
		}
	}
}

// own removes the changes of slots that the ledger does not give to the group. A group has such
// changes between a gap and its repair.
func (l *Ledger) own(group string, events []feedclient.Event) []feedclient.Event {
	slots := l.Groups[group].Slots
	return slices.DeleteFunc(events, func(e feedclient.Event) bool {
		return e.Op == feed.OpChange && !slots.HasKey(e.Key)
	})
}
