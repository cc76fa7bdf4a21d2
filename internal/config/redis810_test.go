package config

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func loadRedisConf(t *testing.T, text string, environ ...string) (*Config, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "redis.conf")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load([]string{file}, environ, io.Discard)
}

func TestParametersOfRedis810(t *testing.T) {
	c, err := loadRedisConf(t, "backupdirname \"backupdir\"\nbackup-sealed-ttl 0\npreload-file \"\"\n"+
		"hash-min-template-entries 0\nhash-rdb-load-template-disassembly-threshold 0\nrepl-compression 0\n")
	if err != nil || len(c.Ignored) > 0 {
		t.Fatalf("the defaults of Redis are not taken silently: %v", err)
	}
	if _, err := loadRedisConf(t, "preload-file rdb:/backup.rdb\n"); !strings.Contains(fmt.Sprint(err), "kevy import") {
		t.Errorf("preload-file gives %v", err)
	}
}

// A new line for the image's default dir would change what the relative path means.
func TestRewriteWithRelativeLogfile(t *testing.T) {
	const text = "logfile redis.log\n"
	c, err := loadRedisConf(t, text, "KEVY_DEFAULT_DIR=.")
	if err != nil {
		t.Fatal(err)
	}
	err = c.Rewrite()
	if got, _ := os.ReadFile(c.File); err != nil || string(got) != text {
		t.Errorf("the file has %q, %v", got, err)
	}
}
