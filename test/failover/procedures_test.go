package failover

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9/logging"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

const (
	groupGuide    = "guides/replica-group.md"
	clusterGuide  = "guides/cluster.md"
	securityGuide = "guides/security.md"
)

var procedures = []struct {
	name, page string
	follow     func(*drill)
	long       bool // only with -failover.long
}{
	{"move the primary, add and remove a node", groupGuide, addAndRemove, true},
	{"replace a founder", groupGuide, replaceFounder, false},
	{"replace a forgotten founder", groupGuide, replaceForgottenFounder, false},
	{"give a founder a new address", groupGuide, moveFounder, true},
	{"lost disk, and snapshot of a volume", groupGuide, replaceDisks, true},
	{"change a setting", groupGuide, raiseMaxMemory, false},
	{"leave a group, and begin with a server", groupGuide, leaveAndBegin, true},
	{"recover", groupGuide, recoverGroup, true},
	{"restore", groupGuide, restoreGroup, true},
	{"standby", groupGuide, promoteStandby, false},
	{"shards", groupGuide, changeShards, false},
	{"upgrade and go back", "reference/stability.md", upgradeAndGoBack, false},
	{"upgrade for good", groupGuide, upgrade, true},
	{"force a format", "reference/stability.md", forceFormat, true},
	{"add a password", "reference/replication.md", addPassword, true},
	{"add TLS", "reference/replication.md", addTLS, true},
	{"change the password", securityGuide, func(d *drill) { d.begin(); changePassword(d) }, true},
	{"restart with a new password", securityGuide, restartWithNewPassword, false},
	{"lost password", securityGuide, replaceLostPassword, true},
	{"become a cluster", clusterGuide, becomeCluster, false},
	{"grow, shrink and leave a cluster", clusterGuide, growAndLeave, true},
	{"lost group", clusterGuide, restoreLostGroup, true},
	{"restore a cluster", clusterGuide, restoreCluster, true},
	{"recover a cluster", clusterGuide, recoverCluster, true},
	{"import a Redis Cluster, and go back", clusterGuide, importAndExport, true},
}

// TestProcedures follows the procedures of the manual, and kills the primary after each one.
func TestProcedures(t *testing.T) {
	logging.Disable() // go-redis logs each failed dial
	t.Parallel()
	for _, p := range procedures {
		t.Run(p.name, func(t *testing.T) {
			if p.long && !*longFlag {
				t.Skip("only with -failover.long")
			}
			t.Parallel()
			d := newDrill(t, p.page)
			p.follow(d)
			d.survives()
		})
	}
}

func (d *drill) addNode() *group.Node {
	d.says("Start another node with the same list.")
	n := d.Add(proc.Loopback)
	n.Start()
	d.WaitInSync()
	d.connect()
	return n
}

func addAndRemove(d *drill) {
	d.begin()
	d.run("./kevy cluster failover --addr 127.0.0.1:7001 --yes")
	d.addNode().Stop()
	d.run("./kevy cluster forget 127.0.0.1:7004 --addr 127.0.0.1:7001 --yes")
}

func replaceFounder(d *drill) {
	a, b, old := d.begin()
	added := d.addNode()
	forget := []string{"cluster", "forget", old.Addr(), "--addr", a.Addr(), "--yes"}
	d.says("1. Stop the old founder.")
	old.Stop()
	d.tool(1, "Put "+added.Addr()+" in the place of "+old.Addr(), forget...)

	d.says("2. Put the new node in its place in `cluster-nodes`, and start or restart the new node.")
	d.restart(added, founders(a, b, added)...)
	d.says("3. Forget the old founder.")
	d.tool(0, "Done", forget...)
	d.says("4. Restart the other nodes one at a time with the new list.")
	d.roll([]*group.Node{a, b}, founders(a, b, added)...)
}

// The operator forgets the founder first, and then follows the status.
func replaceForgottenFounder(d *drill) {
	a, b, old := d.begin()
	old.Stop()
	d.tool(0, "Done", "cluster", "forget", old.Addr(), "--addr", a.Addr(), "--yes")
	added := d.addNode()
	d.status(3, "etcd has 2 voting members")
	d.roll([]*group.Node{added, a, b}, founders(a, b, added)...)
}

