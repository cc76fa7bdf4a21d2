// Package far gives a test the proxy of package distance, which delays, limits and freezes its
// connections, and counts their bytes and round trips.
//
//	p := far.New(t, server.Addr, far.Link{RTT: 80 * time.Millisecond, Mbit: 20})
//	run(p.Addr)
//	trips := p.Counts().Trips
//
// Package netns has real TCP from end to end.
package far

import (
	"cmp"
	"os"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/bench/distance"
)

type (
	// Proxy stands between clients and a server.
	Proxy = distance.Proxy
	// Link is the delay and the limits of a Proxy.
	Link = distance.Link
	// Counts is what has passed a Proxy.
	Counts = distance.Counts
)

// New starts a proxy for a server of the test. It ends with the test.
func New(t testing.TB, server string, link Link) *Proxy {
	t.Helper()
	p, err := distance.Start(server, link)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

// SuiteRTT returns the round trip that the suites of replication and failover put between their
// servers: that of TESTKIT_RTT, such as 40ms, or else 0.
func SuiteRTT(t testing.TB) time.Duration {
	rtt, err := time.ParseDuration(cmp.Or(os.Getenv("TESTKIT_RTT"), "0"))
	if err != nil {
		t.Fatalf("TESTKIT_RTT: %v", err)
	}
	return rtt
}
