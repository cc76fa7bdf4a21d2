package server

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
)

// With this limit nothing is ever spare. So views may keep 1 MB, and clients may hold 8 MB.
var nothingSpare = map[string]string{"memory-limit": "1mb"}

// holdSnapshot begins a snapshot that stands still at its first file, until proceed is called.
func holdSnapshot(c *client, disk *faultfs.FS) (proceed func()) {
	met, over := make(chan struct{}), make(chan struct{})
	meet, proceed := sync.OnceFunc(func() { close(met) }), sync.OnceFunc(func() { close(over) })
	c.t.Cleanup(proceed)
	disk.Inject(faultfs.OnPath("snap", func(op faultfs.Op) error {
		if op.Kind == faultfs.OpWriteAt {
			meet()
			<-over
		}
		return nil
	}))
	c.want("BGSAVE", "+Background saving started")
	<-met
	return proceed
}

func TestWritesWaitForASnapshot(t *testing.T) {
	disk := faultfs.New(vfs.NewMem())
	s := start(t, testOptions{set: nothingSpare, fs: disk})
	reader := s.client()
	reader.rewrite(64)
	for i := range 1000 { // so many that the snapshot notices its hurry
		reader.send(fmt.Sprintf("SET a%d 1", i))
	}
	for range 1000 {
		reader.read()
	}
	proceed := holdSnapshot(reader, disk)

	// One command uses the credit up.
	var all strings.Builder
	for i := range 16 {
		fmt.Fprintf(&all, " k%d %s", i, strings.Repeat("y", 64<<10))
	}
	reader.want("MSET"+all.String(), "+OK")
	wait.For(t, "the end of the credit", func() bool { return s.gate.Load()&gateViews != 0 })

	plain, script := s.client(), s.client()
	transaction, leaver := s.client(), s.client()
	plain.send("INCR n")
	script.send("EVAL return(redis.call('INCR','m')) 0")
	transaction.want("MULTI", "+OK")
	transaction.want("INCR o", "+QUEUED")
	transaction.send("EXEC")
	id := leaver.do("CLIENT ID")[1:]
	leaver.send("INCR p")
	wait.Match(t, "the waits", "^4$", func() string { return reader.field("memory", "memory_waits") })
	wait.Match(t, "their time", "^[1-9]", func() string { return reader.field("memory", "memory_wait_ms") })
	wait.Match(t, "the advice", `^[1-9]\d{7}`, func() string { return reader.field("memory", "memory_needed") })
	reader.want("MULTI", "+OK")
	reader.want("EXISTS n m o k0", "+QUEUED")
	reader.want("EXEC", "*[:1]")
	reader.want("CLIENT KILL ID "+id, ":1")
	wait.For(t, "the end of that client", func() bool { return s.blocked.Load() == 3 })

	proceed()
	if got := plain.read() + script.read() + transaction.read(); got != ":1:1*[:1]" {
		t.Errorf("the replies are %s", got)
	}
	wait.Match(t, "the snapshot", "^1$", func() string { return reader.field("stats", "total_forks") })
	if status := s.eng.Snapshots().Status(); status.Keys != 1064 {
		t.Errorf("the snapshot has counted %d keys", status.Keys)
	}
}

func TestNoWriteWaitsFarFromTheLimit(t *testing.T) {
	disk := faultfs.New(vfs.NewMem())
	c := start(t, testOptions{fs: disk}).client()
	c.rewrite(64)
	holdSnapshot(c, disk)
	c.rewrite(64)
	if waits := c.field("memory", "memory_waits"); waits != "0" {
		t.Errorf("%s waits", waits)
	}
}