func moveFounder(d *drill) {
	a, b, c := d.begin()
	d.says("To give a founder a new address, do only step 4, with that founder first.")
	a.Port = group.ReservePort(d.t)
	d.roll(d.Nodes, founders(a, b, c)...)
}

func replaceDisks(d *drill) {
	a, b, _ := d.begin()
	snapshot := d.t.TempDir()
	b.Pause()
	must(d.t, os.CopyFS(snapshot, os.DirFS(b.Dir)))
	b.Resume()
	d.healthy()

	d.says("start the node with an empty directory at the same address")
	d.lose(a)
	a.Start()
	d.survives()
	d.begin()

	d.says("from a snapshot of its volume,** delete its file `NODE`")
	d.lose(b)
	must(d.t, os.Remove(filepath.Join(snapshot, "NODE")))
	must(d.t, os.Rename(snapshot, b.Dir))
	b.Start()
}

// The operator raises the limit on the primary alone, and then follows the status.
func raiseMaxMemory(d *drill) {
	d.begin()
	d.send(strings.Fields("CONFIG SET maxmemory 1mb"), d.Nodes...)
	d.status(4, "raise maxmemory")
	raise := strings.Fields("CONFIG SET maxmemory 100000000")
	d.Wait("advice for the replicas", func() error {
		primary := d.WaitPrimary() // a busy machine may cause a failover
		d.send(raise, primary)
		s, err := primary.Status()
		if !strings.Contains(fmt.Sprint(s.Problems), strings.Join(raise, " ")) {
			return errors.Join(err, fmt.Errorf("the problems are %q", s.Problems))
		}
		return nil
	})
	d.says("**Change a setting** on every node, the replicas first")
	d.send(raise, d.replicasFirst()...)
}

// alone is the flag with which a node of package group runs outside a group.
var alone = []string{"--cluster-nodes", ""}

func leaveAndBegin(d *drill) {
	a, b, c := d.begin()
	d.says("stop the node, and delete `NODE`, `USERS` and `etcd/` in its directory")
	d.pause()
	d.WaitInSync()
	d.lose(b, c)
	a.Stop()
	for _, name := range []string{"NODE", "USERS", "etcd"} {
		must(d.t, os.RemoveAll(filepath.Join(a.Dir, name)))
	}
	d.restart(a, append([]string{"--cluster-share-users", "no"}, alone...)...)
	beginWith(d, a)
}

// beginWith makes a group of a single server, which the application uses until then.
func beginWith(d *drill, server *group.Node) {
	d.connectTo(new(net.Dialer), server.Addr())
	d.says("Restart the server with `cluster-nodes`, and start the other founders with empty directories.")
	server.Stop()
	server.Flags = nil
	d.begin()
}

func recoverGroup(d *drill) {
	d.begin()
	slices.Reverse(d.Nodes[:slices.Index(d.Nodes, d.WaitPrimary())+1]) // 7001 is the node with every write
	d.lose(d.Nodes[1:]...)
	d.StartAll()
	d.run("./kevy cluster recover --addr 127.0.0.1:7001 --yes")
}

// archive gives the nodes an archive, and returns its URL.
func (d *drill) archive() string {
	url := "file://" + d.t.TempDir()
	for _, n := range d.Nodes {
		n.Flags = []string{"--archive-url", url, "--archive-interval", "200ms"}
	}
	return url
}

func restoreGroup(d *drill) {
	url := d.archive()
	a, _, _ := d.begin()
	d.says("stop all nodes. Give any one the restored directory, and the others empty ones.")
	for _, n := range d.replicasFirst() {
		n.Stop()
	}
	d.lose(d.Nodes...)
	d.tool(0, "", "restore", "--from", url, "--to", a.Dir)
	d.StartAll()
}

