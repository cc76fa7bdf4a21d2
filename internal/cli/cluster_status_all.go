package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/cluster/overview"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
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

	answer     overview.Answer
	memoryHigh bool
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
	records, reports := map[string]*replgroup.Record{}, map[string]*groupReport{}
	maps.Copy(records, m.Records)
	maps.Copy(records, m.Outside)
	var wg sync.WaitGroup
	turns := make(chan struct{}, askedAtOnce)
	for name, record := range records {
		r := new(groupReport)
		if reports[name] = r; record == nil {
			continue
		}
		turns <- struct{}{}
		wg.Go(func() {
			r.answer = overview.Ask(record, func(p *replgroup.Peer) (*replgroup.Status, error) {
				return c.askGroupNode(c.addrOf(p), r)
			})
			<-turns
		})
	}
	wg.Wait()

	// The verdict is that of the nodes' own INFO and metrics, with answers that are fresh.
	reportOf := func(group string) *groupReport { return cmp.Or(reports[group], new(groupReport)) }
	s := &clusterStatus{Overview: overview.Of(m, time.Now(), func(g string) overview.Answer { return reportOf(g).answer })}
	for _, g := range s.Overview.Groups {
		r := reportOf(g.Name)
		if r.memoryHigh {
			s.AddOf(g.Name, health.Problemf(health.MemoryHigh,
				"The memory is above 90%% of maxmemory: raise maxmemory, or add a group and run kevy cluster rebalance."))
		}
		own := slices.DeleteFunc(slices.Clone(s.Details), func(p health.Problem) bool { return p.Group != g.Name })
		r.Group, r.Health = g, healthOf(g.TakesWrites, len(own))
		if status := r.answer.Status; status != nil && status.Name != "" {
			r.Status = status
		}
		s.Groups, s.Keys = append(s.Groups, *r), s.Keys+r.Keys
	}
	s.health = healthOf(s.TakesWrites, len(s.Problems))
	return s
}

// askGroupNode returns the status of one node, and fills a report with its figures.
func (c *clusterTool) askGroupNode(addr string, r *groupReport) (*replgroup.Status, error) {
	ctx, cancel := context.WithTimeout(context.Background(), nodeLimit)
	defer cancel()
	conn, err := c.server.ConnectTo(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	// A single server has no status of a group.
	status := new(replgroup.Status)
	reply, err := conn.Do(nodeLimit, "CLUSTER.STATUS")
	if refusal, ok := errors.AsType[client.Error](err); ok && strings.Contains(string(refusal), "not in a replica group") {
		status, err = overview.Alone().Status, nil
	} else if err == nil {
		err = json.Unmarshal(fmt.Append(nil, reply), status)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	status.Complete()

	// A script keeps INFO waiting, and then the figures stay 0.
	if !status.Has(health.ScriptBusy) {
		if reply, err = conn.Do(nodeLimit, "INFO", "memory", "keyspace"); err != nil {
			return nil, fmt.Errorf("%s: %w", addr, err)
		}
		r.takeInfo(client.ParseInfo(reply))
	}
	return status, nil
}

// takeInfo completes a report from the fields of a node's INFO.
func (r *groupReport) takeInfo(info client.Info) {
	r.Keys = info.Keys()
	r.Memory, _ = info.Int("used_memory") // a missing field counts as 0
	r.MaxMemory, _ = info.Int("maxmemory")
	r.memoryHigh = r.MaxMemory > 0 && r.Memory > r.MaxMemory/10*9 && info["maxmemory_policy"] == "noeviction"
}

// text returns the screen: the verdict, the groups, the moves and the problems.
func (s *clusterStatus) text() []byte {
	var b bytes.Buffer
	verdict := map[string]string{
		healthy:  "is healthy",
		degraded: "takes writes, but has " + counted(int64(len(s.Problems)), "problem"),
		down:     "takes no writes for some slots",
	}
	if s.TakesWrites == health.Unknown {
		verdict[down] = "may take no writes for some slots"
	}
	fmt.Fprintf(&b, "The cluster %s. It has %s and %s.\n\n", verdict[s.health],
		counted(int64(s.Joined()), "group"), counted(s.Keys, "key"))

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
	if r.answer.Status != nil {
		inSync, keys = fmt.Sprintf("%d of %d", r.InSync, r.Nodes), strconv.FormatInt(r.Keys, 10)
		memory = fmt.Sprintf("%d MiB", (r.Memory+mib-1)/mib)
	}
	if r.MaxMemory > 0 {
		memory += fmt.Sprintf(" (%d%%)", r.Memory*100/r.MaxMemory)
	}
	if r.Drained {
		ranges = strings.TrimSpace(ranges + " (drained)")
	}
	if r.Outside {
		ranges = "(has not joined)"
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
