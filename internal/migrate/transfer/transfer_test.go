package transfer

import (
	"bytes"
	"context"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/redcon"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// do runs a command on the engine, and returns its reply on one line.
func do(eng *engine.Engine, line string) string {
	c := eng.NewCtx()
	c.Args, c.W = bytes.Fields([]byte(line)), new(resp.Writer)
	c.Cmd = command.Lookup(c.Args[0])
	eng.Run(c, new(engine.Ticket))
	return strings.Join(strings.Fields(string(c.W.Buf)), " ")
}

// newEngine returns an engine with the keys a and b.
func newEngine(t *testing.T) *engine.Engine {
	o := log.Options{FS: vfs.NewMem(), Dir: "d", Shards: 2, SegmentBytes: 1 << 20}
	eng, _, err := engine.Open(engine.Options{Log: o})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = eng.Close(true) })
	do(eng, "MSET a 1 b 1")
	return eng
}

// serve starts a target and returns its address.
func serve(t *testing.T, handle func(redcon.Conn, redcon.Command)) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go redcon.Serve(l, handle, nil, nil) //nolint:errcheck // ends with the listener
	return l.Addr().String()
}

// migrate moves the keys a and b of a new engine to a target that accepts everything. The target
// calls during before it answers its nth RESTORE. migrate returns the reply and the target's
// requests, each with its key and with whether it has REPLACE.
func migrate(t *testing.T, during func(eng *engine.Engine, n int)) (eng *engine.Engine, reply, requests string) {
	eng = newEngine(t)
	var mu sync.Mutex
	var seen []string
	restores := 0
	addr := serve(t, func(c redcon.Conn, cmd redcon.Command) {
		mu.Lock()
		defer mu.Unlock()
		line := string(cmd.Args[0]) + " " + string(cmd.Args[1])
		if string(cmd.Args[len(cmd.Args)-1]) == "REPLACE" {
			line += " REPLACE"
		}
		if seen = append(seen, line); string(cmd.Args[0]) == "RESTORE" {
			restores++
			during(eng, restores)
		}
		c.WriteString("OK")
	})

	var w resp.Writer
	r := Request{Keys: bytes.Fields([]byte("a b")), ToDB: 3, Addr: addr, Timeout: time.Minute}
	var targets Targets
	defer targets.Close()
	targets.Run(t.Context(), eng, r, &w, new(engine.Ticket))
	mu.Lock()
	defer mu.Unlock()
	return eng, strings.TrimSpace(string(w.Buf)), strings.Join(seen, ", ")
}

// TestChangingKeys checks that a key which changes while it is sent is sent again, and that a key
// which is deleted meanwhile is deleted at the target too.
func TestChangingKeys(t *testing.T) {
	eng, reply, requests := migrate(t, func(eng *engine.Engine, n int) {
		if n == 2 {
			do(eng, "SET a 2")
			do(eng, "DEL b")
		}
	})
	const want = "SELECT 3, RESTORE a, RESTORE b, RESTORE a REPLACE, DEL b"
	if left := do(eng, "DBSIZE"); reply != "+OK" || requests != want || left != ":0" {
		t.Errorf("%s after %s; keys left: %s", reply, requests, left)
	}
}

// TestKeysStay checks that MIGRATE reports an error if it can't delete the keys.
func TestKeysStay(t *testing.T) {
	for want, during := range map[string]func(*engine.Engine, int){
		"-" + msgBusy: func(eng *engine.Engine, _ int) { do(eng, "INCR a") },
		"-READONLY":   func(eng *engine.Engine, _ int) { _ = eng.BecomeReplica() },
	} {
		if eng, reply, _ := migrate(t, during); !strings.HasPrefix(reply, want) || do(eng, "DBSIZE") != ":2" {
			t.Errorf("%s, want %s; keys left: %s", reply, want, do(eng, "DBSIZE"))
		}
	}
}

// TestRenamedCommands checks that MIGRATE works if rename-command hides the commands that it uses
// on this server.
func TestRenamedCommands(t *testing.T) {
	for _, name := range []string{"dump", "pexpiretime", "del"} {
		if command.Named([]byte(name)) == nil {
			continue // by an earlier run in this process
		}
		if err := command.Rename(name, ""); err != nil {
			t.Fatal(err)
		}
	}
	if eng, reply, _ := migrate(t, func(*engine.Engine, int) {}); reply != "+OK" || do(eng, "DBSIZE") != ":0" {
		t.Error(reply)
	}
}

// TestSlotReleased checks that MIGRATE neither deletes a key nor reports it as missing if its slot
// is released meanwhile: before the second key is read, or before the keys are deleted.
func TestSlotReleased(t *testing.T) {
	for at, want := range map[int]string{1: "SELECT 3, RESTORE a", 2: "SELECT 3, RESTORE a, RESTORE b"} {
		eng, reply, requests := migrate(t, func(eng *engine.Engine, n int) {
			if n != at {
				return
			}
			if _, err := eng.Mark(func(*slot.Marker, int64) (*slot.Marker, error) {
				return &slot.Marker{Event: slot.Released, Slots: slot.All()}, nil
			}, 0); err != nil {
				t.Error(err)
			}
		})
		if keys, _ := eng.Digest(); reply != "-"+msgSlotGone || requests != want || keys != 2 {
			t.Errorf("released at RESTORE %d: %q after %q; %d keys", at, reply, requests, keys)
		}
	}
}

// COPY watches no key, so a value and its deadline must come from one read.
func TestCopySendsAValueWithItsOwnDeadline(t *testing.T) {
	addr := serve(t, func(c redcon.Conn, cmd redcon.Command) {
		if len(cmd.Args) > 3 && bytes.Contains(cmd.Args[3], []byte("timed")) == (string(cmd.Args[2]) == "0") {
			c.WriteError("the deadline " + string(cmd.Args[2]) + " belongs to another value")
			return
		}
		c.WriteString("OK")
	})
	eng := newEngine(t)
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for ctx.Err() == nil {
			do(eng, "SET a timed EX 1000")
			do(eng, "SET a plain")
			runtime.Gosched()
		}
	})

	var targets Targets
	defer targets.Close()
	request := Request{Keys: [][]byte{{'a'}}, Addr: addr, Timeout: time.Minute, Copy: true}
	for range 3000 {
		var w resp.Writer
		targets.Run(ctx, eng, request, &w, new(engine.Ticket))
		if string(w.Buf) != "+OK\r\n" {
			t.Fatalf("%s", w.Buf)
		}
	}
}