func promoteStandby(d *drill) {
	a, _, _ := d.begin()
	region := d.newGroup()
	standby := region.Nodes[0]
	d.says(`--replicaof "127.0.0.1 8001"`)
	d.restart(standby, append([]string{"--replicaof", strings.Replace(a.PrimaryAddr(), ":", " ", 1)}, alone...)...)
	d.run("./kevy cluster failover --addr 127.0.0.1:7001 --yes")
	d.writesGoOn()

	// Only what the standby has received survives.
	d.pause()
	d.send([]string{"DEBUG", "OBJECT", fmt.Sprint("key:", d.written.Load()-1)}, standby)
	d.lose(d.Nodes...)
	d.Group = region
	d.send(d.says("REPLICAOF NO ONE"), standby)
	beginWith(d, standby)
}

func changeShards(d *drill) {
	a, _, _ := d.begin()
	d.says("1. Start a second group with the new `shards`")
	d.Group = d.newGroup("--shards", "3")
	d.StartAll()
	d.healthy()

	d.says("with `--follow`, from the old primary port to the new one")
	finish := d.startImport(a.PrimaryAddr(), d.Nodes[1].PrimaryAddr())

	d.says("3. Stop the application's writes, and interrupt the import. It exits with 0")
	d.pause()
	finish()
	d.lose(a.Group().Nodes...)
	d.connect()
}

func upgrade(d *drill) {
	for _, n := range d.Nodes {
		n.Binary = lastRelease(d.t)
	}
	d.begin()
	format := d.WaitPrimary().Info("data_format")
	d.says("**Upgrade** the nodes one at a time, the replicas first. Wait after each until the group is healthy.")
	for _, n := range d.replicasFirst() {
		n.Binary = d.kevy
		d.restart(n, "--repl-timeout", "2")
		d.healthy()
	}
	d.Wait("a newer format", func() error {
		if primary := d.WaitPrimary(); primary.Info("data_format") == format {
			return errors.New(primary.Info("data_format_reason"))
		}
		return nil
	})
}

func upgradeAndGoBack(d *drill) {
	use := func(binary string) {
		for _, n := range d.Nodes {
			n.Binary, n.Flags = binary, nil
		}
	}
	old := lastRelease(d.t)
	use(old)
	d.begin()
	d.says("1. Read `data_format` in the old version's `INFO persistence`.")
	format := d.WaitPrimary().Info("data_format")

	d.says("2. Upgrade each node with that number")
	use(d.kevy)
	d.roll(d.replicasFirst(), "--data-format", format, "--repl-timeout", "2")
	d.survives()
	d.begin()

	d.says("3. To go back, restart the nodes one at a time with the old version and its old configuration.")
	use(old)
	d.roll(d.replicasFirst())
}

// The replicas run a release that reads only format 4.
func forceFormat(d *drill) {
	d.Group = d.newGroup()
	for _, n := range d.Nodes {
		n.Binary = proc.Release{Commit: "bead28c"}.Build(d.t)
	}
	d.StartAll()
	d.connect()
	d.WaitInSync()
	nodes := d.replicasFirst()
	for _, n := range nodes {
		n.Binary = d.kevy
	}
	d.roll(nodes[:1])
	d.send([]string{"FAILOVER", "TO", "127.0.0.1", fmt.Sprint(nodes[0].Port)}, d.WaitPrimary())
	d.WaitPrimary(nodes[0])

	d.says("A group still waits for its older nodes.")
	d.send(strings.Fields("CONFIG SET data-format 5"), nodes[0])
	for range 20 { // the format would not change at once
		d.writesGoOn()
	}
	d.WaitInSync()
	d.roll(nodes[1:])
}

func addPassword(d *drill) {
	d.Group = d.newGroup("--requirepass=", "--masterauth=")
	d.password = ""
	d.begin()
	d.says("| password | `masterauth`, or `masteruser` and that user too | `requirepass`, or `default off` |")
	d.roll(d.Nodes, "--masterauth", oldPassword)
	d.roll(d.Nodes, "--requirepass", oldPassword)
	d.password = oldPassword
}

