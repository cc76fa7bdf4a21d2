package failover

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// checkEnd compares the logs, the topology and the keys of all nodes with what the clients wrote.
// It returns the logs. REQUIRES: the clients have stopped.
func (r *clusterRun) checkEnd() *logs {
	r.t.Helper()
	top := r.settle()
	keys := make(contents)
	for _, g := range r.Groups {
		own := r.finalKeys(g)
		must(r.t, keys.join(own, top.Group(g.Name).Slots))
		r.Wait("equal digests in "+g.Name, func() error { return compareDigests(g.Nodes) })
	}

	logs, err := readLogs(r.binary, r.primaryDirs())
	must(r.t, err)
	newest := make(map[string]*slot.Marker)
	for _, m := range logs.markers {
		newest[m.Group] = m.Marker
	}
	for _, g := range top.Groups {
		if m := newest[g.Name]; m.Owned != g.Slots || m.Moving() {
			r.t.Errorf("%s has the slots %s in etcd, and the marker %s", g.Name, g.Slots, m.Encode())
		}
	}

	r.ledger.check(logs.changes)
	want := r.ledger.fold(logs.changes)
	if err := keys.differences(want); err != nil {
		r.t.Errorf("the keys are not what the clients wrote: %v", err)
	}
	r.checkDigests(logs.changes)
	return logs
}

// finalKeys waits until the brief keys of a group have expired, and returns the keys in the
// directory of its primary.
func (r *clusterRun) finalKeys(g *group.Group) contents {
	r.t.Helper()
	var keys contents
	r.Wait("the last expiry in "+g.Name, func() error {
		primary := g.WaitPrimary()
		stored := 0
		for line := range strings.Lines(primary.Must("INFO", "keyspace").Text()) {
			var db, n int
			_, _ = fmt.Sscanf(line, "db%d:keys=%d", &db, &n) // other lines count as 0
			stored += n
		}

		var err error
		if keys, err = readKeys(r.binary, primary.Dir); err != nil {
			return err
		}
		for key := range maps.Keys(keys) {
			if strings.Contains(key, brief) {
				return errors.New(key + " exists")
			}
		}
		if stored != len(keys) {
			return fmt.Errorf("INFO counts %d keys, and the directory has %d", stored, len(keys))
		}
		return nil
	})
	return keys
}

// join adds the ledger's keys of one group. It returns an error if the group has any key outside
// its slots. So no key exists twice, if no two groups have the same slot.
func (c contents) join(keys contents, slots slot.Set) error {
	for key, value := range keys {
		if _, name, _ := strings.Cut(key, "/"); !slots.HasKey([]byte(name)) {
			return fmt.Errorf("%s of slot %d is left in the group with the slots %s", key, slot.Of([]byte(name)), slots)
		}
		if value != nil {
			c[key] = value
		}
	}
	return nil
}

// checkDigests runs the logged writes on a single server. The digests of the groups must add up to
// that server's.
func (r *clusterRun) checkDigests(logged changes) {
	r.t.Helper()
	single, err := proc.ForTest(r.t).Dial()
	must(r.t, err)
	defer single.Close()
	for key, numbers := range logged {
		if strings.Contains(key, brief) {
			continue
		}
		commands := [][]string{{"SELECT", strconv.Itoa(r.ledger.entries[numbers[0]].db)}}
		for _, n := range numbers {
			commands = append(commands, r.ledger.entries[n].command)
		}
		_, err := lastReply(single, commands)
		must(r.t, err)
	}

	for _, db := range slices.Compact(slices.Clone(ledgerDBs)) {
		var sum uint64
		for _, g := range r.Groups {
			c, err := g.WaitPrimary().Dial()
			must(r.t, err)
			sum += r.digest(c, db)
			c.Close()
		}
		if want := r.digest(single, db); sum != want || want == 0 {
			r.t.Errorf("database %d has the digest %x in the cluster, and %x on a single server", db, sum, want)
		}
	}
}

// digest returns the digest of the ledger's keys in a database.
func (r *clusterRun) digest(c *wire.Conn, db int) uint64 {
	r.t.Helper()
	reply, err := lastReply(c, [][]string{{"SELECT", strconv.Itoa(db)}, {"PREFIX.DIGEST", loadPrefix}})
	must(r.t, err)
	must(r.t, reply.Err())
	digest, err := strconv.ParseUint(reply.Elems[1].Text(), 16, 64)
	must(r.t, err)
	return digest
}
