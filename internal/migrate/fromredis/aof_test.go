package fromredis_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/migrate/fromredis"
)

// TestIsAOF checks that a file is recognized by its content, and that one of several files is not
// accepted as the whole log.
func TestIsAOF(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string { return write(t, filepath.Join(dir, name), text) }
	for path, want := range map[string]bool{
		file("commands", aof("SET a 1")):            true,
		file("stamped", "#TS:1\r\n"+aof("SET a 1")): true,
		file("appendonly.aof", "REDIS0010\xff"):     true, // commands may follow
		file("dump.rdb", "REDIS0010\xff"):           false,
		file("empty", ""):                           false,
		filepath.Join(dir, "none"):                  false,
		t.TempDir():                                 true,
	} {
		if got, err := fromredis.IsAOF(path); got != want || err != nil {
			t.Errorf("%s: %v %v", path, got, err)
		}
	}
	file("b.aof.1.base.rdb", "REDIS0010\xff")
	incr := file("b.aof.1.incr.aof", aof("SET a 1"))
	manifest := file("b.aof.manifest", "file b.aof.1.base.rdb seq 1 type b\nfile b.aof.1.incr.aof seq 1 type i\n")
	if _, err := fromredis.IsAOF(incr); err == nil || !strings.Contains(err.Error(), manifest) {
		t.Errorf("an increment alone: %v", err)
	}
}
