package failover

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/testkit/faults"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// takesValue waits until one of the nodes acknowledges a value that needs large packets.
func takesValue(g *group.Group, among ...*group.Node) {
	g.Wait("a write", func() (err error) {
		for _, n := range among {
			if s, failed := n.Status(); failed != nil || !s.Leading {
				err = cmp.Or(err, failed, errors.New("not the primary"))
			} else if r, err := n.Do("SET", "k", strings.Repeat("v", 8000)); err == nil && r.Err() == nil {
				return nil
			}
		}
		return cmp.Or(err, errors.New("the write has failed"))
	})
}

// TestPrimaryWithoutRounds has faults that let the primary's heartbeats pass.
func TestPrimaryWithoutRounds(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	for name, begin := range map[string]func(w *world, primary, other *group.Node){
		"closed cluster port": func(w *world, primary, other *group.Node) {
			r := w.status(primary).Record
			self, _ := r.Node(r.Primary)
			w.net.Set(hostOf(other), hostOf(primary), netns.Fault{Port: self.ClusterPort})
		},
		"large packets": func(w *world, primary, other *group.Node) {
			w.net.Set(hostOf(primary), hostOf(other), netns.Fault{Above: 1400})
			go func() { _, _ = primary.Do("SET", "large", strings.Repeat("v", 8000)) }() // it gets no reply
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, primary, first, second := startWorld(t, setup{})
			takesValue(w.Group, w.Nodes...)
			began := time.Now()
			begin(w, primary, first)
			begin(w, primary, second)
			takesValue(w.Group, first, second)
			took := time.Since(began)
			if w.step("writes resume after %v", took); *longFlag && took > 10*w.failoverTime {
				t.Error("that is more than ten failover times")
			}
			w.net.Heal()
			w.roles()
		})
	}
}

// plainEtcd is an etcd on the loopback address, which the test drives through its HTTP gateway.
type plainEtcd struct {
	t           *testing.T
	binary, dir string
	url, peer   string
	*process
}

func newPlainEtcd(t *testing.T, binary string) *plainEtcd {
	url := func() string { return "http://127.0.0.1:" + strconv.Itoa(group.ReservePort(t)) }
	return &plainEtcd{t: t, binary: binary, dir: filepath.Join(t.TempDir(), "etcd"), url: url(), peer: url()}
}

func (e *plainEtcd) start(flags ...string) {
	e.process = startProcess(e.t, proc.Loopback, e.binary, append(flags, "--data-dir", e.dir, "--logger", "zap",
		"--log-level", "error", "--bcrypt-cost", "4", "--listen-client-urls", e.url, "--advertise-client-urls", e.url,
		"--listen-peer-urls", e.peer, "--initial-advertise-peer-urls", e.peer, "--initial-cluster", "default="+e.peer)...)
}

func (e *plainEtcd) post(path, body string) ([]byte, error) {
	resp, err := http.Post(e.url+"/v3/"+path, "application/json", strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	reply, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = errors.New(string(reply))
	}
	return reply, err
}

// await repeats a request until it succeeds.
func (e *plainEtcd) await(g *group.Group, path, body string) (reply []byte) {
	g.Wait("etcd: "+path, func() (err error) { reply, err = e.post(path, body); return err })
	return reply
}

// hasProblem waits until the status of a node meets a condition on the text of its problems.
func hasProblem(n *group.Node, text string, want bool) {
	n.Group().Wait(fmt.Sprintf("node %s: the problem %q is %v", n.Name, text, want), func() error {
		s, err := n.Status()
		if err == nil && strings.Contains(strings.Join(s.Problems, " "), text) != want {
			err = fmt.Errorf("the problems are %q", s.Problems)
		}
		return err
	})
}

