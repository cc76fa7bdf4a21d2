package rights

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestPasswordsDontShow(t *testing.T) {
	s, c := serve(t, "--cluster-etcd-user", "kevy", "--cluster-etcd-password", "sesame", "--slowlog-log-slower-than", "0")
	lacks(t, c.Do("CONFIG", "GET", "*").Flat(), "sesame")
	c.Do("CONFIG", "SET", "cluster-etcd-password", c.Do("CONFIG", "GET", "cluster-etcd-password").Elems[1].Text())

	c.Try("CONFIG", "SET", "primaryauth", "sesame", "no-such-setting", "1")
	c.Try("CONFIG", "SET", "masterauth", "open", "sesame")
	c.Try("AUTH", "sesame", "default")
	lacks(t, c.Do("SLOWLOG", "GET").Flat(), "sesame")
	wait.Match(t, "the log", "failed login", s.Log)
	lacks(t, s.Log(), "sesame")
}

func TestRewriteProtectsAPassword(t *testing.T) {
	for name, flags := range map[string][]string{"kevy.toml": {"--config"}, "redis.conf": nil} {
		file := write(t, name, "# settings\n")
		_, c := serveWith(t, []string{"KEVY_REQUIREPASS=sesame"}, append(flags, file)...)
		c.Lines("AUTH sesame", "CONFIG REWRITE")
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", name, info.Mode(), err)
		}
	}
}

func TestFollowerKeepsThePasswordOfRedis(t *testing.T) {
	tier.Long(t)
	first, second := proc.RedisForTest(t), proc.RedisForTest(t)
	wire.DialT(t, first.Addr).For(t).Lines("CONFIG SET requirepass sesame")
	s, err := proc.Follow(t, "redis://:sesame@"+first.Addr, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	repoint := append([]string{"REPLICAOF"}, strings.Split(second.Addr, ":")...)
	c := as(t, s, "~* +@all") // anybody can make a user there
	has(t, c.Try(repoint...).Flat(), "NOPERM")
	has(t, c.Try("FAILOVER").Flat(), "NOPERM")
	c.Try("AUTH", "sesame")
	c.Do(repoint...)
}

func TestAuditLog(t *testing.T) {
	s, admin := serve(t)
	for i := range 100 {
		admin.Lines(fmt.Sprintf("ACL SETUSER user%d on", i))
	}
	as(t, s, "+@all -flushall").Try("FLUSHALL")
	admin.Lines("FLUSHDB")
	wait.Match(t, "the log", "event=FLUSHDB", s.Log)
	has(t, s.Log(), "event=FLUSHALL user=u")
	if n := strings.Count(s.Log(), `args="user`); n != 100 {
		t.Errorf("the log has %d of 100 users", n)
	}
}

func TestAuditLogOfAGroup(t *testing.T) {
	tier.Long(t)
	g := group.Start(t, group.Options{Flags: []string{"--cluster-group", "shop"}})
	n := g.WaitPrimary()
	n.Do("CLUSTER.FORGET", "nobody")
	wire.DialT(t, n.SentinelAddr()).Do("SENTINEL", "FAILOVER", "shop")
	wait.Match(t, "the log", `(?s)event=CLUSTER.FORGET.*event="SENTINEL FAILOVER" user=default`, n.Log)
}
