package identity

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

var (
	end  = log.Cursor{Generation: 7, Offset: 100}
	term = replgroup.Term{Group: "g", Epoch: 3}
)

func options(dir string) Options {
	return Options{
		Dir: dir, Addr: "a:1", BootID: "boot", Logger: slog.New(slog.DiscardHandler),
		Recovery: &log.Recovery{Shards: []log.ShardRecovery{{Found: end}}},
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, o Options) *File {
	t.Helper()
	f, err := Open(o)
	must(t, err)
	return f
}

// A step happens between two starts. It may change the options of the second one.
type step func(t *testing.T, f *File, next *Options)

var steps = map[string]step{
	"stop": func(t *testing.T, f *File, next *Options) {
		must(t, f.Close([]log.Cursor{end}))
		next.Recovery.Clean = true
	},
	"reboot":  func(_ *testing.T, _ *File, next *Options) { next.BootID = "another" },
	"relax":   func(t *testing.T, f *File, _ *Options) { must(t, f.Relax()) },
	"fail":    func(t *testing.T, f *File, _ *Options) { must(t, f.LogFailed()) },
	"nolog":   func(_ *testing.T, _ *File, next *Options) { next.Recovery.Created = true },
	"shorter": func(_ *testing.T, _ *File, next *Options) { next.Recovery.Shards[0].Found.Offset-- },
	"damage":  func(_ *testing.T, _ *File, next *Options) { next.Recovery.Shards[0].CutDamage = true },
	"tool":    func(_ *testing.T, _ *File, next *Options) { next.Recovery.Clean = true },
	"move":    func(_ *testing.T, _ *File, next *Options) { next.Addr = "b:1" },
	"twin": func(_ *testing.T, f *File, next *Options) {
		next.Runs = func(id, addr string) bool { return id == f.Member().ID && addr == "a:1" }
	},
	"chmod": func(t *testing.T, _ *File, next *Options) {
		must(t, os.Chmod(filepath.Join(next.Dir, FileName), 0o660))
	},
	"alone": func(t *testing.T, _ *File, next *Options) {
		c, err := read(next.Dir)
		must(t, err)
		c.Alone = true
		must(t, write(next.Dir, *c, (*os.File).Sync))
	},
	"copy": func(t *testing.T, _ *File, next *Options) {
		to := t.TempDir()
		must(t, os.CopyFS(to, os.DirFS(next.Dir)))
		next.Dir = to
	},
}

func TestIncarnations(t *testing.T) {
	const same, renewed, newNode = "the same member", "a new incarnation", "a new node"
	// Without "stop" the node is killed. "always" and "nobootid" apply to the first start too.
	for story, want := range map[string]string{
		"": same, "stop": same, "stop reboot": same, "always reboot": same, "nobootid stop": same,
		"nobootid always": same, "stop chmod": same, "stop move": same, "relax": same,

		"reboot": renewed, "always relax reboot": renewed, "nobootid": renewed, "fail": renewed,
		"always fail": renewed, "nolog": renewed, "stop nolog": renewed, "stop shorter": renewed, "damage": renewed,
		"tool": renewed, "stop alone": renewed, "alone": renewed, "stop copy": renewed, "always copy": renewed,

		"stop copy move": newNode, "stop move twin": newNode,
	} {
		first := options(t.TempDir())
		first.Always = strings.Contains(story, "always")
		if strings.Contains(story, "nobootid") {
			first.BootID = ""
		}
		f := open(t, first)
		must(t, f.Remember(term))
		was, next := f.Member(), first
		for name := range strings.FieldsSeq(story) {
			if do := steps[name]; do != nil {
				do(t, f, &next)
			}
		}

		f = open(t, next)
		got := same
		if now := f.Member(); now.ID != was.ID {
			got = newNode
		} else if now != was {
			got = renewed
		}
		if got != want || f.Term() != term {
			t.Errorf("%q: %s with term %v, want %s", story, got, f.Term(), want)
		}
		replaced := want == renewed && regexp.MustCompile("nolog|shorter|alone|copy").MatchString(story)
		if now := open(t, next); (now.Replaced() >= f.Member().Incarnation) != replaced {
			t.Errorf("%q: the log counts as replaced in incarnation %d", story, now.Replaced())
		}
	}
}

// The file gets its new version only with the new field, and only beside a log of the new format.
func TestVersionOfTheFile(t *testing.T) {
	for oldFormat, want := range map[bool]int{true: firstVersion, false: fileVersion} {
		o := options(t.TempDir())
		o.OldFormat = oldFormat
		open(t, o)
		c, err := read(o.Dir)
		must(t, err)
		if c.Version != firstVersion {
			t.Errorf("a new node writes version %d", c.Version)
		}

		c.Stamp.Inode++ // as in a copy
		doc, err := json.Marshal(c)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(o.Dir, FileName), vfs.AddChecksum(append(doc, '\n')), 0o600))
		f := open(t, o)
		if c, err = read(o.Dir); err != nil || c.Version != want || f.Replaced() == 0 {
			t.Errorf("old format %v: %+v, %v; want version %d", oldFormat, c, err, want)
		}
	}
}

// An older copy must not arrive at an incarnation that the original has had.
func TestOlderCopyRepeatsNoIncarnation(t *testing.T) {
	dir, backup := t.TempDir(), t.TempDir()
	f := open(t, options(dir))
	must(t, os.CopyFS(backup, os.DirFS(dir)))
	must(t, f.Renew())
	if copied := open(t, options(backup)).Member(); copied == f.Member() {
		t.Errorf("both are %v", copied)
	}
}

func TestFailedChangeStaysInvisible(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	must(t, os.Mkdir(dir, 0o700))
	f := open(t, options(dir))
	was := f.Member()
	must(t, os.RemoveAll(dir))
	if f.Renew() == nil || f.Remember(term) == nil || f.Member() != was || f.Term() == term {
		t.Errorf("member %v, term %v", f.Member(), f.Term())
	}
}

func TestNewerFileIsRefused(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, FileName), vfs.AddChecksum([]byte(`{"version":99,"member":7}`+"\n")), 0o600))
	if _, err := Open(options(dir)); err == nil || !strings.Contains(err.Error(), "format version 99") {
		t.Error(err)
	}
}

func TestDamagedFileMakesANewNode(t *testing.T) {
	dir := t.TempDir()
	was := open(t, options(dir)).Member()
	must(t, os.Truncate(filepath.Join(dir, FileName), 40))
	if now := open(t, options(dir)).Member(); now.ID == was.ID {
		t.Errorf("was %v, is %v", was, now)
	}
}

func TestFullDisk(t *testing.T) {
	o, full := options(t.TempDir()), error(syscall.ENOSPC)
	o.MakeRoom = func() { full = nil }
	f := open(t, o)
	next := *f.now.Load()
	next.Term = term
	must(t, f.store(next, func(*os.File) error { return full }))
	if stored, err := Peek(o.Dir); err != nil || stored.Term != term {
		t.Errorf("the file has %+v, %v", stored, err)
	}
}
