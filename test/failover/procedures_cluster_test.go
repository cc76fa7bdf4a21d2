package failover

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

// redisCluster is the addresses of the primaries of a Redis Cluster.
type redisCluster []string

// startRedisCluster starts two primaries with the users of the drill.
func (d *drill) startRedisCluster() (c redisCluster) {
	var meet []string
	for _, slots := range []string{"0 8191", "8192 16383"} {
		port := group.ReservePort(d.t)
		flags := "--cluster-enabled yes --repl-diskless-sync-delay 0 --user app on >" + appPassword + " ~* &* +@all"
		server, err := proc.StartRedisOn(port, d.t.TempDir(), strings.Fields(flags)...)
		must(d.t, err)
		d.t.Cleanup(func() { _ = server.Kill() })
		c = append(c, server.Addr)

		conn, err := server.Dial()
		must(d.t, err)
		d.t.Cleanup(conn.Close)
		for _, line := range append(meet, "CLUSTER ADDSLOTSRANGE "+slots, "CONFIG SET requirepass "+d.password) {
			_, err = conn.Must(strings.Fields(line)...)
			must(d.t, err)
		}
		meet = []string{fmt.Sprint("CLUSTER MEET 127.0.0.1 ", port)}
	}
	d.Wait("the Redis Cluster", func() error {
		if text := d.callRedis(c, "CLUSTER INFO"); strings.Count(text, "cluster_state:ok") < len(c) {
			time.Sleep(retryPause)
			return errors.New(text)
		}
		return nil
	})
	return c
}

// callRedis sends a command to all nodes, and returns what redis-cli prints.
func (d *drill) callRedis(c redisCluster, command string) string {
	d.t.Helper()
	args := append([]string{"-a", d.password, "--cluster", "call", c[0]}, strings.Fields(command)...)
	text, err := runOn(proc.Loopback, "redis-cli", args...)
	must(d.t, err)
	return text
}

// runOnRedis is callRedis for commands that the page has.
func (d *drill) runOnRedis(c redisCluster, commands ...string) {
	d.t.Helper()
	for _, command := range commands {
		d.says("redis-cli --cluster call 127.0.0.1:6379 " + command)
		if text := d.callRedis(c, command); strings.Count(text, ": OK") != len(c) {
			d.t.Fatal(text)
		}
	}
}

func (c redisCluster) client() *redis.ClusterClient {
	return redis.NewClusterClient(&redis.ClusterOptions{Addrs: c, Username: "app", Password: appPassword})
}

// startImport starts kevy import --follow, and waits for its first copy. finish interrupts the
// import, which must exit with 0.
func (d *drill) startImport(from, to string) (finish func()) {
	importing := startProcess(d.t, proc.Loopback, d.kevy, "import", "--password", d.password,
		"--from", "redis://"+from, "--addr", to, "--follow")
	d.Wait("the first copy", func() error {
		if importing.hasPrinted("behind") || importing.hasPrinted("in sync") {
			return nil
		}
		return errors.New(importing.printed())
	})
	d.writesGoOn()
	return func() {
		must(d.t, importing.cmd.Process.Signal(os.Interrupt))
		<-importing.done
		if !importing.cmd.ProcessState.Success() {
			d.t.Fatal("the import has failed")
		}
	}
}

func importAndExport(d *drill) {
	source := d.startRedisCluster()
	d.write(source.client())
	d.Group = d.newGroup("--cluster-enabled", "yes")
	d.StartAll()
	d.healthy()
	target := d.Nodes[0].Addr()

	// The application keeps trying to write to Redis during the cut-over.
	d.says("./kevy import --from redis://127.0.0.1:6379 --addr 127.0.0.1:7001 --follow")
	finish := d.startImport(source[0], target)
	d.runOnRedis(source, "CONFIG SET min-replicas-max-lag 10 min-replicas-to-write 1000", "CLIENT PAUSE 3600000 WRITE")
	finish()
	d.says("./kevy import --from redis://127.0.0.1:6379 --addr 127.0.0.1:7001 --compare")
	d.tool(0, "", "import", "--from", "redis://"+source[0], "--addr", target, "--compare")
	d.says("Now point the clients at kevy.")
	d.connectToCluster()
	d.survives()
	d.StartAll()
	d.healthy()

	d.pause()
	d.runOnRedis(source, "CLIENT UNPAUSE", "CONFIG SET min-replicas-to-write 0")
	d.says("./kevy import --from redis://127.0.0.1:7001 --addr 127.0.0.1:6379 --overwrite")
	d.tool(0, "", "import", "--from", "redis://"+target, "--addr", source[0], "--overwrite")
	exported := source.client()
	defer exported.Close()
	d.hasAllKeys(exported)
	d.connectToCluster()
}

func restoreCluster(d *drill) {
	url := d.archive()
	second := grow(d)

	// The restore goes to a time that the archives of both groups have reached.
	d.pause()
	time.Sleep(2 * time.Second)
	second.Stop()
	for _, n := range d.replicasFirst() {
		n.Stop()
	}
	d.lose(append(d.Others(), second)...)
	restored := filepath.Join(d.t.TempDir(), "restored")
	d.says(`./kevy restore --cluster --from "file://$PWD/archive" --to restored`)
	d.tool(0, "", "restore", "--cluster", "--from", url, "--to", restored)

	d.says("Start one node of each group with `restored/NAME`, and the others empty.")
	d.Nodes[0].Dir, second.Dir = filepath.Join(restored, "kevy"), filepath.Join(restored, "g2")
	url = "file://" + d.t.TempDir()
	for _, n := range append(d.Others(), second) {
		d.restart(n, "--archive-url", url)
	}
	d.status(0, "It has 2 groups")
	d.connectToCluster()
}

func recoverCluster(d *drill) {
	second := grow(d)
	for _, n := range d.Nodes {
		n.Kill()
		must(d.t, os.RemoveAll(filepath.Join(n.Dir, "etcd")))
	}
	d.StartAll()
	d.says("| etcd has lost its data | [recover](replica-group.md#when-the-group-is-down) each group.")
	for _, n := range []*group.Node{d.Nodes[0], second} {
		d.tool(0, "", "cluster", "recover", "--addr", n.Addr(), "--yes")
	}
	d.status(0, "It has 2 groups")
}
