package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// clusterUndo is a kevy undo on all groups of a cluster. Each group undoes the changes of the slots
// that it serves, also those from before a move.
type clusterUndo struct {
	*undoTool
	cluster *feedclient.Cluster
	groups  []groupUndo // those that have slots, with their last plans
}

// groupUndo is the plan or the result of one group.
type groupUndo struct {
	Group string `json:"group"`
	Error string `json:"error,omitempty"`
	*undoReply
}

// clusterUndone is the plan or the result of all groups.
type clusterUndone struct {
	undoReply
	Groups []groupUndo `json:"groups"`
}

var errSlotsMoved = errors.New("slots have moved meanwhile: run the same command again")

// findTarget returns the server's cluster if it is a node of a cluster of replica groups, and
// otherwise the server.
func (u *undoTool) findTarget(c *client.Conn) (undoTarget, error) {
	cluster, m, err := clusterOf(c, u.server)
	if cluster == nil {
		return &serverUndo{undoTool: u, conn: c}, err
	}

	all := &clusterUndo{undoTool: u, cluster: cluster}
	for _, g := range m.Topology.Groups {
		if !g.Slots.Empty() {
			all.groups = append(all.groups, groupUndo{Group: g.Name})
		}
	}
	for _, name := range []string{"since", "until"} {
		if err := all.pinToTime(all.groups, name); err != nil {
			return nil, fmt.Errorf("--%s: %w", name, err)
		}
	}
	return all, nil
}

// clusterOf returns the cluster of replica groups that a server is a node of, or nil.
func clusterOf(c *client.Conn, server client.Endpoint) (*feedclient.Cluster, *topology.Map, error) {
	if enabled, err := feedclient.ClusterEnabled(c); !enabled {
		return nil, nil, err
	}
	cluster := feedclient.NewCluster(&feedclient.Servers{List: []client.Endpoint{server}})
	m, err := cluster.Map(context.Background())
	if errors.Is(err, feedclient.ErrNoCluster) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	return cluster, m, nil
}

func (u *clusterUndo) String() string { return "in the cluster of " + u.server.Addr }

// apply lets each group undo its part.
func (u *clusterUndo) apply() (undoAnswer, error) {
	if u.json { // the user has seen no plan, but the groups must agree on the changes
		if _, err := u.plan(); err != nil {
			return nil, err
		}
	}

	// The ID begins with a time before all changes of the undo, by the clock of each group.
	id := undo.NewID(slices.MinFunc(u.groups, func(a, b groupUndo) int { return cmp.Compare(a.NowMS, b.NowMS) }).NowMS)
	defer u.explainInterrupt(id)()
	result := u.addUp(u.onEach(u.groups, func(c *client.Conn, planned *groupUndo) (*undoReply, error) {
		if planned.NoMatch != "" {
			return planned.undoReply, nil
		}
		q := u.request.with("newid", id)
		if planned.CommandMS != 0 { // by now there may be a newer such command
			q = q.with("until", history.FormatMS(planned.CommandMS))
		}
		return u.ask(c, q, false)
	}))
	result.ID = id
	for _, planned := range u.groups {
		result.addEarlierFlushes(planned.EarlierFlushes)
	}
	if err := result.check(); err != nil {
		return result, fmt.Errorf("the undo is incomplete: %w", err)
	}
	return result, nil
}

// plan makes a dry run on each group that has slots.
func (u *clusterUndo) plan() (undoAnswer, error) {
	groups := u.onEach(u.groups, func(c *client.Conn, _ *groupUndo) (plan *undoReply, err error) {
		if u.dryRun { // only a plan that is printed as JSON needs every conflict
			plan, err = u.ask(c, u.request, true)
		} else {
			plan, err = u.request.send(c, true)
		}
		if err == nil {
			u.noteEarlierFlushes(c, plan)
		}
		return plan, err
	})
	u.excuse(groups)
	if err := (&clusterUndone{Groups: groups}).check(); err != nil {
		return nil, fmt.Errorf("nothing was changed: %w", err)
	}
	if !slices.ContainsFunc(groups, func(g groupUndo) bool { return g.NoMatch == "" }) {
		return nil, errors.New(groups[0].NoMatch)
	}

	// Without --since each group has found its own newest command. The newest of all is meant.
	newest := slices.MaxFunc(groups, func(a, b groupUndo) int { return cmp.Compare(a.CommandMS, b.CommandMS) })
	oldest := newest.CommandMS - spreadOf("before:"+u.request.options["command"])
	for i, g := range groups {
		if g.CommandMS != 0 && g.Group != newest.Group && g.CommandMS <= oldest {
			groups[i].undoReply = g.newerElsewhere()
		}
	}
	u.groups = groups
	sum := u.addUp(groups)
	return sum, sum.CheckPaths()
}

// newerElsewhere returns the plan of a group whose newest command is not the one that is meant.
func (g groupUndo) newerElsewhere() *undoReply {
	const why = "another group has a newer such command"
	return &undoReply{NoMatch: why, Slots: g.Slots, NowMS: g.NowMS}
}

// excuse replaces the errors of groups whose search for the newest command has gone back too far,
// as into a forgotten group. They only have to show that they have none since that of another
// group.
func (u *clusterUndo) excuse(groups []groupUndo) {
	var newestMS int64
	for _, g := range groups {
		if g.Error == "" {
			newestMS = max(newestMS, g.CommandMS)
		}
	}
	since := history.FormatMS(newestMS - 1 - spreadOf("before:"+u.request.options["command"]))
	for i, g := range groups {
		if g.Error == "" || newestMS == 0 {
			continue
		}
		again := u.onEach(groups[i:i+1], func(c *client.Conn, _ *groupUndo) (*undoReply, error) {
			return u.request.with("since", since).send(c, true)
		})[0]
		if again.Error == "" && again.Keys+again.Conflicts == 0 {
			again.undoReply = again.newerElsewhere()
			groups[i] = again
		}
	}
}

