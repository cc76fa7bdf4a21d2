package users

import (
	"bytes"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// console returns a function that posts to a node's console like one browser, and returns the
// status.
func console(t *testing.T, port string) func(path, body string) int {
	t.Helper()
	jar, _ := cookiejar.New(nil) // there is no error without options
	return func(path, body string) int {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://127.0.0.1:"+port+path,
			strings.NewReader(body))
		must(t, err)
		req.Header.Set("Kevy-Console", "1")
		res, err := (&http.Client{Jar: jar}).Do(req)
		must(t, err)
		must(t, res.Body.Close())
		return res.StatusCode
	}
}

func TestDeletedUserLosesItsConnectionsAndStaysDeleted(t *testing.T) {
	g := group.New(t, sharing(t, "--user", appUser))
	consolePort := strconv.Itoa(group.ReservePort(t))
	g.Nodes[0].Flags = []string{"--console-port", consolePort}
	g.StartAll()
	primary := g.WaitInSync()

	var open []*wire.Conn
	for _, n := range g.Nodes {
		for _, addr := range []string{n.Addr(), n.PrimaryAddr(), n.SentinelAddr()} {
			g.Wait("a login at "+addr, func() error {
				c, err := login(n, addr, "app", appPassword)
				if err == nil {
					t.Cleanup(c.Close)
					open = append(open, c)
				}
				return err
			})
		}
	}
	post, run := console(t, consolePort), `{"commands":[["ACL","WHOAMI"]]}`
	if post("/login", `{"user":"app","password":"`+appPassword+`"}`) != http.StatusNoContent ||
		post("/run", run) != http.StatusOK {
		t.Fatal("the console refuses the user")
	}

	// The reply says that all nodes have the change, so nothing waits for it.
	change(primary, "", "ACL DELUSER app")
	wantLogin(t, false, "app", appPassword, g.Nodes...)
	for i, c := range open {
		_, err := c.Read()
		if timeout, ok := errors.AsType[net.Error](err); err == nil || ok && timeout.Timeout() {
			t.Fatalf("connection %d is still open: %v", i, err)
		}
	}
	if status := post("/run", run); status != http.StatusUnauthorized {
		t.Errorf("the console answers %d", status)
	}

	// The flags of each node still have the user.
	g.WaitInSync().Kill()
	wantLogin(t, false, "app", appPassword, g.WaitPrimary())
	g.StartAll()
	wantLogin(t, false, "app", appPassword, g.Nodes...)
}

func TestNodeThatWasDown(t *testing.T) {
	g := group.Start(t, sharing(t, "--user", appUser, "--user", "job on >old ~* +@all"))
	primary := g.WaitInSync()
	down := g.Others(primary)[0]
	change(primary, "", "ACL SETUSER late on >password-of-late +ping")
	write(g, "new")
	g.WaitInSync()
	down.Kill()
	for _, command := range []string{"ACL DELUSER app", "ACL SETUSER job resetpass >new"} {
		change(primary, "on their return, before they serve data: "+down.Addr(), command)
	}

	down.Launch()
	neverReads(t, down, "app", appPassword)
	neverReads(t, down, "job", "old")
	wantLogin(t, true, "job", "new", down)

	// Alone, the node has the users that it has stored, not those of its flags.
	change(down, "", "ACL SETUSER late +echo")
	for _, n := range g.Nodes {
		n.Kill()
	}
	down.Start()
	wantLogin(t, false, "app", appPassword, down)
	wantLogin(t, true, "late", "password-of-late", down)

	// The directories have etcd's files too.
	down.Kill()
	must(t, filepath.WalkDir(down.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		if bytes.Contains(data, []byte("password-of-")) {
			t.Errorf("%s has a password", path)
		}
		return err
	}))
}

func TestNodeThatWasCutOff(t *testing.T) {
	o := sharing(t, "--user", appUser)
	network, hosts, err := netns.New(1, "a", "b", "c")
	if errors.Is(err, netns.ErrUnavailable) {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(network.Close)
	o.Hosts = []proc.Host{hosts[0], hosts[1], hosts[2]}
	g := group.Start(t, o)
	change(g.Nodes[0], "", "ACL SETUSER job on >old ~* +@all")

	// The primary is cut off, so it returns as a replica.
	cut := g.WaitInSync()
	network.Part(cut.Host.(*netns.Host))
	primary := g.WaitPrimary(g.Others(cut)...)
	change(primary, cut.Addr(), "ACL DELUSER app")
	change(primary, cut.Addr(), "ACL SETUSER job resetpass >new")
	write(g, "new", g.Others(cut)...)
	wantLogin(t, true, "app", appPassword, cut)
	var stale *wire.Conn
	g.Wait("a login", func() (err error) { stale, err = login(cut, cut.Addr(), "job", "old"); return err })
	defer stale.Close()

	network.Heal()
	neverReads(t, cut, "app", appPassword)
	g.WaitInSync()
	if r, err := stale.Do("GET", "k"); err == nil {
		t.Errorf("a login with the old password has stayed: %s", r.Text())
	}
}

func TestGroupThatJoinsLater(t *testing.T) {
	o := sharing(t, "--user", appUser)
	o.Nodes = 1
	c := group.StartCluster(t, o)
	first := c.Groups[0].Nodes[0]
	change(first, "", "ACL DELUSER app")
	later := c.AddGroup("g2", 2)
	for _, n := range later.Nodes {
		neverReads(t, n, "app", appPassword)
	}

	// Any node of any group changes all.
	change(later.Nodes[1], "", "ACL SETUSER job on >pw +ping")
	wantLogin(t, true, "job", "pw", c.Nodes()...)
}
