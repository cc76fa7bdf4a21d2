package server

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/server/role"
)

func TestGroupCommandsOnASingleServer(t *testing.T) {
	c := start(t, testOptions{}).client()
	for _, line := range []string{"CLUSTER.STATUS", "CLUSTER.FORGET a:1", "CLUSTER.RECOVER", "CLUSTER.RECOVER 1"} {
		if got := c.do(line); !strings.Contains(got, msgNoGroup) {
			t.Errorf("%s: %s", line, got)
		}
	}
	for _, line := range []string{"INFO", "INFO everything", "INFO group"} {
		if got := c.do(line); strings.Contains(got, "# Group") || strings.Contains(got, "group_name") {
			t.Errorf("%s: %s", line, got)
		}
	}
}

// A primary without a lease closes its connections. That may happen during kevy cluster recover.
func TestAdministratorOutlastsTheLease(t *testing.T) {
	entered, release := make(chan struct{}), make(chan struct{})
	s := start(t, testOptions{node: true, handlers: map[string]handlerFunc{
		"cluster.recover": func(s *session, _ [][]byte) {
			s.changeRecord(time.Minute, func(context.Context) error {
				close(entered)
				<-release
				return nil
			})
		},
	}})
	admin, other := s.client(), s.client()
	other.want("PING", "+PONG")
	admin.send("CLUSTER.RECOVER")
	<-entered
	groupHost{srv: s.Server}.Disconnect(false)
	close(release)

	other.gone()
	if got := admin.read(); got != "+OK" {
		t.Error(got)
	}
}

func TestSuccessor(t *testing.T) {
	nodes := []replgroup.NodeStatus{
		{ID: "1", Host: "a", Port: 6379}, {ID: "2", Host: "::1", Port: 6380},
	}
	for to, want := range map[role.Addr]string{
		{}: "", {Host: "A", Port: "6379"}: "1", {Host: "::1", Port: "6380"}: "2",
	} {
		if id, err := successor(nodes, to); id != want || err != nil {
			t.Errorf("%v: %q, %v", to, id, err)
		}
	}
	_, err := successor(nodes, role.Addr{Host: "a", Port: "6380"})
	if err == nil || !strings.HasSuffix(err.Error(), "a:6379, [::1]:6380") {
		t.Error(err)
	}
}

func TestInfoWord(t *testing.T) {
	if got := infoWord("a,in_sync=1\r\nrole:master"); got != "a_in_sync_1__role:master" {
		t.Error(got)
	}
}
