package users

import (
	"os"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

func TestNodesAreNotLockedOut(t *testing.T) {
	o := sharing(t)
	o.Password = "" // the tests' connections then log in as an open default user
	o.Flags = append(o.Flags, "--masteruser", "node", "--masterauth", "old", "--user", "node on >old ~* &* +@all")
	g := group.Start(t, o)
	for _, command := range []string{
		"ACL DELUSER node", "ACL SETUSER node off", "ACL SETUSER node resetpass >new", "ACL SETUSER node -@admin",
		"ACL SETUSER node resetkeys",
	} {
		change(g.Nodes[1], "The users are not changed: this would lock out the node", command)
	}
	change(g.Nodes[1], "this would lock this node out", "CONFIG SET masterauth mistyped")

	// A node that is down counts with the login that it had.
	change(g.Nodes[0], "", "ACL SETUSER node >new")
	g.Nodes[2].Kill()
	for _, n := range g.Nodes[:2] {
		change(n, "", "CONFIG SET masterauth new")
	}
	change(g.Nodes[0], "lock out the node "+g.Nodes[2].Addr(), "ACL SETUSER node <old")
}

// The steps are those of docs/guides/security.md. One node takes the second step by a restart.
func TestRotateThePasswordOfTheNodes(t *testing.T) {
	o := sharing(t, "--requirepass", "old")
	o.Password = ""
	g := group.New(t, o)
	send := func(n *group.Node, password, want, command string) {
		g.Wait(command, func() error { return expect(n, password, want, command) })
	}
	for _, n := range g.Nodes {
		n.Launch()
	}
	a, b, c := g.Nodes[0], g.Nodes[1], g.Nodes[2]
	for _, n := range g.Nodes {
		send(n, "old", "group_in_sync:3", "INFO group")
	}

	send(a, "old", "would lock out", "CONFIG SET requirepass new")
	send(a, "old", "OK", "ACL SETUSER default >new")
	send(a, "old", "OK", "CONFIG SET masterauth new")
	send(b, "new", "OK", "CONFIG SET masterauth new")
	send(a, "new", "would lock out the node "+c.Addr(), "CONFIG SET requirepass new")
	for _, n := range g.Nodes {
		n.Flags = []string{"--requirepass", "new"}
	}
	c.Launch()
	send(c, "new", "group_in_sync:3", "INFO group")
	send(a, "new", "OK", "CONFIG SET requirepass new")
	wantLogin(t, false, "default", "old", g.Nodes...)

	// All connections between the nodes are made anew.
	for _, n := range g.Nodes {
		n.Launch()
	}
	for _, n := range g.Nodes {
		send(n, "new", "group_in_sync:3", "INFO group")
	}
}

func TestFiles(t *testing.T) {
	const own = "user default on >" + password + " ~* &* +@all\n"
	o := sharing(t, "--cluster-copies", "1")
	o.Nodes = 1
	g := group.New(t, o)
	a, b := g.Nodes[0], g.Add(proc.Loopback)
	aclFile, configFile := writeFile(t, "users.acl", own), writeFile(t, "kevy.toml", "")
	a.Flags, b.Flags = []string{"--aclfile", aclFile}, []string{"--config", configFile}
	g.StartAll()
	g.WaitInSync()

	// ACL LOAD changes all nodes.
	must(t, os.WriteFile(aclFile, []byte(own+"user "+appUser+"\n"), 0o600))
	change(a, "", "ACL LOAD")
	wantLogin(t, true, "app", appPassword, a, b)
	must(t, os.WriteFile(aclFile, []byte("user default on >other ~* &* +@all\n"), 0o600))
	change(a, "would lock out", "ACL LOAD")

	// Each file gets what another node has changed, with hashes only.
	change(b, "", "ACL SETUSER job on >password-of-job +ping")
	change(a, "", "ACL SAVE")
	change(b, "", "CONFIG REWRITE")
	for _, path := range []string{aclFile, configFile} {
		data, err := os.ReadFile(path)
		if text := string(data); err != nil || !strings.Contains(text, "job on") || !strings.Contains(text, "app on") ||
			strings.Contains(text, "password-of-job") || strings.Contains(text, appPassword) {
			t.Errorf("%s: %v\n%s", path, err, text)
		}
	}

	// The files are out of date at the next start.
	change(b, "", "ACL DELUSER job")
	b.Start()
	wantLogin(t, false, "job", "password-of-job", b)
	if log := b.Log(); !strings.Contains(log, "the shared users differ from those of the configuration") {
		t.Errorf("no warning:\n%s", log)
	}
}

func TestOwnUserAndTransactions(t *testing.T) {
	o := sharing(t, "--cluster-copies", "1", "--cluster-failover-time", "2s", "--user", appUser)
	o.Nodes = 1
	n := group.Start(t, o).Nodes[0]
	waitShared(n)
	c, err := login(n, n.Addr(), "app", appPassword)
	must(t, err)
	defer c.Close()
	for _, step := range [][2]string{
		{"MULTI", "OK"},
		{"ACL DELUSER app", "QUEUED"},
		{"EXEC", "inside a transaction"},
		{"ACL SETUSER app nonsense", "Syntax error"},
		{"ACL DELUSER default", "cannot be removed"},
		{"CONFIG SET requirepass x timeout 1", "a command of its own"},
		{"ACL DELUSER app nobody", "1"},
	} {
		if r, err := c.Do(strings.Fields(step[0])...); err != nil || !strings.Contains(r.String(), step[1]) {
			t.Fatalf("%s: %s, %v", step[0], r.String(), err)
		}
	}
	if r, err := c.Do("PING"); err == nil {
		t.Errorf("the deleted user gets %s", r.String())
	}
}

func TestStartAndEnd(t *testing.T) {
	o := sharing(t, "--cluster-copies", "1")
	o.Nodes = 2
	g := group.New(t, o)
	a, b := g.Nodes[0], g.Nodes[1]
	b.Flags = []string{"--user", appUser}
	g.StartAll()
	g.WaitInSync()

	// No node's users are replaced. The advice is to make them equal.
	change(a, "ACL users are not shared: these nodes have other users than this one: "+b.Addr(), "CLUSTER.STATUS")
	wantLogin(t, true, "app", appPassword, b)
	change(b, "", "ACL DELUSER app")
	waitShared(a, b)
	change(a, "", "ACL SETUSER job on >pw +ping")

	// One node without the setting is a problem, and all of them end the sharing.
	off := []string{"--cluster-share-users", "no"}
	b.Flags = off
	b.Start()
	change(a, "but not "+b.Addr(), "CLUSTER.STATUS")
	change(b, "but not this one", "CLUSTER.STATUS")
	change(a, "keep their own users until they have cluster-share-users: "+b.Addr(), "ACL SETUSER job +get")
	a.Flags = off
	a.Start()
	g.WaitInSync()
	waitUnmentioned(b, "share their ACL users")
	for _, n := range g.Nodes {
		n.Flags = nil
		n.Start()
	}
	waitShared(a, b)
	wantLogin(t, false, "job", "pw", a, b)
}

func TestUpgradeNodeByNode(t *testing.T) {
	tier.Full(t)
	o := sharing(t)
	o.Flags = []string{"--shards", "1", "--user", appUser}
	now, err := proc.Kevy()
	must(t, err)
	o.Binary = proc.Release{Commit: "bead28c"}.Build(t)
	g := group.Start(t, o)
	for _, n := range g.Nodes {
		if g.Nodes[0].Info("group_users_shared") == "1" {
			t.Fatalf("users are shared before node %s is upgraded", n.Name)
		}
		n.Stop()
		n.Binary, n.Flags = now, share
		n.Start()
		write(g, n.Name)
		change(n, "group_problems:0", "INFO group") // the manual waits for that
		change(n, n.Name, "GET k")
	}
	waitShared(g.Nodes...)
	change(g.Nodes[0], "", "ACL DELUSER app")
	wantLogin(t, false, "app", appPassword, g.Nodes...)
}

func TestSaveReachesAllNodes(t *testing.T) {
	o := sharing(t, "--cluster-copies", "1")
	o.Nodes = 1
	g := group.New(t, o)
	a, b := g.Nodes[0], g.Add(proc.Loopback)
	for _, n := range g.Nodes {
		n.Flags = []string{"--aclfile", writeFile(t, "users.acl", "user default on >"+password+" ~* &* +@all\nuser "+appUser)}
	}
	g.StartAll()
	g.WaitInSync()
	waitShared(a, b)
	change(a, "", "ACL DELUSER app")

	b.Kill()
	change(a, "bring back old ones: "+b.Addr(), "ACL SAVE")
	b.Start()
	change(b, `differ in [\"app\"]`, "CLUSTER.STATUS")

	change(a, "OK", "ACL SAVE")
	waitUnmentioned(b, "differ in")
	change(b, "OK", "ACL LOAD")
	wantLogin(t, false, "app", appPassword, a, b)
}

// The node logs in with masterauth, so only clients would notice that the new password is ignored.
func TestIgnoredRequirepassIsAProblem(t *testing.T) {
	o := sharing(t, "--cluster-copies", "1")
	o.Nodes = 1
	n := group.Start(t, o).Nodes[0]
	waitShared(n)
	n.Flags = []string{"--requirepass", "new"}
	n.Start()
	change(n, "requirepass does not work", "CLUSTER.STATUS")
	change(n, "OK", "ACL SETUSER default >new")
	waitUnmentioned(n, "requirepass")
}

func TestFounderWithAWrongMasterauth(t *testing.T) {
	g := group.New(t, sharing(t))
	g.Nodes[2].Flags = []string{"--masterauth", "mistyped"}
	g.StartAll()
	change(g.Nodes[0], "a node logs in with masteruser and masterauth", "CLUSTER.STATUS")
	waitUnmentioned(g.Nodes[0], "lacks the service")
}
