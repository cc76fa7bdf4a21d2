package undos

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// noSpareMemory leaves jobs only the few megabytes that they always get.
var noSpareMemory = []string{"--shards", "2", "--memory-limit", "1mb"}

// jobs is the number of jobs in a deploy. Their undo takes several passes.
const jobs = 1500

// deploy is an accident that has spoiled the data of jobs, and taken the jobs from their queues.
type deploy struct {
	*round
	digest string // from before it
	undo   []string
}

// each runs commands for each job. # stands for its number, and K for the prefix of the keys.
func (r *round) each(c wire.Client, lines ...string) {
	var commands [][][]byte
	for i := range jobs {
		for _, line := range lines {
			line = strings.NewReplacer("#", strconv.Itoa(i), "K", r.prefix).Replace(line)
			commands = append(commands, wire.Bytes(strings.Fields(line)...))
		}
	}
	if _, err := c.Conn.Pipeline(commands); err != nil {
		r.t.Fatal(err)
	}
}

// badDeploy writes the keys and spoils them. Its counters show if a change is reverted twice.
func badDeploy(t *testing.T, nodes ...*group.Node) *deploy {
	d := &deploy{round: &round{t: t, prefix: "{a}:", nodes: nodes}}
	conn, err := d.dial()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c, text := conn.For(t), strings.Repeat("x", 2000)
	d.each(c, "SET Kjob:# "+text, "RPUSH Kqueue:# #", "SET Ka:# 0", "SET Kb:# 0")
	d.digest = c.Line("PREFIX.DIGEST " + d.prefix)

	time.Sleep(2 * time.Millisecond) // a point has all of its millisecond
	d.undo = []string{"PAST.UNDO", "SINCE", fmt.Sprint(time.Now().UnixMilli()), "CLIENT", "bad"}
	time.Sleep(2 * time.Millisecond)
	c.Lines("CLIENT SETNAME bad")
	d.each(c, "SET Kjob:# bad"+text, "LPOP Kqueue:#", "MULTI", "INCRBY Ka:# 5", "DECRBY Kb:# 5", "EXEC")
	return d
}

// progress returns how many jobs have their data back, and how many queues their job.
func (d *deploy) progress() (data, queues int) {
	c := d.primary()
	const count = `local data, queues = 0, 0
		for i = 0, ARGV[1] - 1 do
			if redis.call('STRLEN', KEYS[1] .. 'job:' .. i) == 2000 then data = data + 1 end
			queues = queues + redis.call('LLEN', KEYS[1] .. 'queue:' .. i)
		end
		return data .. ' ' .. queues`
	fmt.Sscan(c.Do("EVAL", count, "1", d.prefix, strconv.Itoa(jobs)).Text(), &data, &queues)
	if queues > 0 && data < jobs {
		d.t.Errorf("%d queues are back, and the data of only %d jobs", queues, data)
	}
	return data, queues
}

// interrupt begins the undo, and calls disturb when some of its passes have written.
func (d *deploy) interrupt(primary *group.Node, disturb func()) {
	go primary.Do(d.undo...) // disturb ends it

	// A pause lets no further group through, so the undo can't end before it is hit.
	wait.For(d.t, "the undo to write", func() bool {
		reply, _ := primary.Do("PAST.PROGRESS")
		phase, running := reply.Field("phase")
		if !running {
			return false
		}
		done, _ := reply.Field("done")
		n, _ := strconv.Atoi(done.Text())
		return phase.Text() == "writing" && n > jobs/2
	})
	primary.Must("CLIENT", "PAUSE", "60000", "WRITE")
	disturb()
	if data, queues := d.progress(); data == 0 || queues == jobs {
		d.t.Errorf("the undo was not hit halfway: %d jobs and %d queues are back", data, queues)
	}
}

// finish runs the undo to its end, and checks the keys.
func (d *deploy) finish() {
	conn, err := d.dial()
	if err != nil {
		d.t.Fatal(err)
	}
	defer conn.Close()
	conn.Timeout = 5 * time.Minute
	c := conn.For(d.t)
	conflicts, _ := c.Do(d.undo...).Field("conflicts")
	if got := c.Line("PREFIX.DIGEST " + d.prefix); got != d.digest || conflicts.Text() != "0" {
		d.t.Errorf("after %s conflicts the digest is %s, want %s", conflicts.Text(), got, d.digest)
	}
}

func TestKillBetweenPasses(t *testing.T) {
	tier.Long(t)
	g := group.New(t, group.Options{Nodes: 1, Flags: append([]string{"--cluster-nodes", ""}, noSpareMemory...)})
	g.StartAll()
	d := badDeploy(t, g.Nodes...)
	d.interrupt(g.Nodes[0], func() {
		g.Nodes[0].Kill()
		g.Nodes[0].Start()
	})
	d.finish()
}

func TestFailoverBetweenPasses(t *testing.T) {
	tier.Full(t)
	g := group.Start(t, group.Options{Flags: noSpareMemory})
	primary := g.WaitInSync(g.Nodes...)
	d := badDeploy(t, primary)
	d.nodes = g.Others(primary)
	d.interrupt(primary, func() {
		primary.Kill()
		g.WaitPrimary(d.nodes...)
	})
	d.finish()
}

// TestPassesAfterAMove undoes in one group what has happened in another.
func TestPassesAfterAMove(t *testing.T) {
	tier.Full(t)
	flags := append([]string{"--cluster-failover-time", "10s"}, noSpareMemory...)
	c := group.StartCluster(t, group.Options{Nodes: 1, Flags: flags})
	first, second := c.Groups[0].Nodes[0], c.AddGroup("g2", 1).Nodes[0]
	d := badDeploy(t, first)
	code, out, errs := proc.Run(t, "cluster", "rebalance", "--include", "g2", "--yes", "--addr", first.Addr())
	if code != 0 {
		t.Fatalf("exit code %d\n%s%s", code, out, errs)
	}
	d.nodes = []*group.Node{second}
	d.finish()
}
