package takeover

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/vfs"
)

// These files give the key k the name of their kind as its value.
const (
	rdbFile  = "REDIS0004\x00\x01k\x03rdb\xff"
	aofFile  = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$3\r\naof\r\n"
	manifest = "file 1.aof seq 1 type i\n"
)

type files map[string]string

func (f files) write(t *testing.T, d *Directory) {
	t.Helper()
	for name, text := range f {
		err := errors.Join(os.MkdirAll(filepath.Dir(d.at(name)), 0o700), os.WriteFile(d.at(name), []byte(text), 0o600))
		if err != nil {
			t.Fatal(err)
		}
	}
}

func newDirectory(t *testing.T, appendOnly string, f files) *Directory {
	d := &Directory{
		FS: vfs.OS(), Path: t.TempDir(), Shards: 2, Logger: slog.New(slog.DiscardHandler),
		Redis: config.RedisData{RDB: "dump.rdb", AOF: "a.aof", AOFDir: "aof", AppendOnly: appendOnly, LoadTruncated: true},
	}
	f.write(t, d)
	return d
}

// wantStart starts a store in d, and sets k to "kevy". want is "k=" and the value before, or a part
// of the error.
func wantStart(t *testing.T, d *Directory, want string) {
	t.Helper()
	if err := d.Prepare(t.Context()); err != nil {
		if !strings.Contains(err.Error(), want) {
			t.Fatalf("%v; want %s", err, want)
		}
		return
	}
	store, err := kevy.Open(kevy.DefaultConfig().WithDir(d.Path))
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	reply, err := store.Do("GETSET", "k", "kevy")
	if value, _ := reply.(string); err != nil || "k="+value != want {
		t.Fatalf("k=%s, %v; want %s", value, err, want)
	}
}

func TestWhichFileIsImported(t *testing.T) {
	both := files{"dump.rdb": rdbFile, "aof/a.aof.manifest": manifest, "aof/1.aof": aofFile}
	for name, c := range map[string]struct {
		appendOnly string
		files      files
		want       string
	}{
		"RDB":              {"", both, "k=rdb"},
		"AOF":              {"yes", both, "k=aof"},
		"AOF of Redis 6":   {"yes", files{"dump.rdb": rdbFile, "a.aof": aofFile}, "k=aof"},
		"AOF cut short":    {"yes", files{"a.aof": aofFile + "*3\r\n$"}, "k=aof"},
		"no AOF yet":       {"yes", files{"dump.rdb": rdbFile}, "k=rdb"},
		"AOF turned off":   {"no", files{"a.aof": aofFile}, "k="},
		"AOF not named":    {"", files{"a.aof": aofFile}, "appendonly is not set"},
		"AOF's list lost":  {"yes", files{"dump.rdb": rdbFile, "aof/1.aof": aofFile}, "a.aof.manifest"},
		"damaged":          {"", files{"dump.rdb": rdbFile[:14]}, "To start empty, move dump.rdb away"},
		"store is damaged": {"", files{"dump.rdb": rdbFile, "shard-00/x": "x"}, "without its MANIFEST"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDirectory(t, c.appendOnly, c.files)
			wantStart(t, d, c.want)

			// A second start imports nothing, and forgets no refusal.
			if strings.HasPrefix(c.want, "k=") {
				c.want = "k=kevy"
			}
			wantStart(t, d, c.want)
			for name, want := range c.files {
				if got, err := os.ReadFile(d.at(name)); string(got) != want {
					t.Errorf("%s has %q, %v", name, got, err)
				}
			}
		})
	}
}

// TestRedisHasRunAgain follows both ways out of the refusal.
func TestRedisHasRunAgain(t *testing.T) {
	for first, before := range map[string]files{"k=": nil, "k=aof": {"a.aof": aofFile}} {
		for want, keepRedis := range map[string]bool{"k=kevy": false, "k=aof": true} {
			d := newDirectory(t, "yes", before)
			wantStart(t, d, first)
			files{"a.aof": aofFile + aofFile}.write(t, d)
			wantStart(t, d, "To keep kevy's data, move a.aof out")

			names, _ := d.FS.ReadDir(d.Path)
			for _, name := range names {
				if (name == "a.aof") != keepRedis {
					os.RemoveAll(d.at(name))
				}
			}
			wantStart(t, d, want)
		}
	}
}

// dyingFS fails all renames and removals after a number of renames, as if the process was gone.
type dyingFS struct {
	vfs.FS
	renames chan struct{} // has room for those that succeed
}

var errDied = errors.New("died")

func (f dyingFS) Rename(from, to string) error {
	select {
	case f.renames <- struct{}{}:
		return f.FS.Rename(from, to)
	default:
		return errDied
	}
}

func (f dyingFS) RemoveAll(name string) error {
	if len(f.renames) == cap(f.renames) {
		return errDied
	}
	return f.FS.RemoveAll(name)
}

func TestInterruptedImport(t *testing.T) {
	for renames, err := 0, errDied; err != nil; renames++ {
		d := newDirectory(t, "", files{"dump.rdb": rdbFile})
		d.FS = dyingFS{vfs.OS(), make(chan struct{}, renames)}
		err = d.Prepare(t.Context())

		d.FS = vfs.OS()
		wantStart(t, d, "k=rdb")
		if d.has(buildingName) || d.has(builtName) || Imported(d.Path) != "dump.rdb" {
			t.Fatalf("after %d renames, the second import is incomplete", renames)
		}
	}
}

func TestNodeWithLostStoreImportsNothing(t *testing.T) {
	for _, left := range []files{{"dump.rdb": rdbFile}, {"dump.rdb": rdbFile, "shard-00/x": "x"}} {
		d := newDirectory(t, "", left)
		d.WasNode = true
		if err := d.Prepare(t.Context()); err != nil || d.has(manifestName) {
			t.Errorf("%d files: %v, imported: %v", len(left), err, d.has(manifestName))
		}
	}
}
