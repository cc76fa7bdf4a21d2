package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/cluster/overview"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// The part of kevy cluster status that asks all groups of a cluster.

const (
	nodeLimit   = 5 * time.Second // for the replies of a node of another group
	askedAtOnce = 64
)

// clusterStatus is the field "cluster" of kevy cluster status --json.
type clusterStatus struct {
	*overview.Overview
	Groups []groupReport `json:"groups"`
	Keys   int64         `json:"keys"`

	health string
}

// groupReport is a group as one of its own nodes describes it: the primary, if that answers.
type groupReport struct {
	overview.Group
	Health    string `json:"health"`
	Keys      int64  `json:"keys"`
	Memory    int64  `json:"memory"`
	MaxMemory int64  `json:"maxmemory"`
	// Status is nil if no node has answered, and for a single server.
	Status *replgroup.Status `json:"status"`

	problems []string
	answered bool
}

// clusterMap returns the node's map. It returns nil if the node is in no cluster or has no map,
// which is then among the problems of its group.
func (c *clusterTool) clusterMap() *topology.Map {
	text, err := c.send("CLUSTER.MAP")
	if err != nil {
		return nil
	}
	m, _ := topology.Decode([]byte(text)) // nil for the map of a later version
	return m
}

// askGroups asks a node of each group about its group.
func (c *clusterTool) askGroups(m *topology.Map) *clusterStatus {
	o := overview.Of(m, time.Now())
	s := &clusterStatus{Overview: o, Groups: make([]groupReport, len(o.Groups)), health: healthy}
	var wg sync.WaitGroup
	turns := make(chan struct{}, askedAtOnce)
	for i := range o.Groups {
		turns <- struct{}{}
		wg.Go(func() {
			s.Groups[i] = c.askGroup(m, &o.Groups[i])
			<-turns
		})
	}
	wg.Wait()

	// A group without slots refuses no write when it is down.
	closed := !o.Unassigned.Empty()
	for i := range s.Groups {
		g := &s.Groups[i]
		s.Keys += g.Keys
		closed = closed || g.Health == down && !g.Slots.Empty()
		for _, text := range g.problems {
			s.Problems = append(s.Problems, g.Name+": "+text)
		}
	}
	if closed {
		s.health = down
	} else if len(s.Problems) > 0 {
		s.health = degraded
	}
	return s
}

// askGroup asks the nodes of a group until one answers, the primary first.
func (c *clusterTool) askGroup(m *topology.Map, g *overview.Group) groupReport {
	r := groupReport{Group: *g, Health: down}
	record := m.Records[g.Name]
	if record == nil {
		return r
	}
	nodes := slices.Clone(record.Nodes)
	if i := slices.IndexFunc(nodes, func(p replgroup.Peer) bool { return p.ID == record.Primary }); i > 0 {
		nodes[0], nodes[i] = nodes[i], nodes[0]
	}

	var first error
	for i := range nodes {
		port := nodes[i].PortFor(replgroup.PortKind(c.server.Dial != nil))
		err := c.askGroupNode(net.JoinHostPort(nodes[i].Host, strconv.Itoa(port)), &r)
		if err == nil {
			return r
		}
		first = cmp.Or(first, err)
	}
	r.problems = []string{fmt.Sprintf("No node answers this tool (%v).", first)}
	return r
}