func TestEtcdOutOfSpace(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	e := newPlainEtcd(t, etcdBinary(t))
	e.start("--quota-backend-bytes", "1000000")
	g := group.Start(t, group.Options{Etcd: e.url})
	put := fmt.Sprintf(`{"key":"eA==","value":%q}`, base64.StdEncoding.EncodeToString(make([]byte, 300_000)))
	g.Wait("a full etcd", func() error {
		if _, err := e.post("kv/put", put); err == nil || !strings.Contains(err.Error(), "space exceeded") {
			return fmt.Errorf("the put returns %w", err)
		}
		return nil
	})
	for _, n := range g.Nodes {
		hasProblem(n, "etcd is out of space", true)
	}

	old := g.WaitPrimary()
	old.Kill()
	for _, n := range g.Others(old) {
		hasProblem(n, "a failover waits for etcd", true)
	}

	// The advice is to raise the quota, and to disarm the alarm.
	e.kill()
	e.start()
	var alarms struct{ Alarms []struct{ MemberID string } }
	must(t, json.Unmarshal(e.await(g, "maintenance/alarm", `{"action":"GET"}`), &alarms))
	for _, a := range alarms.Alarms {
		e.await(g, "maintenance/alarm", fmt.Sprintf(`{"action":"DEACTIVATE","alarm":"NOSPACE","memberID":%q}`, a.MemberID))
	}
	takesValue(g, g.Others(old)...)
	for _, n := range g.Others(old) {
		hasProblem(n, "etcd", false)
	}
}

// TestOldestEtcdForgetsTheLogin restarts etcd 3.4, the oldest version that the manual names.
func TestOldestEtcdForgetsTheLogin(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	peers := cmp.Or(os.Getenv("TESTKIT_PEERS"), "/opt/peers")
	binary, err := exec.LookPath(filepath.Join(peers, "etcd-server/usr/bin/etcd"))
	if err != nil && os.Getenv("CI") == "" {
		t.Skip("Debian's etcd is not installed: STEPS=failover bash .ci/run installs it")
	}
	must(t, err)
	e := newPlainEtcd(t, binary)
	e.start()
	g := group.New(t, group.Options{
		Etcd: e.url, Flags: []string{"--cluster-etcd-user", "root", "--cluster-etcd-password", "secret"},
	})
	e.await(g, "auth/user/add", `{"name":"root","password":"secret"}`)
	e.await(g, "auth/role/add", `{"name":"root"}`)
	e.await(g, "auth/user/grant", `{"user":"root","role":"root"}`)
	e.await(g, "auth/enable", `{}`)
	g.StartAll()
	old := g.WaitInSync()

	e.kill()
	for _, n := range g.Nodes {
		hasProblem(n, "cannot reach etcd", true)
	}
	e.start()
	for _, n := range g.Nodes {
		hasProblem(n, "etcd", false)
	}
	old.Kill()
	takesValue(g, g.Others(old)...)
}

func TestClockSkewIsAProblem(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	w, _, ahead, _ := startWorld(t, setup{patched: true})
	text := "The clock of " + ahead.Addr() + " is 5m0s ahead of"
	w.setFaults(ahead, faults.Set{ClockShift: 5 * time.Minute})
	for _, n := range w.Nodes {
		hasProblem(n, text, true)
	}
	w.setFaults(ahead, faults.Set{})
	for _, n := range w.Nodes {
		hasProblem(n, "The clock of", false)
	}
}

// TestUnconfirmedUsers has a new primary that can't read the shared users, and so holds commands.
func TestUnconfirmedUsers(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	e := newPlainEtcd(t, etcdBinary(t))
	e.start()
	g := group.New(t, group.Options{Nodes: 1, Etcd: e.url, Flags: []string{
		"--cluster-group", "g", "--cluster-copies", "1", "--cluster-share-users", "yes",
	}})
	key := base64.StdEncoding.EncodeToString([]byte(replgroup.KeyPrefix + "users/g"))
	e.await(g, "kv/put", fmt.Sprintf(`{"key": %q, "value": %[1]q}`, key))
	g.StartAll()

	n := g.Nodes[0]
	hasProblem(n, "commands wait until it has confirmed the shared users", true)
	if s, err := n.Status(); err != nil || s.TakesWrites != health.No {
		t.Errorf("takes_writes is %q, %v", s.TakesWrites, err)
	}
	e.await(g, "kv/deleterange", fmt.Sprintf(`{"key": %q}`, key))
	takesValue(g, n)
	hasProblem(n, "shared users", false)
}
