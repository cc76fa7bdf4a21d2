package failover

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

// restored is the output of kevy restore --cluster --json.
type restored struct {
	TimeMS int64 `json:"time_ms"`
	Groups []struct {
		Group, To string
		Slots     slot.Set
	}
}

// checkRestores restores the cluster to random times between began and ended. Few of these fall
// between two markers of a move, so it also restores to the times of some markers, and to the
// millisecond before each. It starts one of the restored clusters.
func (r *clusterRun) checkRestores(logs *logs, began, ended time.Time) {
	r.t.Helper()
	var times []int64
	for range pick(10, 50) {
		times = append(times, began.UnixMilli()+r.rng.Int64N(ended.Sub(began).Milliseconds()))
	}
	markers := slices.DeleteFunc(slices.Clone(logs.markers), func(m timedMarker) bool { return m.Move == 0 })
	for _, i := range r.rng.Perm(len(markers))[:min(len(markers), pick(3, 25))] {
		times = append(times, markers[i].timeMS-1, markers[i].timeMS)
	}
	r.Wait("the archive to reach the end of the run", func() error {
		_, err := r.restore(slices.Max(times), filepath.Join(r.t.TempDir(), "plan"), "--dry-run")
		return err
	})
	for _, n := range r.Nodes() {
		n.Kill()
	}

	// The last time is that of the cluster that starts: a target has all keys, but not the slots.
	acquired := slices.DeleteFunc(markers, func(m timedMarker) bool { return m.Event != slot.Acquired })
	times = append(times, oneOf(r.rng, acquired).timeMS-1)
	dir := filepath.Join(r.t.TempDir(), "restored")
	var last *restored
	var keys contents
	for _, at := range times {
		must(r.t, os.RemoveAll(dir))
		var err error
		if last, err = r.restore(at, dir); err == nil {
			keys, err = r.restoredKeys(last)
		}
		if err == nil {
			err = r.ledger.checkTime(keys, logs.changes, at)
		}
		if err != nil {
			r.t.Fatalf("the restore to %d (%s): %v", at, time.UnixMilli(at).Format("15:04:05.000"), err)
		}
	}
	logStep(r.t, "%d restores are checked", len(times))
	r.serveRestored(last, keys)
}

func (r *clusterRun) restore(timeMS int64, to string, flags ...string) (*restored, error) {
	text, err := output(r.binary, append([]string{
		"restore", "--cluster", "--from", r.archive, "--to", to, "--time", strconv.FormatInt(timeMS, 10), "--json",
	}, flags...)...)
	if err != nil {
		return nil, err
	}
	result := new(restored)
	return result, json.Unmarshal(text, result)
}

// restoredKeys returns the ledger's keys in a restored cluster. Each slot must have one owner, and
// each key must be only there.
func (w *clusterWorld) restoredKeys(result *restored) (contents, error) {
	var all slot.Set
	keys := make(contents)
	for _, g := range result.Groups {
		if twice := all.Intersect(g.Slots); !twice.Empty() {
			return nil, fmt.Errorf("the slots %s have two owners", twice)
		}
		all = all.Union(g.Slots)
		own, err := readKeys(w.binary, g.To)
		if err = errors.Join(err, keys.join(own, g.Slots)); err != nil {
			return nil, err
		}
	}
	if all != slot.All() {
		return nil, fmt.Errorf("the slots %s have no owner", slot.All().Without(all))
	}
	return keys, nil
}

// checkTime returns an error unless each key has a value that it had within clockShift of a time.
// The times come from the clients, not from the logs. Brief keys have expired since.
func (l *ledger) checkTime(keys contents, logged changes, timeMS int64) error {
	const slack = clockShift + 10*time.Millisecond // markers raise a group's time by a millisecond each
	earliest, latest := timeMS-slack.Milliseconds(), timeMS+slack.Milliseconds()
	for key := range keys {
		if logged[key] == nil {
			return fmt.Errorf("no client has written %s", key)
		}
	}
	for key, numbers := range logged {
		if !strings.Contains(key, brief) && !l.hadValue(key, keys[key], numbers, earliest, latest) {
			return fmt.Errorf("%s is %s, which it was not at that time", key, describe(keys[key]))
		}
	}
	return nil
}

// hadValue reports whether a key, whose writes are given, can have had a value between two times.
func (l *ledger) hadValue(key string, value []string, numbers []int64, earliest, latest int64) bool {
	state := make(contents)
	for i := 0; ; i++ {
		// The state ended with the next write, before that one or a later one had returned.
		end := int64(math.MaxInt64)
		if len(state[key]) == len(value) && slices.Equal(state[key], value) {
			for _, n := range numbers[i:] {
				end = min(end, l.entries[n].returned)
			}
			return end >= earliest
		}
		if i == len(numbers) || l.entries[numbers[i]].called > latest {
			return false
		}
		e := l.entries[numbers[i]]
		must(l.w.t, state.apply(e.db, e.command))
	}
}

// serveRestored starts a restored cluster with an etcd of its own. The cluster must show the
// restored keys, take writes, and move slots.
func (r *clusterRun) serveRestored(result *restored, keys contents) {
	r.t.Helper()
	w := &clusterWorld{t: r.t, binary: r.binary, etcd: startEtcd(r.t, proc.Loopback, group.ReservePort(r.t))}
	w.Cluster = group.NewCluster(r.t, group.Options{Binary: r.binary, Etcd: w.etcd.url()})
	for _, g := range result.Groups {
		n := w.NewGroup(g.Group, proc.Loopback).Nodes[0]
		n.Dir = g.To
		n.Launch()
	}
	for _, g := range w.Groups {
		g.Join()
	}
	w.seeds.Store(&[]string{w.Nodes()[0].Addr()})
	w.Wait("a rebalance of the restored cluster", func() error {
		_, err := output(w.binary, "cluster", "rebalance", "--addr", w.Nodes()[0].Addr(), "--yes")
		return err
	})

	for key, value := range keys {
		name, found := strings.CutPrefix(key, dbKey(0, ""))
		if !found || strings.HasPrefix(name, brief) {
			continue
		}
		read, write := []string{"LRANGE", name, "0", "-1"}, []string{"RPUSH", name, "new"}
		if name != largeKey && !strings.Contains(name, "list") {
			read, write, value = []string{"GET", name}, []string{"SET", name, "new"}, value[:1]
		}
		if got := flatten(w.ask(read...)); got != strings.Join(value, ",") {
			r.t.Fatalf("the restored cluster shows %s as %.200q, not as %s", name, got, describe(value))
		}
		w.ask(write...)
	}
	logStep(r.t, "the restored cluster serves")
}
