package config

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestImageDefaults(t *testing.T) {
	image := []string{"KEVY_DEFAULT_BIND=* -::*", "KEVY_DEFAULT_DIR=.", "KEVY_DEFAULT_PROTECTED_MODE=no"}
	if c := load(t, nil, image); !c.unprotected() || !filepath.IsAbs(c.Dir) {
		t.Errorf("without a file: bind %q, dir %s", c.Bind, c.Dir)
	}
	file := conf(t, "bind 127.0.0.1 -::1\ndir /srv\nport 7000\n")
	if c := load(t, []string{file}, image); c.unprotected() || c.Dir != "/srv" || len(c.Warnings) > 0 {
		t.Errorf("with a file: bind %q, dir %s, warnings %q", c.Bind, c.Dir, c.Warnings)
	}
	if _, err := Load(nil, []string{"KEVY_DEFAULT_BNID=*"}, io.Discard); err == nil {
		t.Error("an unknown setting is accepted")
	}

	// Ordinary variables still win. The port is the same in both places.
	c := load(t, []string{file}, []string{"KEVY_BIND=*", "KEVY_DIR=/data", "KEVY_PORT=7000"})
	if c.Dir != "/data" || len(c.Warnings) != 2 || !strings.Contains(c.Warnings[1], ":2: dir has no effect") {
		t.Errorf("dir %s, warnings %q", c.Dir, c.Warnings)
	}
}

func TestEmptyFilesGetWarnings(t *testing.T) {
	empty := conf(t, "\r\n")
	for _, args := range [][]string{{empty}, {"--config", empty}, {"--aclfile", empty}} {
		if c := load(t, args, nil); len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], empty+" is empty") {
			t.Errorf("%q: %q", args, c.Warnings)
		}
	}
}

func TestCheckMemory(t *testing.T) {
	for maxmemory, mb := range map[string]int64{"100mb": 300, "200mb": 375, "2000mb": 3075} {
		c := load(t, []string{"--maxmemory", maxmemory}, nil)
		advice := fmt.Sprintf("at least %dmb", mb)
		if err := c.CheckMemory((mb - 1) << 20); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("%s: %v", maxmemory, err)
		}
		for _, limit := range []int64{0, mb << 20} {
			if err := c.CheckMemory(limit); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestLimitWithoutMaxMemory(t *testing.T) {
	c := load(t, nil, nil)
	if err := c.CheckMemory(512 << 20); err == nil || !strings.Contains(err.Error(), "512mb: set maxmemory") {
		t.Error(err)
	}
	if err := c.CheckMemory(0); err != nil {
		t.Error(err)
	}
}

func TestPasswordFile(t *testing.T) {
	for _, text := range []string{"a b", "a b\n", "\ufeffa b\r\n"} {
		if c := load(t, []string{"--requirepass-file", conf(t, text)}, nil); c.RequirePass != "a b" {
			t.Errorf("%q gives %q", text, c.RequirePass)
		}
	}
	for want, args := range map[string][]string{
		"is empty": {conf(t, "\n")}, "several lines": {conf(t, "a\nb\n")}, "UTF-16": {conf(t, "\xff\xfea\x00")},
		"no such file": {"none"}, "keep one": {conf(t, "a"), "--requirepass", "b"},
	} {
		_, err := Load(append([]string{"--requirepass-file"}, args...), nil, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}

	// CONFIG REWRITE neither copies the password, nor drops a new one in silence.
	file := conf(t, "requirepass-file "+conf(t, "hunter2"))
	c := load(t, []string{file}, nil)
	if err := c.Rewrite(); err != nil {
		t.Fatal(err)
	}
	if text, _ := os.ReadFile(file); strings.Contains(string(text), "hunter2") {
		t.Errorf("the file has the password: %s", text)
	}
	c.RequirePass = "new"
	if err := c.Rewrite(); err == nil {
		t.Error("a new password counts as stored")
	}
}
