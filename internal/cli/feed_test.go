package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// tail is a kevy feed tail that runs in this process until the test ends or it ends by itself.
type tail struct {
	out, err proc.Output
	code     chan int
	stop     context.CancelFunc
}

func startTail(t *testing.T, s *proc.Server, args ...string) *tail {
	t.Helper()
	var o *feedOptions
	c := feedCommand().verbs[0]
	c.define = func(tl *tool) (func() error, func() int) { o = tailFlags(tl); return nil, nil }
	tl, _, _ := c.newTool(streams{stderr: io.Discard})
	if err := errors.Join(tl.parseFlags(append([]string{"--addr", s.Addr}, args...)), o.check(tl)); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	f := &tail{code: make(chan int, 1), stop: cancel}
	go func() { f.code <- tailFeed(ctx, o, &f.out, &f.err) }()
	t.Cleanup(cancel)
	return f
}

func (f *tail) lines() []string {
	return strings.Split(strings.TrimSuffix(f.out.String(), "\n"), "\n")
}

func (f *tail) await(t *testing.T, text string) {
	t.Helper()
	wait.For(t, "a line with "+text, func() bool { return strings.Contains(f.out.String(), text) })
}

func TestFeedTail(t *testing.T) {
	s := proc.StartIn(t, t.TempDir(), "--shards", "2")
	defer s.Kill() //nolint:errcheck // the test is over
	c := wire.DialT(t, s.Addr)
	must := func(args ...string) {
		t.Helper()
		if r, err := c.Do(args...); err != nil || r.IsError() {
			t.Fatalf("%v: %v %v", args, r.String(), err)
		}
	}
	all, users := startTail(t, s, "--json"), startTail(t, s, "--prefix", "user:", "--prefix", "u2:")
	n := 0
	wait.For(t, "both follow", func() bool {
		n++
		must("SET", fmt.Sprintf("user:%d", n), "probe")
		return strings.Contains(all.out.String(), "probe") && strings.Contains(users.out.String(), "probe")
	})
	must("SET", "other", "x")
	must("SET", "u2:a", "two words\xff")
	must("MSET", "user:a", "1", "user:b", "2", "c", "3", "d", "4")
	must("SET", "user:end", "1")
	wait.For(t, "all changes", func() bool { // changes of different shards arrive in any order
		return strings.Count(all.out.String(), "\n") == n+7 && strings.Count(users.out.String(), "\n") == n+4
	})
	if strings.Contains(users.out.String(), `"other"`) {
		t.Error("a change of another prefix was printed")
	}
	if !strings.Contains(users.out.String(), ` SET "u2:a" "two words\xff"`) {
		t.Errorf("text lines: %q", users.lines())
	}
	for _, line := range all.lines() {
		var ch change
		if err := json.Unmarshal([]byte(line), &ch); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if ch.Generation == 0 || ch.Time == 0 || ch.Cause != "client" || len(ch.Group) != 2 || len(ch.Argv) < 2 {
			t.Errorf("line %q", line)
		}
		if ch.Argv[1] == "u2:a" && string(ch.Raw[2]) != "two words\xff" {
			t.Errorf("bytes that are not UTF-8: %q", line)
		}
	}
	all.stop()
	if code := <-all.code; code != exitOK {
		t.Errorf("exit code %d after a signal", code)
	}
}

// TestFeedTailReconnects stops, kills and flushes the server, and kevy feed tail misses nothing.
// After a restore it reports missing changes. Then it ends, or continues with --continue. It does
// the same with FEED.FOLLOW and, for --from, with FEED.READ.
func TestFeedTailReconnects(t *testing.T) {
	dir := t.TempDir()
	s := proc.StartIn(t, dir, "--shards", "1")
	defer func() { _ = s.Kill() }()
	cursor, err := wire.DialT(t, s.Addr).Must("FEED.TAIL", "0")
	if err != nil {
		t.Fatal(err)
	}
	from := cursor.Elems[0].Text() + ":0"
	ends := []*tail{startTail(t, s, "--json"), startTail(t, s, "--json", "--from", from)}
	continues := []*tail{startTail(t, s, "--json", "--continue"), startTail(t, s, "--json", "--continue", "--from", from)}
	write := func(tails []*tail, args ...string) {
		t.Helper()
		if _, err := wire.DialT(t, s.Addr).Must(args...); err != nil {
			t.Fatal(err)
		}
		argv, _ := json.Marshal(args)
		for _, f := range tails {
			f.await(t, `"argv":`+string(argv))
		}
	}

	all := slices.Concat(ends, continues)
	write(all, "SET", "first", "1")
	write(all, "FUNCTION", "LOAD", "REPLACE", "#!lua name=lib\nredis.register_function('f', function() end)")
	for i, end := range []func(*proc.Server) error{(*proc.Server).Stop, (*proc.Server).Kill} {
		if err := end(s); err != nil {
			t.Fatal(err)
		}
		s = restart(t, s, dir)
		write(all, "SET", "after", strconv.Itoa(i))
	}
	write(all, "FLUSHALL")
	write(all, "SET", "last", "1")

	restored := filepath.Join(t.TempDir(), "restored")
	if code, _, errs := kevy("restore", "--from", dir, "--to", restored); code != exitOK || s.Stop() != nil {
		t.Fatal(errs)
	}
	s = restart(t, s, restored)
	for _, f := range ends {
		code, errs := <-f.code, f.err.String()
		for _, want := range []string{"trying again", "connected to", "FEEDRESYNC", "continue with --shard 0 --from "} {
			if code != exitResync || !strings.Contains(errs, want) {
				t.Errorf("exit code %d; want %q in: %s", code, want, errs)
			}
		}
	}
	for _, f := range continues {
		f.await(t, `"resync":{"from":"`)
	}
	write(continues, "SET", "restored", "1")
}

