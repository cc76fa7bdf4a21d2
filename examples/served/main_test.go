package main

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/kevyserve"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestTools undoes a deletion in the running program, while a relay writes the changes to a file.
func TestTools(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	ctx, stop := context.WithCancel(t.Context())
	dir, done := t.TempDir(), make(chan error, 1)
	go func() { done <- run(ctx, filepath.Join(dir, "data"), l, kevyserve.Options{Password: "secret"}) }()
	defer func() { stop(); must(t, <-done) }()

	kevy, err := proc.Kevy()
	must(t, err)
	url, file := "redis://:secret@"+l.Addr().String(), filepath.Join(dir, "changes.jsonl")
	relay := exec.CommandContext(ctx, kevy, "feed", "relay", "--from", url, "--to", "file:"+file)
	relay.Stderr = t.Output()
	must(t, relay.Start())
	defer func() { stop(); _ = relay.Wait() }() // the relay is killed
	relayed := func(text string) {
		t.Helper()
		wait.For(t, "the file has "+text, func() bool {
			lines, _ := os.ReadFile(file)
			return strings.Contains(string(lines), text)
		})
	}
	relayed(`"visits"`)

	c, err := wire.Dial(l.Addr().String())
	must(t, err)
	defer c.Close()
	for _, line := range []string{"AUTH secret", "SET user:1 Ada", "DEL user:1"} {
		_, err := c.Must(strings.Fields(line)...)
		must(t, err)
	}
	if code, out, errs := proc.Run(t, "undo", "--addr", url, "--command", "DEL", "--yes"); code != 0 {
		t.Fatalf("kevy undo: exit code %d\n%s%s", code, out, errs)
	}
	if r, err := c.Must("GET", "user:1"); err != nil || r.Text() != "Ada" {
		t.Errorf("after the undo: %s, %v", &r, err)
	}
	relayed(`["DEL","user:1"]`)
	relayed(`"restore"`)
}
