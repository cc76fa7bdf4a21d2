package server

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
)

var hangUpSeed = flag.Uint64("hangup.seed", 1, "seed of TestClientsThatLeave")

// increments are the ways in which a client counts: % stands for its key.
var increments = []string{
	"INCR %\r\n", "SELECT 0\r\nINCR %\r\n", "MULTI\r\nINCR %\r\nEXEC\r\n",
	`EVAL "return redis.call('INCR',KEYS[1])" 1 %` + "\r\n",
}

// leavers are clients that each count a key of their own once, and don't wait long for the reply.
type leavers struct {
	*testServer

	disk    *faultfs.FS
	admin   *client
	rng     *rand.Rand
	running sync.WaitGroup
	replies []*string // by client; "" without one
}

// TestClientsThatLeave has clients that close after sending and clients that time out. They meet
// large writes, long scripts, a stall and a full disk.
func TestClientsThatLeave(t *testing.T) {
	tier.Long(t)
	for _, kind := range []string{"always", "everysec", "group"} {
		t.Run(kind, func(t *testing.T) {
			l := &leavers{disk: faultfs.New(vfs.NewMem()), rng: rand.New(rand.NewPCG(*hangUpSeed, 0))}
			o := testOptions{fs: l.disk, set: map[string]string{"appendfsync": "always", "cluster-failover-time": "1m"}}
			if kind == "group" {
				l.testServer = startGroup(t, 2, o).nodes[0].testServer
			} else {
				o.set["appendfsync"] = kind
				l.testServer = start(t, o)
			}
			l.admin = l.client()
			l.besideLargeWrites()
			l.inAStall(kind != "group") // a group gives up a primary whose disk is full
		})
	}
}

// arrive starts a client. It closes at once, or after patience without a reply.
func (l *leavers) arrive(patience time.Duration) {
	reply := new(string)
	request := strings.ReplaceAll(increments[l.rng.IntN(len(increments))], "%", fmt.Sprint("n", len(l.replies)))
	l.replies = append(l.replies, reply)
	c, err := net.Dial("tcp", l.addr)
	if err == nil {
		_, err = c.Write([]byte(request))
	}
	if err != nil {
		l.t.Fatal(err)
	}
	l.running.Go(func() {
		defer c.Close()
		c.SetReadDeadline(time.Now().Add(patience))
		for buf := make([]byte, 1024); !strings.Contains(*reply, ":1") && !strings.Contains(*reply, "-"); {
			n, err := c.Read(buf)
			if *reply += string(buf[:n]); err != nil {
				return
			}
		}
	})
}

func (l *leavers) count(section, name string) int {
	n, _ := strconv.Atoi(l.admin.field(section, name))
	return n
}

// settle waits until all clients are gone, and returns how many of their commands have not run.
func (l *leavers) settle(others int) (missing int) {
	l.running.Wait()
	wait.For(l.t, "the clients to go", func() bool { return l.count("clients", "connected_clients") <= others })
	for i, reply := range l.replies {
		got, refused := l.admin.do(fmt.Sprint("GET n", i)), strings.Contains(*reply, "-")
		switch {
		case got == "nil" && !strings.Contains(*reply, ":1"):
			missing += bit(!refused)
		case got != "1" || refused:
			l.t.Errorf("n%d is %s after the reply %q", i, got, *reply)
		}
	}
	return missing
}

// besideLargeWrites has a disk that takes 20 ms to sync or to reserve space. All commands must run.
func (l *leavers) besideLargeWrites() {
	l.disk.Inject(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpPreallocate || op.Kind == faultfs.OpSync {
			time.Sleep(20 * time.Millisecond)
		}
		return nil
	})
	writer, large := l.client(), strings.Repeat("x", 10<<20)
	writer.do("PING") // the server counts it from now on
	others := l.count("clients", "connected_clients")
	for round := range 4 {
		writer.Queue(wire.Bytes("SET", "large", large))
		if round == 3 {
			writer.Queue(wire.Bytes("EVAL", "for i = 1, 3e6 do end", "0"))
		}
		var done atomic.Bool
		l.running.Go(func() {
			defer done.Store(true)
			writer.Flush()
			for range 1 + bit(round == 3) {
				writer.Read()
			}
		})
		for !done.Load() {
			l.arrive(time.Duration(l.rng.IntN(2)*l.rng.IntN(10)) * time.Millisecond)
			time.Sleep(2 * time.Millisecond)
		}
	}
	if missing := l.settle(others); missing > 0 {
		l.t.Errorf("%d of %d commands have not run", missing, len(l.replies))
	}
}

// inAStall has clients that time out. Their connections must go while the stall lasts.
func (l *leavers) inAStall(fills bool) {
	others := l.count("clients", "connected_clients") + 1
	syncs := l.disk.Stall(faultfs.OpSync)
	defer syncs.End()
	writer := l.client()
	writer.send("SET first 1")
	wait.For(l.t, "the stall", func() bool { return l.eng.Dir().Slow() && syncs.Met() })
	all := l.disk.Stall()
	defer all.End()

	// Halfway, large values use up the reserved space, so that later writes wait before they run.
	for i := range 200 {
		if i == 100 {
			for n := range 12 * l.eng.Shards() {
				c := l.client()
				c.send(fmt.Sprintf("SET filler%d %s", n, strings.Repeat("x", 1<<19)))
				c.Close()
			}
		}
		l.arrive(time.Duration(l.rng.IntN(50)) * time.Millisecond)
		time.Sleep(time.Millisecond)
	}
	l.running.Wait()
	wait.For(l.t, "the connections to go", func() bool { return l.count("clients", "connected_clients") <= others })

	// Patient clients get a true answer, also if the disk is full after the stall.
	for range 50 {
		l.arrive(wait.Limit)
	}
	l.disk.SetFull(fills)
	syncs.End()
	all.End()
	l.running.Wait()
	l.disk.SetFull(false)
	if missing, dropped := l.settle(others), l.count("stats", "dropped_clients"); missing > dropped {
		l.t.Errorf("%d commands have not run, and INFO counts %d", missing, dropped)
	}
}

// On a healthy disk, a command that waits for a long transaction runs although its client has left.
func TestLeavingBehindALongTransaction(t *testing.T) {
	tier.Long(t)
	s := start(t, testOptions{set: map[string]string{"loops": "2", "enable-debug-command": "yes"}})
	l := &leavers{testServer: s, admin: s.client(), rng: rand.New(rand.NewPCG(*hangUpSeed, 0))}
	long := s.client()
	for _, line := range []string{"MULTI", "PUBLISH c m", "KEYS *", "DEBUG SLEEP 3"} {
		long.do(line)
	}
	others := l.count("clients", "connected_clients")
	long.send("EXEC")
	for range 20 {
		time.Sleep(10 * time.Millisecond)
		l.arrive(0)
	}
	long.read()
	if missing := l.settle(others); missing > 0 {
		t.Errorf("%d of %d commands have not run", missing, len(l.replies))
	}
}
