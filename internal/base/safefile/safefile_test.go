package safefile

import (
	"os"
	"path/filepath"
	"testing"
)

func TestReplace(t *testing.T) {
	dir := t.TempDir()
	for name, mode := range map[string]os.FileMode{"secret": 0o600, "group": 0o640, "public": 0o644, "new": 0} {
		path, want := filepath.Join(dir, name), mode
		if mode == 0 {
			want = newMode
		} else if err := os.WriteFile(path, []byte("old"), mode); err != nil {
			t.Fatal(err)
		} else if err := os.Chmod(path, mode); err != nil { // whatever the umask is
			t.Fatal(err)
		}
		link := path + ".link"
		if err := os.Symlink(path, link); err != nil {
			t.Fatal(err)
		}
		via := link
		if mode == 0 {
			via = path
		}
		if err := Replace(via, []byte("new")); err != nil {
			t.Fatal(err)
		}
		fi, err := os.Lstat(path)
		if err != nil || fi.Mode() != want {
			t.Errorf("%s: mode %v, want %v (%v)", name, fi.Mode(), want, err)
		}
		if data, err := os.ReadFile(link); err != nil || string(data) != "new" {
			t.Errorf("%s: %q, %v", name, data, err)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "*.tmp-*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	if err := Replace(filepath.Join(dir, "none", "file"), nil); err == nil {
		t.Error("no error for a directory that does not exist")
	}
}
