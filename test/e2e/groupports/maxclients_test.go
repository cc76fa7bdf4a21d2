package groupports

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// TestNodesAndToolsPassMaxClients lets an application take all connections of the primary while the
// replicas are down. The replicas come back, and the tools work.
func TestNodesAndToolsPassMaxClients(t *testing.T) {
	tier.Long(t)
	const password, limit, tooMany = "secret", 12, "ERR max number of clients reached"
	g := group.Start(t, group.Options{Password: password, Flags: steady})
	primary := g.WaitInSync()
	app, err := primary.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer app.Close()
	for _, n := range g.Others(primary) {
		n.Kill()
	}
	g.Wait("the connections of the replicas to end", func() error {
		r, err := app.Must("INFO", "clients")
		if err != nil || !strings.Contains(r.Text(), "connected_clients:1\r") {
			return fmt.Errorf("%v, %v", r.Text(), err) //nolint:errorlint // may be nil
		}
		return nil
	})
	if _, err := app.Must("CONFIG", "SET", "maxclients", strconv.Itoa(limit)); err != nil {
		t.Fatal(err)
	}
	for range limit - 1 {
		dial(t, primary.Addr()).ask("AUTH "+password, "OK")
	}

	// Silent connections beyond the limit must not block the way either.
	for range 100 {
		dial(t, primary.Addr())
	}
	for _, n := range g.Others(primary) {
		n.Launch()
	}
	run := func(args ...string) error {
		code, out, errs := proc.Run(t, append(args, "--addr", primary.Addr(), "--password", password)...)
		if code != 0 {
			return fmt.Errorf("%v: exit code %d: %s%s", args, code, out, errs)
		}
		return nil
	}
	g.Wait("a healthy group", func() error { return run("cluster", "status") })
	g.Wait("a ready primary", func() error { return run("cluster", "status", "--ready") })
	if _, err := app.Must("SET", "k", "v"); err != nil {
		t.Fatal(err)
	}

	// The limit holds for clients, whether they speak or not.
	dial(t, primary.Addr()).ask("AUTH "+password, tooMany)
	dial(t, primary.Addr()).want(tooMany)
	dial(t, primary.PrimaryAddr()).want(tooMany)
}
