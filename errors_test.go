package kevy_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/state"
)

func TestErrorClasses(t *testing.T) {
	s := open(t, kevy.DefaultConfig())
	if err := s.Set("k", b("x")); err != nil {
		t.Fatal(err)
	}
	_, err := s.LPush("k", nil)
	reply, ok := errors.AsType[kevy.Error](err)
	if !ok || reply.Code() != "WRONGTYPE" || !errors.Is(err, kevy.ErrWrongType) {
		t.Errorf("wrong type: %v", err)
	}
	_, err = s.XReadGroup("k2", "g", "c", 1)
	if !errors.Is(err, kevy.Error("NOGROUP")) || errors.Is(err, kevy.Error("NO")) {
		t.Errorf("by code: %v", err)
	}
	if _, err := s.Incr("k", 1); errors.Is(err, kevy.ErrWrongType) || errors.Is(err, kevy.Error("")) {
		t.Errorf("other errors: %v", err)
	}
	if err := kevy.Error(engine.Misconf(state.ErrNoMemory)); !errors.Is(err, kevy.ErrOutOfMemory) {
		t.Errorf("out of memory: %v", err)
	}
}

func TestOpenErrors(t *testing.T) {
	dir := t.TempDir()
	s, err := kevy.Open(kevy.DefaultConfig().WithDir(dir))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := kevy.Open(kevy.DefaultConfig().WithDir(dir)); !errors.Is(err, kevy.ErrInUse) {
		t.Errorf("in use: %v", err)
	}
	if err := errors.Join(s.Set("k", make([]byte, 100)), s.Snapshot(), s.Close()); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(dir, "snapshots", "*", "*"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no snapshot in %s: %v", dir, err)
	}
	for _, name := range files {
		if err := os.WriteFile(name, []byte("nothing of value"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, err = kevy.Open(kevy.DefaultConfig().WithDir(dir))
	if !errors.Is(err, kevy.ErrDamaged) || errors.Is(err, kevy.ErrInUse) {
		t.Errorf("damaged: %v", err)
	}
}

// TestDiskFull fills the disk below a store and makes space again.
func TestDiskFull(t *testing.T) {
	fs := faultfs.New(vfs.NewMem())
	s := open(t, kevy.DefaultConfig().WithDir("data").OnFSForTesting(fs))
	fs.SetFull(true)
	var err error
	for i := 0; err == nil && i < 1000; i++ { // the log's file still has some room
		err = s.Set("k", make([]byte, 1<<20))
	}
	if !errors.Is(err, kevy.ErrDiskFull) {
		t.Errorf("a write: %v", err)
	}
	err = s.Update(func(tx *kevy.Tx) error { return tx.Set("k", make([]byte, 1<<20)) })
	if !errors.Is(err, kevy.ErrDiskFull) {
		t.Errorf("a transaction: %v", err)
	}
	if err := s.Snapshot(); !errors.Is(err, kevy.ErrDiskFull) {
		t.Errorf("Snapshot: %v", err)
	}
	if _, err := kevy.Open(kevy.DefaultConfig().WithDir("other").OnFSForTesting(fs)); !errors.Is(err, kevy.ErrDiskFull) {
		t.Errorf("Open: %v", err)
	}
	fs.SetFull(false)
	wait.For(t, "space", func() bool {
		err = s.Set("k", nil)
		return !errors.Is(err, kevy.ErrDiskFull)
	})
	if err != nil {
		t.Errorf("with space again: %v", err)
	}
}