// noteSpan notes the span of the changes that the groups have selected.
func (u *clusterUndo) noteSpan(groups []groupUndo) {
	options := u.request.options
	u.span = map[string]string{"since": options["since"], "until": options["until"]}

	// An open end becomes the time of the command, or the time up to which the groups have looked.
	var end int64
	for _, g := range groups {
		if g.Error != "" || g.NoMatch != "" {
			continue
		}
		end = max(end, g.CommandMS)
		if t, err := time.Parse(time.RFC3339, g.Until); err == nil {
			end = max(end, t.UnixMilli())
		}
	}
	if end != 0 && options["id"] == "" {
		u.span["until"] = history.FormatMS(end)
	}
}

// spreadOf returns the time in ms within which the groups have run the command of a point.
func spreadOf(point string) int64 {
	if p, err := history.ParsePoint(point, time.Now()); err == nil && p.BeforeFlush() {
		return undo.FlushSpread
	}
	return 0
}

// pinToTime replaces the point of an option by a time, which means the same in all groups.
func (u *clusterUndo) pinToTime(groups []groupUndo, option string) error {
	text, given := u.request.options[option]
	if !given {
		return nil
	}
	point, err := history.ParsePoint(text, time.Now())
	if err != nil || point.IsLatest() || point.IsEmpty() {
		return err
	}
	ms, isTime := point.Time()
	sinceMS, isCommand := point.Command()
	switch {
	case isCommand:
		times, err := u.timesOf(groups, text)
		if err != nil {
			return err
		}
		if sinceMS == 0 {
			sinceMS = times[len(times)-1] - spreadOf(text)
		}
		first, _ := slices.BinarySearch(times, sinceMS)
		ms = times[min(first, len(times)-1)] - 1
	case !isTime && len(groups) > 1:
		return errors.New("cursors are those of one group: name a time or a command")
	case !isTime:
		return nil
	}
	u.request.options[option] = history.FormatMS(ms)
	return nil
}

// timesOf returns the times at which the groups find the command of a point, oldest first.
func (u *clusterUndo) timesOf(groups []groupUndo, point string) (times []int64, err error) {
	found := u.onEach(groups, func(c *client.Conn, _ *groupUndo) (*undoReply, error) {
		reply, err := c.DoLong(client.LongSilence, "PAST.POINT", point)
		if err != nil {
			return nil, err
		}
		found, err := respmap.Read[past.PointReply](reply)
		if err != nil {
			return nil, err
		}
		t, err := time.Parse(time.RFC3339, found.Time)
		return &undoReply{CommandMS: t.UnixMilli()}, err
	})
	for _, g := range found {
		switch {
		case g.Error == "":
			times = append(times, g.CommandMS)
		case !strings.Contains(g.Error, history.NoMatch):
			return nil, fmt.Errorf("group %s: %s", g.Group, g.Error)
		}
	}
	if slices.Sort(times); len(times) == 0 {
		return nil, fmt.Errorf("no group has a change that matches %s", point)
	}
	return times, nil
}

// onEach calls ask with the primary of each group, all at once, and returns the answers.
func (u *clusterUndo) onEach(groups []groupUndo, ask func(*client.Conn, *groupUndo) (*undoReply, error)) []groupUndo {
	answers := make([]groupUndo, len(groups))
	var wg sync.WaitGroup
	for i := range groups {
		wg.Go(func() {
			a := &answers[i]
			a.Group = groups[i].Group
			c, err := u.cluster.Dial(context.Background(), a.Group)
			if err == nil {
				defer c.Close()
				a.undoReply, err = ask(c, &groups[i])
			}
			if err != nil {
				a.Error, a.undoReply = err.Error(), nil
			}
		})
	}
	wg.Wait()
	return answers
}

// addUp returns the answers of groups with their sum, and notes their span.
func (u *clusterUndo) addUp(groups []groupUndo) *clusterUndone {
	var reports []*undoReply
	for _, g := range groups {
		if g.Error == "" && g.NoMatch == "" {
			reports = append(reports, g.undoReply)
		}
	}
	u.noteSpan(groups)
	sum := sumOfReports(reports)
	sum.Since, sum.Until = u.span["since"], u.span["until"]
	sum.SinceCursors, sum.UntilCursors = sum.Since, sum.Until
	return &clusterUndone{sum, groups}
}

// check returns an error unless all groups have answered, and their answers cover all slots.
func (r *clusterUndone) check() error {
	var covered slot.Set
	for _, g := range r.Groups {
		if g.Error != "" {
			return fmt.Errorf("group %s: %s", g.Group, g.Error)
		}
		if g.Slots != nil {
			covered = covered.Union(*g.Slots)
		}
	}
	if covered != slot.All() {
		return errSlotsMoved
	}
	return nil
}

// heading has the share of each group.
func (r *clusterUndone) heading(isPlan bool) string {
	var b strings.Builder
	for _, g := range r.Groups {
		switch {
		case g.Error != "":
			fmt.Fprintf(&b, "Group %s has failed: %s\n", g.Group, g.Error)
		case g.NoMatch != "" && isPlan:
			fmt.Fprintf(&b, "Group %s: %s.\n", g.Group, g.NoMatch)
		default:
			fmt.Fprintf(&b, "Group %s: %s, %s\n%s", g.Group, counted(g.Keys, "key"), counted(g.Conflicts, "conflict"),
				g.heading(isPlan))
		}
	}
	return b.String()
}
