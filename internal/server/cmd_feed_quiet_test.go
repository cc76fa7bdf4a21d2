package server

import (
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
)

const wideMSET = "MSET a 1 b 1 c 1 d 1 e 1 f 1 g 1 h 1 i 1 j 1 k 1 l 1"

// waitingConsumer returns a client whose FEED.FOLLOW sleeps.
func (s *testServer) waitingConsumer(options string) *client {
	c := s.client()
	c.send("FEED.FOLLOW " + c.For(s.t).Do("FEED.FOLLOW", "$").Elems[0].Text() + " BLOCK 0 " + options)
	wait.For(s.t, "the consumer's sleep", func() bool {
		_, blocked, _, _ := s.feed.Counters()
		return blocked == 1
	})
	return c
}

func TestStopGivesConsumersTheirPosition(t *testing.T) {
	s := start(t, testOptions{})
	w := s.client()
	w.do("FEED.FOLLOW $ BLOCK 1") // from now on the loop answers
	c := s.waitingConsumer("PREFIX other")
	w.want(wideMSET, "+OK")
	want := w.do("FEED.FOLLOW $")
	s.shutdown()
	if got := c.read(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestWriteOfAClientThatIsGone(t *testing.T) {
	for _, policy := range []string{"everysec", "always"} {
		s := start(t, testOptions{set: map[string]string{"shards": "4", "appendfsync": policy}})
		c, w := s.waitingConsumer(""), s.client()
		w.want("CLIENT SETNAME writer", "+OK")
		sessions := s.clients.all()
		writer := sessions[slices.IndexFunc(sessions, func(c *session) bool { return c.info().Name == "writer" })]

		const script = `for i = 1, 2e7 do end redis.call(unpack(ARGV))`
		w.Queue(wire.Bytes(append([]string{"EVAL", script, "0"}, strings.Fields(wideMSET)...)...))
		w.Flush()
		wait.For(t, "the script", func() bool { return s.gate.Load()&gateScript != 0 || s.eng.Dir().Log(0).Appended() > 0 })
		writer.conn.Close()
		if got := c.read(); !strings.Contains(got, "SET a 1") {
			t.Error(got)
		}
	}
}

// The primary is gone before the replica's fsync ends, so no later frame shows the transaction.
func TestQuietReplicaShowsATransaction(t *testing.T) {
	set, fs := map[string]string{"shards": "4", "appendfsync": "always"}, faultfs.New(vfs.NewMem())
	primary, replica := start(t, testOptions{set: set}), start(t, testOptions{set: set, fs: fs})
	r := replica.client()
	r.want("REPLICAOF "+strings.Replace(primary.addr, ":", " ", 1), "+OK")
	primary.client().want("SET first 1", "+OK") // the first write changes the manifest
	wait.For(t, "the link", func() bool { return r.do("EXISTS first") == ":1" && r.do("FEED.FOLLOW $")[0] != '-' })
	c := replica.waitingConsumer("")

	disk := fs.Stall(faultfs.OpSync)
	defer disk.End()
	primary.client().want(wideMSET, "+OK")
	wait.For(t, "the replica's keys", func() bool { return replica.eng.KeyStats().Keys > 1 })
	primary.shutdown()
	disk.End()
	if got := c.read(); !strings.Contains(got, "SET a 1") {
		t.Error(got)
	}
}
