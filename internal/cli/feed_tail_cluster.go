package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/clusterfeed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
)

// errCluster says that the server is a node of a cluster.
var errCluster = errors.New("the server is a node of a cluster")

// clusterTailer prints the changes of all groups of a cluster. It is their clusterfeed.Consumer.
type clusterTailer struct {
	*tailer

	follower clusterfeed.Follower
	// These are guarded by the follower's lock.
	positions map[string]string
	waiting   map[string]bool // the groups whose outage has been reported
}

// checkSingle returns errCluster if the server is a node of a cluster.
func (t *tailer) checkSingle(ctx context.Context, c *feedclient.Client) error {
	var on bool
	err := c.Exchange(ctx, func(conn *client.Conn) (err error) {
		on, err = feedclient.ClusterEnabled(conn)
		return err
	})
	if !on {
		return err
	}
	if _, err = t.cluster.Map(ctx); err == nil {
		return errCluster
	} else if errors.Is(err, feedclient.ErrNoCluster) {
		return nil
	}
	return err
}

// followCluster prints the changes of a cluster from a position of a single server on, or from a
// time.
func (t *tailer) followCluster(ctx context.Context, c *feedclient.Client, position string) error {
	ct := &clusterTailer{tailer: t, positions: map[string]string{}, waiting: map[string]bool{}}
	ct.follower = clusterfeed.Follower{Cluster: t.cluster, Consumer: ct, Prefixes: t.filter().Prefixes, Start: position}
	var ledger *clusterfeed.Ledger
	if feed.Cursors([]byte(position)) != nil {
		err := t.persist(ctx, c, func() (err error) {
			var group string
			ledger, group, err = ct.follower.Adopt(ctx, position)
			ct.positions[group] = position
			return err
		})
		if err != nil {
			return err
		}
	}
	c.Close()
	return ct.follower.Run(ctx, ledger)
}

// Read implements clusterfeed.Consumer.
func (t *clusterTailer) Read(ctx context.Context, group string) error {
	c := &feedclient.Client{Dial: t.cluster.Primary(group)}
	defer c.Close()
	req := feed.FollowRequest{Filter: clusterfeed.Filter(t.filter()), Block: tailBlock, WithMeta: true, Functions: true}
	for {
		_ = t.follower.Locked(func(*clusterfeed.Ledger) error { req.Position = t.positions[group]; return nil })
		events, next, err := c.Follow(ctx, &req)
		switch {
		case err != nil:
		case len(events) == 1 && events[0].Reason == feed.ReasonGap:
			err = clusterfeed.ErrGap
		case len(events) == 1 && events[0].Op == feed.OpMarker:
			err = t.follower.Pass(ctx, group, &events[0], func(*clusterfeed.Ledger) error {
				t.positions[group] = next
				return nil
			})
		default:
			err = t.follower.Locked(func(l *clusterfeed.Ledger) error {
				delete(t.waiting, group)
				t.positions[group] = next
				return t.printOf(group, l, events)
			})
		}
		if err != nil {
			return err
		}
	}
}

// outputError is an error of the standard output, which no second attempt can cure.
type outputError struct{ error }

// printOf prints the events of a group. It leaves out slots that are part of a gap.
func (t *clusterTailer) printOf(group string, l *clusterfeed.Ledger, events []feedclient.Event) error {
	slots, shown := l.Groups[group].Slots, events[:0]
	for i := range events {
		if events[i].Op != feed.OpChange || slots.HasKey(events[i].Key) {
			shown = append(shown, events[i])
		}
	}
	if err := t.print(group, shown); err != nil {
		return outputError{err}
	}
	return nil
}

// Update implements clusterfeed.Consumer. Without --continue a gap ends the command.
func (t *clusterTailer) Update(_ context.Context, u *clusterfeed.Update) error {
	maps.Copy(t.positions, u.Positions)
	if u.Gap.Empty() {
		return nil
	}
	t.note("slots %s: FEEDRESYNC: the cluster no longer has all changes of these slots. Read their keys again", u.Gap)
	switch {
	case !t.o.goOn:
		return errResync
	case t.o.json:
		line, err := json.Marshal(map[string]map[string]string{"resync": {"slots": u.Gap.String()}})
		return errors.Join(err, t.write(append(line, '\n')))
	}
	return nil
}

// Retry implements clusterfeed.Consumer.
func (t *clusterTailer) Retry(err error) bool {
	_, own := errors.AsType[outputError](err)
	return !own && feedclient.Temporary(err)
}

// Waiting implements clusterfeed.Consumer. It reports an outage once.
func (t *clusterTailer) Waiting(group string, err error) {
	_ = t.follower.Locked(func(*clusterfeed.Ledger) error {
		if group != "" {
			err = fmt.Errorf("group %s: %w", group, err)
		}
		if !t.waiting[group] {
			t.note("%v; trying again until it answers", err)
		}
		t.waiting[group] = true
		return nil
	})
}