func addTLS(d *drill) {
	d.begin()
	d.says("| TLS | `tls-port` and the three TLS files | `tls-replication yes`, and the TLS ports in `cluster-nodes` |")
	cert, key := proc.Certificate(d.t)
	var list, primaryPorts []string
	for _, n := range d.Nodes {
		secure := &group.Node{Host: n.Host, Port: group.ReservePort(d.t)}
		list, primaryPorts = append(list, secure.Addr()), append(primaryPorts, secure.PrimaryAddr())
		n.Flags = []string{"--tls-port", fmt.Sprint(secure.Port), "--tls-auth-clients", "no"}
	}
	d.roll(d.Nodes, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert)

	secondPass := []string{"--tls-replication", "yes", "--cluster-nodes", strings.Join(list, ",")}
	d.roll(d.Nodes[:1], secondPass...)
	d.says("During the second pass, clients must change to the new ports.")
	d.connectTo(&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}, primaryPorts...)
	d.roll(d.Nodes[1:], secondPass...)
}

func changePassword(d *drill) {
	d.send(d.says("ACL SETUSER default >NEW"), d.Nodes[0])
	d.SetPassword("NEW")
	d.send(d.says("CONFIG SET masterauth NEW"), d.Nodes...)
	d.send(d.says("CONFIG SET requirepass NEW"), d.Nodes[0])

	// The probe of a pod still has the old password.
	d.status(0, "The node is ready.", "--ready")
	d.usePassword("NEW")
}

// restartAll stops all nodes, and then starts them with other flags, as Compose does.
func (d *drill) restartAll(flags ...string) {
	for _, n := range d.Nodes {
		n.Stop()
		n.Flags = flags
	}
	d.StartAll()
}

// beginSharing is begin, and returns when all nodes have stored the shared users.
func (d *drill) beginSharing() {
	d.begin()
	d.send([]string{"ACL", "SETUSER", "app"}, d.Nodes[0])
}

func restartWithNewPassword(d *drill) {
	d.beginSharing()
	d.restartAll("--requirepass", "NEW", "--masterauth=")
	d.status(4, "Problems:\n  * The stored shared users refuse")
	d.status(1, "try the former one", "--password", "NEW")
	d.status(4, "The node is not ready.", "--password", "NEW", "--ready")

	d.send(d.says("CONFIG SET masterauth OLD"), d.Nodes...)
	d.writesGoOn()
	changePassword(d)
}

func replaceLostPassword(d *drill) {
	d.beginSharing()
	d.says("restart all nodes with `cluster-share-users no`")
	d.usePassword("NEW")
	d.restartAll("--cluster-share-users", "no")
	d.healthy()
	d.restartAll()
}

func becomeCluster(d *drill) {
	d.begin()
	d.says("2. Restart the nodes one at a time with `cluster-enabled yes`, the replicas first.")
	d.roll(d.replicasFirst(), "--cluster-enabled", "yes")
	d.status(0, "cluster is healthy")
	d.says("3. Change to a cluster client")
	d.connectToCluster()
}

// grow makes a cluster with a second group of one node, and returns that node.
func grow(d *drill) *group.Node {
	becomeCluster(d)
	d.says("Start another group with empty directories and another name.")
	second := d.newGroup(slices.Concat(founders(d.Nodes...), d.Nodes[0].Flags)...).Nodes[0]
	d.restart(second, "--cluster-group", "g2", "--cluster-copies", "1", "--cluster-share-users", "yes", "--shards", "2")
	d.status(0, "It has 2 groups")
	d.run("./kevy cluster rebalance --addr 127.0.0.1:7001 --yes")
	return second
}

func growAndLeave(d *drill) {
	second := grow(d)
	d.survives()
	d.StartAll()
	d.healthy()

	d.run("./kevy cluster drain g2 --addr 127.0.0.1:7001 --yes")
	second.Stop()
	d.run("./kevy cluster forget g2 --addr 127.0.0.1:7001 --yes")
	d.survives()

	d.says("Change to an ordinary client on the primary port.")
	d.begin()
	d.roll(d.replicasFirst(), "--cluster-enabled", "no")
}

func restoreLostGroup(d *drill) {
	url := d.archive()
	second := grow(d)
	second.Stop() // which completes the archive
	d.lose(second)
	d.run("./kevy cluster forget g2 --addr 127.0.0.1:7001 --yes")
	d.says("2. Restore its archive, `group-NAME` below the `archive-url`, with `--same-cluster`.")
	d.tool(0, "", "restore", "--from", url+"/group-g2", "--same-cluster", "--to", second.Dir)
	second.Start()
}
