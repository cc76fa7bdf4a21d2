package etcd

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/server/nodeport"
)

func TestElectionTimeoutGrowsWithTheFailoverTime(t *testing.T) {
	g := newGroup(t, "a")
	g.failoverTime = 8 * time.Second
	a := g.nodes["a"].start()
	put(t, a.Store, "first")
	if got := a.own.running().srv.Cfg.ElectionTimeout(); got != 4*time.Second {
		t.Errorf("the election timeout is %v", got)
	}
}

func TestRunningFoundersNeedNoRecovery(t *testing.T) {
	for name, c := range map[string]struct {
		other state
		err   error
		want  string
	}{
		"down":     {err: unsentError{errors.New("connection refused")}, want: "kevy cluster recover"},
		"cut off":  {err: unsentError{context.DeadlineExceeded}, want: "kevy cluster recover"},
		"starved":  {err: context.DeadlineExceeded, want: "too slowly: b, c"},
		"starting": {other: state{HasData: true, Starting: true}, want: "too slowly: b, c"},
		"refusing": {err: unsentError{nodeport.RefusedError("wrong password")}, want: "refuses this node (wrong password)"},
	} {
		states := []state{{HasData: true, Applied: 9, Voters: 3}, c.other, c.other}
		r := findRemedy([]string{"a", "b", "c"}, states, []error{nil, c.err, c.err})
		if !strings.Contains(r.text, c.want) || strings.Contains(r.text, "recover") != strings.Contains(c.want, "recover") {
			t.Errorf("%s: %s", name, r.text)
		}
	}
}