func TestStalledCopyIsDisconnected(t *testing.T) {
	tier.Long(t)
	s := start(t, testOptions{set: map[string]string{"memory-limit": "1mb", "repl-timeout": "3600"}})
	writer, stalled := s.client(), s.client()
	writer.rewrite(400)                       // far more than the socket and the queue take
	stalled.want("CLIENT NO-EVICT on", "+OK") // so its view is the only reason to disconnect it
	stalled.want("REPLCONF capa eof", "+OK")
	stalled.send("SYNC")
	wait.Match(t, "the copy", `omem=[1-9]\d{6}`, func() string { return writer.do("CLIENT LIST") })
	writer.rewrite(100)
	wait.Match(t, "the disconnect", "^0$", func() string { return writer.field("replication", "connected_slaves") })
}

func TestSocketStalled(t *testing.T) {
	s := start(t, testOptions{})
	c := s.client()
	c.want("SETRANGE large 16000000 x", ":16000001")
	fd := s.clients.all()[0].conn.FD()
	c.send("GET large")
	wait.For(t, "a stall", func() bool { return socketStalled(fd) >= 50*time.Millisecond })
	c.read()
	wait.For(t, "its end", func() bool { return socketStalled(fd) == 0 })
}

func TestReplicaPausesForItsSnapshot(t *testing.T) {
	tier.Long(t)
	disk, set := faultfs.New(vfs.NewMem()), map[string]string{"shards": "2"}
	primary := start(t, testOptions{set: set})
	set["memory-limit"] = "1mb"
	writer, reader := primary.client(), start(t, testOptions{set: set, fs: disk}).client()
	reader.want("REPLICAOF "+strings.Replace(primary.addr, ":", " ", 1), "+OK")
	writer.rewrite(64)
	wait.Match(t, "the keys", "^:64$", func() string { return reader.do("DBSIZE") })

	proceed := holdSnapshot(reader, disk)
	writer.rewrite(24)
	wait.For(t, "a pause", func() bool {
		writer.do("INCR n")
		return reader.field("memory", "memory_waits") != "0"
	})
	proceed()
	writer.want("SET last 1", "+OK")
	wait.Match(t, "the last write", "^1$", func() string { return reader.do("GET last") })
}

// The messages fit the sockets, where maxmemory-clients does not see them.
func TestSubscribersThatDoNotRead(t *testing.T) {
	const subscribers, messages, size = 10, 100, 16 << 10
	for _, near := range []bool{true, false} {
		var o testOptions
		if near {
			o.set = nothingSpare
		}
		s := start(t, o)
		publisher, reader := s.client(), s.client()
		all := []*client{reader}
		for range subscribers {
			all = append(all, s.client())
		}
		for _, c := range all {
			c.do("SUBSCRIBE news")
		}
		for range messages {
			publisher.do("PUBLISH news " + strings.Repeat("x", size))
			reader.read()
		}
		evicted := func() string { return publisher.field("stats", "evicted_clients") }
		if !near {
			wait.Match(t, "no disconnect", "^0$", evicted)
			continue
		}

		// A disconnected client gets only what its own buffer has. The rest has left the server's memory.
		wait.Match(t, "the disconnects", "^[2-9]$", evicted)
		wait.Match(t, "their end", `:[2-9]\]$`, func() string { return publisher.do("PUBSUB NUMSUB news") })
		reader.want("PING", "*[pong ]")
		isReset := func(c *client) bool {
			var err error
			for i := 0; i < messages && err == nil; i++ {
				_, err = c.Read()
			}
			return errors.Is(err, syscall.ECONNRESET)
		}
		if !slices.ContainsFunc(all[1:], isReset) {
			t.Error("no connection was reset")
		}
	}
}

func TestNeedsSmallCaches(t *testing.T) {
	small := false
	for _, step := range []struct {
		limitMB, spareMB int64
		want             bool
	}{{400, 90, false}, {400, 40, true}, {400, 90, true}, {400, 110, false}, {8000, 200, false}, {0, 1 << 40, false}} {
		small = needsSmallCaches(spare.Reading{Limit: step.limitMB << 20, Spare: step.spareMB << 20}, small)
		if small != step.want {
			t.Errorf("%+v: got %t", step, small)
		}
	}
}