// TestFeedTailBeforeTheServer starts the program before its server. It must wait without a word,
// and then print every change once.
func TestFeedTailBeforeTheServer(t *testing.T) {
	binary, err := proc.Kevy()
	port, err2 := proc.FreePort()
	if err = errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	var out, errs proc.Output
	began := time.Now()
	cmd := exec.Command(binary, "feed", "tail", "--continue", "--addr", "127.0.0.1:"+strconv.Itoa(port))
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	s, err := proc.StartKevyOn(proc.Loopback, port, t.TempDir(), "--shards", "3")
	if err != nil {
		t.Fatal(err)
	}
	defer s.KillAndCheck(t)

	var commands [][][]byte
	for i := range 2000 {
		if i == 1000 {
			commands = append(commands, wire.Bytes("FLUSHALL"))
		}
		commands = append(commands, wire.Bytes("SET", "key"+strconv.Itoa(i), "v"))
	}
	if _, err := wire.DialT(t, s.Addr).Pipeline(commands); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "2,001 lines", func() bool { return strings.Count(out.String(), "\n") >= 2001 })
	before, after, _ := strings.Cut(out.String(), " FLUSHALL\n")
	if strings.Count(before, " SET ") != 1000 || strings.Count(after, " SET ") != 1000 {
		t.Errorf("want 1,000 changes before the FLUSHALL and 1,000 after it:\n%.500s", out.String())
	}
	if errs.String() != "" && time.Since(began) < quietStart {
		t.Errorf("standard error: %s", errs.String())
	}
}

// TestFeedTailWithoutFollow follows servers that do not offer FEED.FOLLOW to the user.
func TestFeedTailWithoutFollow(t *testing.T) {
	s := proc.StartIn(t, t.TempDir(), "--shards", "2")
	wire.Text(t, wire.DialT(t, s.Addr), "ACL", "SETUSER", "old", "on", ">x", "~*", "+feed.shards", "+feed.tail",
		"+feed.read",
		"-feed.follow")
	checkTailByShard(t, s, "--user", "old", "--password", "x")
}

func TestFeedTailOfReleases(t *testing.T) {
	for _, release := range proc.Releases {
		if release.Groups { // it has FEED.FOLLOW, so its shards are not read one by one
			continue
		}
		s, err := proc.StartBinary(release.Build(t), t.TempDir(), "--shards", "2")
		if err != nil {
			t.Fatal(err)
		}
		checkTailByShard(t, s)
		s.KillAndCheck(t)
	}
}

// checkTailByShard checks kevy feed tail on a server with two shards, which it reads one by one.
func checkTailByShard(t *testing.T, s *proc.Server, flags ...string) {
	t.Helper()
	c := wire.DialT(t, s.Addr)
	wire.Text(t, c, "SET", "earlier", "1")
	written := time.Now().UnixMilli()
	wait.For(t, "the clock moves", func() bool { return time.Now().UnixMilli() > written+1000 })

	f := startTail(t, s, flags...)
	wire.Text(t, c, "SET", "first", "1")
	f.await(t, `SET "first" "1"`)
	wait.For(t, "both shards are read", func() bool {
		return strings.Count(wire.Text(t, c, "CLIENT", "LIST"), "cmd=feed.read") == 2
	})
	wire.Text(t, c, "FLUSHALL")
	wire.Text(t, c, "SET", "second", "2")
	wait.For(t, "the other changes", func() bool { return len(f.lines()) == 4 })
	if text := f.out.String(); strings.Count(text, "FLUSHALL") != 2 || strings.Contains(text, "earlier") {
		t.Errorf("it has printed:\n%s%s", text, f.err.String())
	}
	f.stop()
}

// restart starts the server again on the same port.
func restart(t *testing.T, s *proc.Server, dir string) *proc.Server {
	t.Helper()
	next, err := proc.LaunchKevy(dir, "--port", strconv.Itoa(s.Port))
	if err != nil {
		t.Fatal(err)
	}
	next.Addr, next.Port = s.Addr, s.Port
	wait.For(t, "the server is back", func() bool {
		c, err := wire.Dial(next.Addr)
		if err != nil {
			return false
		}
		defer c.Close()
		r, err := c.Do("PING")
		return err == nil && r.Text() == "PONG"
	})
	return next
}
