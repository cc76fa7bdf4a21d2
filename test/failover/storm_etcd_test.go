package failover

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

const (
	etcdPassword = "secret"
	etcdLogin    = "--user=root:" + etcdPassword
)

// Faults of an external etcd.
var (
	stoppedEtcd = hazard{
		name: "stop of etcd", layer: inEtcd, needs: external, codes: []string{"etcd-unreachable"},
		begin: func(s *storm, _, _ *group.Node) func() { s.etcd.stop(); return s.etcd.start },
	}
	cutEtcd = hazard{
		name: "cut to etcd", layer: inNetwork, needs: external, codes: []string{"etcd-unreachable"},
		begin: func(s *storm, n, _ *group.Node) func() { s.reachEtcd(false, n); return nothing },
	}
	fullEtcd = hazard{
		name: "full etcd", layer: inEtcd, needs: external, codes: []string{"etcd-full"},
		begin: func(s *storm, _, _ *group.Node) func() {
			s.fillEtcd()
			return func() { s.shrinkEtcd(); s.disarmEtcd() }
		},
	}
	alarmedEtcd = hazard{
		name: "alarm of etcd", layer: inEtcd, needs: external, codes: []string{"etcd-full"},
		begin: func(s *storm, _, _ *group.Node) func() { s.fillEtcd(); s.shrinkEtcd(); return s.disarmEtcd },
	}
)

// newEtcd replaces the external etcd by an empty and small one, which wants a login.
func (s *storm) newEtcd() {
	s.t.Helper()
	s.etcd.stop()
	must(s.t, emptyDir(s.etcd.dir))
	s.etcd.flags = []string{"--bcrypt-cost", "4", "--quota-backend-bytes", fmt.Sprint(8 << 20)}
	s.etcd.start()
	s.tellEtcd("", "created|already exists", "user", "add", "root:"+etcdPassword)
	s.tellEtcd("", "Enabled|is empty", "auth", "enable")
}

// fillEtcd lets another program write to etcd until it is out of space.
func (s *storm) fillEtcd() {
	s.tellEtcd(strings.Repeat("v", 1400<<10), "space exceeded", etcdLogin, "put", "other")
}

// shrinkEtcd frees the space that fillEtcd has taken. etcd refuses writes until disarmEtcd.
func (s *storm) shrinkEtcd() {
	revision := s.tellEtcd("", `"revision":(\d+)`, etcdLogin, "del", "other", "-w", "json")[1]
	s.tellEtcd("", "compacted", etcdLogin, "compact", "--physical", revision)
	s.tellEtcd("", "Finished", etcdLogin, "defrag")
}

func (s *storm) disarmEtcd() { s.tellEtcd("", "^(memberID|$)", etcdLogin, "alarm", "disarm") }

// tellEtcd runs etcdctl until its output matches a pattern, and returns the match and its groups.
func (s *storm) tellEtcd(input, pattern string, args ...string) (match []string) {
	s.t.Helper()
	wait.NoComplaint(s.t, fmt.Sprint("etcdctl ", args), func() string {
		output := s.etcd.control(input, args...)
		if match = regexp.MustCompile(pattern).FindStringSubmatch(output); match == nil {
			return "it prints " + output
		}
		return ""
	})
	return match
}
