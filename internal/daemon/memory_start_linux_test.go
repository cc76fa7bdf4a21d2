package daemon

import (
	"bytes"
	"errors"
	"log/slog"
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
		limits := container{file: strconv.Itoa(mb << 20), "memory.swap.max": "0"}
		port, err := proc.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		s, err := proc.StartKevyOn(limits, port, dir)
		if errors.Is(err, errNoContainer) {
			t.Skip(err)
		}
		if err != nil {
			return err
		}
		c := wire.DialT(t, s.Addr).For(t)
		if got := c.Line("FEED.TAIL 0") + c.Line("PREFIX.DIGEST 1"); got != want {
			t.Errorf("with a %s of %d MB: %s, want %s", file, mb, got, want)
		}
		return s.Stop()
	}

	err := start("memory.max", 80)
	if err == nil {
		t.Fatal("the server has started")
	}
	advice := regexp.MustCompile(`limit of 80 MB.*raise the limit to at least (\d+) MB`).FindStringSubmatch(err.Error())
	if advice == nil {
		t.Fatal(err)
	}
	need, _ := strconv.Atoi(advice[1])
	if err := errors.Join(start("memory.max", need), start("memory.high", 80)); err != nil || need > 300 {
		t.Errorf("the advice is %d MB: %v", need, err)
	}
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
