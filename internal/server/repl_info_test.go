package server

import (
	"regexp"
	"strings"
	"testing"
	"time"

	kevyclient "github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// The lines that Redis defines have its fields and values, because clients parse them strictly.
func TestReplicationInfoIsThatOfRedis(t *testing.T) {
	a := start(t, testOptions{})
	b := startReplica(t, a, testOptions{})
	primary, replica := a.client(), b.client()
	primary.want("SET k v", "+OK")
	wait.For(t, "the replica's lag", func() bool {
		return strings.HasPrefix(primary.field("replication", "repl_slave0"),
			"ip=127.0.0.1,port="+b.port()+",frames_behind=0,bytes_behind=0,shard0=")
	})
	ofRedis := regexp.MustCompile(`^ip=[\d.]+,port=\d+,state=online,offset=\d+,lag=\d+$`)
	if got := primary.field("replication", "slave0"); !ofRedis.MatchString(got) {
		t.Errorf("slave0 is %s", got)
	}

	a.shutdown()
	wait.For(t, "the end of the link", func() bool { return replica.field("replication", "master_link_status") == "down" })
	if got := replica.field("replication", "master_last_io_seconds_ago"); got != "-1" {
		t.Errorf("master_last_io_seconds_ago is %s while the link is down", got)
	}
	if got := replica.field("replication", "master_link_down_since_seconds"); got == "" || got == "-1" {
		t.Errorf("master_link_down_since_seconds is %q after the link has broken", got)
	}
	if got := replica.do("ROLE"); !strings.HasSuffix(got, " :-1]") {
		t.Errorf("ROLE is %s while the link is down", got)
	}
}

// Programs read from a new replica once its link is up, so it must have all keys by then.
func TestLinkIsDownUntilTheFirstCopyIsComplete(t *testing.T) {
	srv := start(t, testOptions{}).Server
	for unfilled, want := range map[bool]string{true: "down,1,-1,sync", false: "up,0,,connected"} {
		r := &report{srv: srv, cfg: srv.config(), now: time.Now()}
		link := &replica.Status{Up: true, Unfilled: unfilled, LastIO: r.now}
		r.replicaOf(link, 0)
		info := kevyclient.ParseInfo(string(r.b))
		got := strings.Join([]string{
			info["master_link_status"], info["master_sync_in_progress"], info["master_link_down_since_seconds"],
			linkState(shownLink(link)),
		}, ",")
		if got != want {
			t.Errorf("unfilled %v: the link, the sync, the downtime and ROLE are %q, want %q", unfilled, got, want)
		}
	}
}
