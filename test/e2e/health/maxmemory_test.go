package health

import (
	"errors"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// A primary without a lease holds the replies that show data. It must answer operators and
// returning replicas, although with maxmemory any command could evict keys.
func TestPrimaryWithMaxMemoryAnswersWithoutALease(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	g := group.Start(t, group.Options{Flags: []string{"--maxmemory", "1gb", "--cluster-failover-time", "1s"}})
	primary := g.WaitInSync()
	for _, n := range g.Others(primary) {
		n.Kill()
	}
	g.Wait("the end of the lease", func() error {
		if !strings.Contains(primary.Log(), "the primary has no lease") {
			return errors.New("the primary has not logged it")
		}
		return nil
	})

	// A replica begins with REPLCONF.
	for _, line := range []string{"PING", "INFO memory", "CONFIG GET maxmemory", "HELLO 3", "REPLCONF listening-port 1"} {
		if r, err := primary.Do(strings.Fields(line)...); err != nil || r.IsError() {
			t.Fatalf("%s: %s, %v", line, r.String(), err)
		}
	}
	awaitStatus(primary, 4, "no lease")

	g.StartAll()
	awaitStatus(g.WaitInSync(), 0, "healthy")
}
