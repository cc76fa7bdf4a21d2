package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestStartThatCannotFit has 96 MB of keys, half in a snapshot and half in the log. It follows the
// advice of the refusal.
func TestStartThatCannotFit(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t, "the race detector takes memory of its own")
	dir := filepath.Join(t.TempDir(), "d")
	s := proc.StartIn(t, dir)
	c := wire.DialT(t, s.Addr).For(t)
	for i := range 3000 {
		c.Do("SET", strconv.Itoa(i), strings.Repeat("v", 32<<10))
		if i == 1500 {
			c.Save()
		}
	}
	want := c.Line("FEED.TAIL 0") + c.Line("PREFIX.DIGEST 1")
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}

	start := func(file string, mb int) error {
		s, err := startWithin(t, file, mb, dir)
		if err != nil {
			return err
		}
		c := wire.DialT(t, s.Addr).For(t)
		if got := c.Line("FEED.TAIL 0") + c.Line("PREFIX.DIGEST 1"); got != want {
			t.Errorf("with a %s of %d MB: %s, want %s", file, mb, got, want)
		}
		return s.Stop()
	}

	need := advisedMB(t, start("memory.max", 80))
	if err := errors.Join(start("memory.max", need), start("memory.high", 80)); err != nil || need > 300 {
		t.Errorf("the advice is %d MB: %v", need, err)
	}
}

// TestImportThatCannotFit has a small append-only file whose keys take over 150 MB. It follows the
// advice of the refusal.
func TestImportThatCannotFit(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t, "the race detector takes memory of its own")
	const keys = 100_000
	var aof []byte
	for i := range keys {
		aof = wire.AppendCommand(aof, wire.Bytes("SETRANGE", strconv.Itoa(i), "1500", "v"))
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "appendonly.aof"), aof, 0o600); err != nil {
		t.Fatal(err)
	}
	start := func(mb int) (*proc.Server, error) {
		return startWithin(t, "memory.max", mb, dir, "--import-on-start", "yes", "--appendonly", "yes")
	}

	_, err := start(80)
	s, err := start(advisedMB(t, err))
	if err != nil {
		t.Fatal(err)
	}
	defer s.KillAndCheck(t)
	if got := wire.DialT(t, s.Addr).For(t).Do("DBSIZE").Text(); got != strconv.Itoa(keys) {
		t.Errorf("%s keys", got)
	}
}

// startWithin starts a server in a container that has a limit in a file, and no swap.
func startWithin(t *testing.T, file string, mb int, dir string, flags ...string) (*proc.Server, error) {
	port, err := proc.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	s, err := proc.StartKevyOn(container{file: strconv.Itoa(mb << 20), "memory.swap.max": "0"}, port, dir, flags...)
	if errors.Is(err, errNoContainer) {
		t.Skip(err)
	}
	return s, err
}

// advisedMB returns the limit that the refusal of a start in 80 MB names.
func advisedMB(t *testing.T, refusal error) int {
	pattern := regexp.MustCompile(`limit of 80 MB.*raise the limit to at least (\d+) MB`)
	advice := pattern.FindStringSubmatch(fmt.Sprint(refusal))
	if advice == nil {
		t.Fatal("the start has ended with ", refusal)
	}
	t.Log(refusal)
	mb, _ := strconv.Atoi(advice[1])
	return mb
}

func TestWarningOfTmpfs(t *testing.T) {
	if !isTmpfs("/dev/shm") {
		t.Skip("/dev/shm is no tmpfs")
	}
	for _, c := range []struct {
		dir             string
		diskless, warns bool
	}{{"/dev/shm/not/made/yet", false, true}, {"/dev/shm", true, false}, {"/proc", false, false}} {
		var said bytes.Buffer
		warnOfMemory(slog.New(slog.NewTextHandler(&said, nil)), &config.Config{Dir: c.dir, Diskless: c.diskless})
		if strings.Contains(said.String(), "tmpfs") != c.warns {
			t.Errorf("%+v: %s", c, &said)
		}
	}
}