// askGroupNode fills a report with the replies of one node.
func (c *clusterTool) askGroupNode(addr string, r *groupReport) error {
	ctx, cancel := context.WithTimeout(context.Background(), nodeLimit)
	defer cancel()
	conn, err := c.server.ConnectTo(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	reply, err := conn.Do(nodeLimit, "INFO", "memory", "keyspace", "cluster", "group")
	if err != nil {
		return fmt.Errorf("%s: %w", addr, err)
	}
	info := client.ParseInfo(reply)

	// A single server has no status of a group.
	if _, inGroup := info["group_name"]; inGroup {
		var status replgroup.Status
		if reply, err = conn.Do(nodeLimit, "CLUSTER.STATUS"); err == nil {
			err = json.Unmarshal(fmt.Append(nil, reply), &status)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", addr, err)
		}
		r.Status, r.InSync, r.problems = &status, status.NodesInSync(), status.Problems
	}
	r.takeInfo(info)
	return nil
}

// takeInfo completes a report from the fields of a node's INFO.
func (r *groupReport) takeInfo(info client.Info) {
	r.answered, r.Keys = true, info.Keys()
	r.Memory, _ = info.Int("used_memory") // a missing field counts as 0
	r.MaxMemory, _ = info.Int("maxmemory")
	if r.MaxMemory > 0 && r.Memory > r.MaxMemory/10*9 && info["maxmemory_policy"] == "noeviction" {
		r.problems = append(slices.Clip(r.problems), "The memory is above 90% of maxmemory: raise maxmemory, or add "+
			"a group and run kevy cluster rebalance.")
	}

	switch {
	case r.Status != nil && !r.Status.Serving:
		r.Health = down
	case len(r.problems) > 0:
		r.Health = degraded
	default:
		r.Health = healthy
	}
}

// text returns the screen: the verdict, the groups, the moves and the problems.
func (s *clusterStatus) text() []byte {
	var b bytes.Buffer
	verdict := map[string]string{
		healthy:  "is healthy",
		degraded: "takes writes, but has " + counted(int64(len(s.Problems)), "problem"),
		down:     "takes no writes for some slots",
	}
	fmt.Fprintf(&b, "The cluster %s. It has %s and %s.\n\n", verdict[s.health],
		counted(int64(len(s.Groups)), "group"), counted(s.Keys, "key"))

	rows := [][]string{{"GROUP", "HEALTH", "PRIMARY", "IN SYNC", "KEYS", "MEMORY", "SLOTS", "RANGES"}}
	for i := range s.Groups {
		rows = append(rows, s.Groups[i].cells())
	}
	writeTable(&b, rows)

	if len(s.Moves) > 0 {
		rows = [][]string{{"MOVE", "FROM", "TO", "STATE", "FOR", "SLOTS", "RANGES"}}
		for i := range s.Moves {
			m := &s.Moves[i]
			rows = append(rows, []string{
				strconv.FormatUint(m.ID, 10), m.From, m.To, string(m.State), (time.Duration(m.Seconds) * time.Second).String(),
				strconv.Itoa(m.Slots.Len()), fewRanges(m.Slots),
			})
		}
		b.WriteString("\n")
		writeTable(&b, rows)
	}
	if m := s.Failed; m != nil {
		fmt.Fprintf(&b, "\n%s\n", harmless(fmt.Sprintf("The last move, from %s to %s, has failed: %s.", m.From, m.To, m.Why)))
	}
	if len(s.Problems) > 0 {
		b.WriteString("\n")
		writeList(&b, "Problems:", s.Problems)
	}
	return b.Bytes()
}

// cells returns the group's row of the table.
func (r *groupReport) cells() []string {
	const mib = 1 << 20
	inSync, keys, memory, ranges := "?", "?", "?", fewRanges(r.Slots)
	if r.answered {
		inSync, keys = fmt.Sprintf("%d of %d", r.InSync, r.Nodes), strconv.FormatInt(r.Keys, 10)
		memory = fmt.Sprintf("%d MiB", (r.Memory+mib-1)/mib)
	}
	if r.MaxMemory > 0 {
		memory += fmt.Sprintf(" (%d%%)", r.Memory*100/r.MaxMemory)
	}
	if r.Drained {
		ranges = strings.TrimSpace(ranges + " (drained)")
	}
	return []string{r.Name, r.Health, cmp.Or(r.Primary, "none"), inSync, keys, memory, strconv.Itoa(r.Slots.Len()), ranges}
}

// fewRanges returns the first ranges of a set.
func fewRanges(s slot.Set) string {
	const shown = 4
	if ranges := s.Ranges(); len(ranges) > shown {
		return fmt.Sprintf("%s and %d more", slot.SetOf(ranges[:shown]...), len(ranges)-shown)
	}
	return s.String()
}
