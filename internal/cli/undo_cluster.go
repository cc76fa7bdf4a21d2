package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// clusterUndo is a kevy undo on all groups of a cluster. Each group undoes the changes of the slots
// that it serves, also those from before a move.
type clusterUndo struct {
	*undoTool
	cluster *feedclient.Cluster
}

// groupUndo is the plan or the result of one group.
type groupUndo struct {
	Group string `json:"group"`
	Error string `json:"error,omitempty"`
	*undoReply
}

// clusterUndone is the plan or the result of all groups.
type clusterUndone struct {
	ID        string      `json:"id,omitempty"`
	Keys      int64       `json:"keys"`
	Conflicts int64       `json:"conflicts"`
	Groups    []groupUndo `json:"groups"`
}

var errSlotsMoved = errors.New("slots have moved meanwhile: run the same command again")

// findCluster returns the cluster of the server and its map. The map is nil unless the server is a
// node of a cluster of replica groups.
func (u *undoTool) findCluster(c *client.Conn) (*feedclient.Cluster, *topology.Map, error) {
	if enabled, err := feedclient.ClusterEnabled(c); !enabled {
		return nil, nil, err
	}
	cluster := feedclient.NewCluster(&feedclient.Servers{List: []client.Endpoint{u.server}})
	m, err := cluster.Map(context.Background())
	if errors.Is(err, feedclient.ErrNoCluster) {
		return nil, nil, nil
	}
	return cluster, m, err
}

// run shows one plan, asks once, and then lets each group undo its part.
func (u *clusterUndo) run(m *topology.Map) int {
	plan, err := u.plan(m)
	if err != nil {
		return u.fail(err)
	}
	if u.dryRun || !u.json {
		if code := u.print(plan, plan.preview); code != exitOK || u.dryRun || plan.Keys == 0 {
			return code
		}
		question := fmt.Sprintf("Change %s in the cluster of %s?", counted(plan.Keys, "key"), u.server.Addr)
		if !u.yes && !u.confirmed(question) {
			return u.fail(errNotConfirmed)
		}
	}

	// The ID begins with a time before all changes of the undo, by the clock of each group.
	now := slices.MinFunc(plan.Groups, func(a, b groupUndo) int { return cmp.Compare(a.nowMS, b.nowMS) }).nowMS
	result := &clusterUndone{ID: undo.NewID(now)}
	result.add(u.onEach(plan.Groups, func(c *client.Conn, planned *groupUndo) (*undoReply, error) {
		if planned.NoMatch != "" {
			return planned.undoReply, nil
		}
		options := maps.Clone(u.options)
		if options["newid"] = result.ID; planned.commandMS != 0 { // by now there may be a newer such command
			options["until"] = history.FormatMS(planned.commandMS)
		}
		return askUndo(c, options, false)
	}))
	code := u.print(result, result.summary)
	if err := result.check(); err != nil {
		return u.fail(fmt.Errorf("the undo is incomplete: %w", err))
	}
	return code
}

// plan makes a dry run on each group that has slots.
func (u *clusterUndo) plan(m *topology.Map) (*clusterUndone, error) {
	var groups []groupUndo
	for _, g := range m.Topology.Groups {
		if !g.Slots.Empty() {
			groups = append(groups, groupUndo{Group: g.Name})
		}
	}
	for _, name := range []string{"since", "until"} {
		if err := u.pinToTime(groups, name); err != nil {
			return nil, fmt.Errorf("--%s: %w", name, err)
		}
	}
	groups = u.onEach(groups, func(c *client.Conn, _ *groupUndo) (*undoReply, error) {
		return askUndo(c, u.options, true)
	})
	if err := (&clusterUndone{Groups: groups}).check(); err != nil {
		return nil, fmt.Errorf("nothing was changed: %w", err)
	}
	if !slices.ContainsFunc(groups, func(g groupUndo) bool { return g.NoMatch == "" }) {
		return nil, errors.New(groups[0].NoMatch)
	}

	// Without --since each group has found its own newest command. The newest of all is meant.
	newest := slices.MaxFunc(groups, func(a, b groupUndo) int { return cmp.Compare(a.commandMS, b.commandMS) })
	oldest := newest.commandMS - spreadOf("before:"+u.options["command"])
	for i, g := range groups {
		if g.commandMS != 0 && g.Group != newest.Group && g.commandMS <= oldest {
			groups[i].undoReply = &undoReply{NoMatch: "another group has a newer such command", slots: g.slots, nowMS: g.nowMS}
		}
	}
	plan := &clusterUndone{}
	plan.add(groups)
	return plan, nil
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
	text, given := u.options[option]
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
	u.options[option] = history.FormatMS(ms)
	return nil
}

// timesOf returns the times at which the groups find the command of a point, oldest first.
func (u *clusterUndo) timesOf(groups []groupUndo, point string) (times []int64, err error) {
	found := u.onEach(groups, func(c *client.Conn, _ *groupUndo) (*undoReply, error) {
		reply, err := c.Do(0, "PAST.POINT", point)
		if err != nil {
			return nil, err
		}
		t, err := time.Parse(time.RFC3339, replyFields(reply).text("time"))
		return &undoReply{commandMS: t.UnixMilli()}, err
	})
	for _, g := range found {
		switch {
		case g.Error == "":
			times = append(times, g.commandMS)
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

// add adds the answers of groups.
func (r *clusterUndone) add(groups []groupUndo) {
	r.Groups = append(r.Groups, groups...)
	for _, g := range groups {
		if g.Error == "" {
			r.Keys, r.Conflicts = r.Keys+g.Keys, r.Conflicts+g.Conflicts
		}
	}
}

// check returns an error unless all groups have answered, and their answers cover all slots.
func (r *clusterUndone) check() error {
	var covered slot.Set
	for _, g := range r.Groups {
		if g.Error != "" {
			return fmt.Errorf("group %s: %s", g.Group, g.Error)
		}
		covered = covered.Union(g.slots)
	}
	if covered != slot.All() {
		return errSlotsMoved
	}
	return nil
}

// preview describes the dry runs.
func (r *clusterUndone) preview() []byte {
	var b bytes.Buffer
	for _, g := range r.Groups {
		if g.NoMatch != "" {
			fmt.Fprintf(&b, "Group %s: %s.\n\n", g.Group, g.NoMatch)
		} else {
			fmt.Fprintf(&b, "Group %s:\n%s\n", g.Group, g.preview())
		}
	}
	return b.Bytes()
}

// summary describes the result of each group.
func (r *clusterUndone) summary() (text []byte) {
	for _, g := range r.Groups {
		if g.Error != "" {
			text = fmt.Appendf(text, "Group %s has failed: %s\n", g.Group, g.Error)
		} else {
			text = fmt.Appendf(text, "Group %s: %s, %s\n", g.Group, counted(g.Keys, "key"), counted(g.Conflicts, "conflict"))
		}
	}
	return append(text, (&undoReply{ID: r.ID, Keys: r.Keys, Conflicts: r.Conflicts}).summary()...)
}
