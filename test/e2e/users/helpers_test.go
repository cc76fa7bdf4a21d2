package users

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

const (
	password    = "password-of-the-nodes"
	appPassword = "password-of-the-app"
	appUser     = "app on >" + appPassword + " ~* &* +@all"
)

var share = []string{"--cluster-share-users", "yes"}

// sharing begins a test. It returns the options of nodes that share users and have these flags.
func sharing(t *testing.T, flags ...string) group.Options {
	t.Helper()
	tier.Long(t)
	t.Parallel()
	return group.Options{Password: password, Flags: append(append(flags, "--shards", "1"), share...)}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// change sends a command until its reply has the wanted text, and returns that reply. On a busy
// machine, etcd or a node may be too slow for one try, and a failover may close the connection.
func change(n *group.Node, want, command string) (reply string) {
	n.Group().Wait(command, func() error {
		r, err := n.Do(strings.Fields(command)...)
		if reply = r.Text(); err == nil && (!strings.Contains(reply, want) || want == "" && r.IsError()) {
			err = fmt.Errorf("want %q, got %q", want, reply)
		}
		return err
	})
	return reply
}

// login returns a connection of a user, or an error.
func login(n *group.Node, addr, user, password string) (*wire.Conn, error) {
	c, err := proc.DialFrom(n.Host, addr)
	if err != nil {
		return nil, err
	}
	c.Timeout = group.Patience
	if _, err = c.Must("AUTH", user, password); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// accepts reports whether a node accepts a login.
func accepts(n *group.Node, user, password string) (accepted bool) {
	n.Group().Wait("an answer to AUTH", func() error {
		c, err := login(n, n.Addr(), user, password)
		if accepted = err == nil; accepted {
			c.Close()
		} else if !strings.Contains(err.Error(), "WRONGPASS") {
			return err
		}
		return nil
	})
	return accepted
}

func wantLogin(t *testing.T, want bool, user, password string, nodes ...*group.Node) {
	t.Helper()
	for _, n := range nodes {
		if got := accepts(n, user, password); got != want {
			t.Fatalf("node %s accepts %s with %s: %t", n.Name, user, password, got)
		}
	}
}

// waitShared waits until the nodes have the shared users.
func waitShared(nodes ...*group.Node) {
	for _, n := range nodes {
		change(n, "group_users_shared:1", "INFO group")
	}
}

// neverReads tries to read the key k with a login until the node refuses the login. It fails the
// test if the node shows the value "new".
func neverReads(t *testing.T, n *group.Node, user, password string) {
	t.Helper()
	n.Group().Wait("node "+n.Name+" to refuse "+user, func() error {
		c, err := login(n, n.Addr(), user, password)
		if err != nil {
			if strings.Contains(err.Error(), "WRONGPASS") {
				return nil
			}
			return err
		}
		defer c.Close()
		if r, _ := c.Do("GET", "k"); r.Text() == "new" {
			t.Fatalf("node %s has shown new data to %s", n.Name, user)
		}
		return fmt.Errorf("%s can log in", user)
	})
}

// expect sends a command as the default user, and returns an error unless the reply has a text.
func expect(n *group.Node, password, want, command string) error {
	c, err := login(n, n.Addr(), "default", password)
	if err != nil {
		return err
	}
	defer c.Close()
	r, err := c.Do(strings.Fields(command)...)
	if err == nil && !strings.Contains(r.Text(), want) {
		err = fmt.Errorf("want %q, got %q", want, r.Text())
	}
	return err
}

// waitUnmentioned waits until the node's status lacks a text.
func waitUnmentioned(n *group.Node, text string) {
	n.Group().Wait("the end of a problem", func() error {
		if status := change(n, "", "CLUSTER.STATUS"); strings.Contains(status, text) {
			return fmt.Errorf("the status is %s", status)
		}
		return nil
	})
}

// write sets the key k on the primary, which is one of the given nodes or of all.
func write(g *group.Group, value string, among ...*group.Node) {
	g.Wait("a write", func() error {
		r, err := g.WaitPrimary(among...).Do("SET", "k", value)
		return cmp.Or(err, r.Err())
	})
}
