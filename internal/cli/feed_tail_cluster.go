package cli

import (
	"context"
	"encoding/json"
	"errors"
	"maps"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/clusterfeed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
)

// clusterTailer prints the changes of all groups of a cluster. It is their clusterfeed.Consumer.
type clusterTailer struct {
	*tailer

	follower  clusterfeed.Follower
	positions map[string]string // by group; guarded by the follower's lock
}

// checkSingle returns feedclient.ErrCluster if the server is a node of a cluster.
func (t *tailer) checkSingle(ctx context.Context, c *feedclient.Client) error {
	return c.Exchange(ctx, func(conn *client.Conn) error {
		_, err := feedclient.CheckSingle(ctx, conn, t.cluster)
		return err
	})
}

// followCluster prints the changes of a cluster from a position of a single server on, or from a
// time.
func (t *tailer) followCluster(ctx context.Context, c *feedclient.Client, position string) error {
	ct := &clusterTailer{tailer: t, positions: map[string]string{}}
	ct.follower = clusterfeed.Follower{Cluster: t.cluster, Consumer: ct, Prefixes: t.filter().Prefixes, Start: position}
	c.Close()

	// The server may have become a group while it was followed. That group continues at the position.
	var ledger *clusterfeed.Ledger
	if feed.Cursors([]byte(position)) != nil {
		err := ct.follower.Persist(ctx, func(ctx context.Context) (err error) {
			var group string
			ledger, group, err = ct.follower.Adopt(ctx, position)
			ct.positions[group] = position
			return err
		})
		if err != nil {
			return err
		}
	}
	return ct.follower.Run(ctx, ledger)
}

// Read implements clusterfeed.Consumer.
func (t *clusterTailer) Read(ctx context.Context, group string) error {
	r := clusterfeed.GroupReader{
		Request: feed.FollowRequest{
			Filter: t.filter(), Block: tailBlock, WithMeta: true, Functions: true, WithOld: t.o.withOld,
		},
		Take: func(events []feedclient.Event, position string) error {
			t.positions[group] = position
			return t.print(group, events)
		},
		Pass: func(_ *clusterfeed.Ledger, position string) error {
			t.positions[group] = position
			return nil
		},
	}
	_ = t.follower.Locked(func(*clusterfeed.Ledger) error { r.Request.Position = t.positions[group]; return nil })
	return t.follower.ReadGroup(ctx, group, &r)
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

// Waiting implements clusterfeed.Consumer.
func (t *clusterTailer) Waiting(o clusterfeed.Outage) {
	if o.New {
		t.note("%v; trying again until it answers", o.Cause())
	}
}
