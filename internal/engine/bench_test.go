package engine_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/base/process"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

const benchKeys = 1 << 20

func benchEngine(b *testing.B, shards int) (*engine.Engine, [][]byte) {
	b.Helper()
	e, _, err := engine.Open(engine.Options{
		Log: log.Options{FS: vfs.OS(), Dir: b.TempDir(), Shards: shards, Policy: log.EverySec},
	})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := e.Close(true); err != nil {
			b.Error(err)
		}
	})
	keys := make([][]byte, benchKeys)
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "key:%012d", i)
	}
	return e, keys
}

// client runs commands as a connection would, and settles after every 16.
type client struct {
	e *engine.Engine
	c *command.Ctx
	t engine.Ticket
	w resp.Writer
	n int
}

func newClient(e *engine.Engine) *client { return &client{e: e, c: e.NewCtx()} }

func (c *client) do(cmd *command.Command, args [][]byte) {
	c.c.Cmd, c.c.Args, c.c.W = cmd, args, &c.w
	c.e.Run(c.c, &c.t)
	if c.n++; c.n%16 == 0 {
		if _, err := c.e.Settle(&c.t); err != nil {
			panic(err)
		}
		c.t.Reset()
		c.w.Buf = c.w.Buf[:0]
	}
}

// BenchmarkCommand measures the whole path of a command except the network: lock, plan, append,
// fold, reply, and a flush of the log after every 16 commands. There are 1M keys, used in random
// order.
func BenchmarkCommand(b *testing.B) {
	for _, shards := range []int{1, 2} {
		e, keys := benchEngine(b, shards)
		value := make([]byte, 64)
		c := newClient(e)
		set, get := command.Lookup([]byte("set")), command.Lookup([]byte("get"))
		for _, k := range keys {
			c.do(set, [][]byte{[]byte("SET"), k, value})
		}
		run := func(name string, cmd *command.Command, args [][]byte) {
			b.Run(fmt.Sprintf("%s/shards=%d", name, shards), func(b *testing.B) {
				b.ReportAllocs()
				rng := rand.New(rand.NewPCG(1, 2))
				for b.Loop() {
					args[1] = keys[rng.IntN(len(keys))]
					c.do(cmd, args)
				}
			})
		}
		run("GET", get, [][]byte{[]byte("GET"), nil})
		run("SET", set, [][]byte{[]byte("SET"), nil, value})
	}
}

// BenchmarkCommandInCluster is BenchmarkCommand for a store that is in no cluster, has all slots,
// or lacks one. The keys are few, so that no cache miss hides the work on their slots. NEW creates
// a key and deletes it.
func BenchmarkCommandInCluster(b *testing.B) {
	for _, slots := range []int{0, slot.Count, slot.Count - 1} {
		for _, name := range []string{"GET", "SET", "NEW"} {
			b.Run(fmt.Sprintf("%s/slots=%d", name, slots), func(b *testing.B) { benchInCluster(b, name, slots) })
		}
	}
}

func benchInCluster(b *testing.B, name string, slots int) {
	e, _, err := engine.Open(engine.Options{Log: log.Options{Dir: b.TempDir(), Shards: 2}})
	if err != nil {
		b.Fatal(err)
	}
	s := &slotStore{panicStore{Store: gate.Over(b, e, nil, nil)}}
	defer s.Close()
	if slots > 0 {
		s.join(slot.SetOf(slot.Range{Last: slots - 1}))
	}

	c, set, get, del := newClient(e), words("set k value"), words("get k"), words("del k")
	cmdSet, cmdGet, cmdDel := command.Lookup(set[0]), command.Lookup(get[0]), command.Lookup(del[0])
	var keys [1024][]byte
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "key:%012d", i)
		set[1] = keys[i]
		c.do(cmdSet, set)
	}
	for i := 0; b.Loop(); i++ {
		key := keys[i%len(keys)]
		set[1], get[1], del[1] = key, key, key
		switch name {
		case "GET":
			c.do(cmdGet, get)
		case "NEW":
			c.do(cmdDel, del)
			fallthrough
		default:
			c.do(cmdSet, set)
		}
	}
}

// BenchmarkLargeRename renames a hash of 1M fields outside a transaction and inside one, in turns.
// It reports the median CPU time of the process for each.
func BenchmarkLargeRename(b *testing.B) {
	e, fields := benchEngine(b, 1)
	c, hset := newClient(e), words("hset a field value")
	for _, hset[2] = range fields {
		c.do(command.Lookup(hset[0]), hset)
	}

	// The time includes writing the log, freeing the old key and collecting the garbage.
	measure := func(run func()) float64 {
		before := process.CPU()
		c.w.Buf = c.w.Buf[:0]
		run()
		if err := e.Await(&c.t); err != nil || !bytes.HasSuffix(c.w.Buf, []byte("+OK\r\n")) {
			b.Fatalf("got %q, %v", c.w.Buf, err)
		}
		e.Housekeep(math.MaxInt)
		runtime.GC()
		after := process.CPU()
		return (after.User + after.System - before.User - before.System).Seconds() * 1000
	}
	rename := command.Lookup([]byte("rename"))
	queue := []engine.Queued{{Cmd: rename, Args: words("rename b a")}}
	var alone, inMulti []float64
	for b.Loop() {
		c.c.Cmd, c.c.Args = rename, words("rename a b")
		alone = append(alone, measure(func() { e.RunToEnd(c.c, &c.t) }))
		inMulti = append(inMulti, measure(func() { e.Exec(c.c, queue, nil, &c.t, nil) }))
	}
	for unit, times := range map[string][]float64{"cpu-ms-alone": alone, "cpu-ms-in-MULTI": inMulti} {
		slices.Sort(times)
		b.ReportMetric(times[len(times)/2], unit)
	}
}
