package archive_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/archive/vault"
)

func newKey(t *testing.T) string {
	text, err := vault.Generate(time.Now())
	must(t, err)
	return text
}

// withKeys returns a context whose key file has some keys.
func withKeys(t *testing.T, keys ...string) context.Context {
	file := filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(file, []byte(strings.Join(keys, "")), 0o600))
	return archive.WithKey(t.Context(), vault.KeyFile(file))
}

func openWith(t *testing.T, url string, keys ...string) archive.Store {
	s, err := archive.Open(withKeys(t, keys...), url)
	must(t, err)
	return s
}

// TestKeyRemovedTooEarly: the manifest opens with the new key, but a restore needs older objects.
// They are neither sent again nor given up.
func TestKeyRemovedTooEarly(t *testing.T) {
	url := "file://" + t.TempDir()
	old, next := newKey(t), newKey(t)
	l := newLife(t, 1, openWith(t, url, old))
	l.fill(0, 10, "old")
	l.save()
	l.pass()
	for _, keys := range [][]string{{old, next}, {next}, {next, old}} {
		l.store = openWith(t, url, keys...)
		l.restart()
		l.s.Clock.Advance(1000)
		l.fill(10, 20, "new")
		_ = l.a.Pass(t.Context()) // the status has its error
		s := l.a.Status()
		if lacks := len(keys) == 1; errors.Is(s.Cause, vault.ErrKey) != lacks || s.Lost > 0 || s.History != 1 {
			t.Fatalf("with %d keys: %+v", len(keys), s)
		}
	}
	l.says(archive.StateOK)
	l.sound()
}

// TestGroupsShareOneKey: a new group does not begin a plain archive beside encrypted ones.
func TestGroupsShareOneKey(t *testing.T) {
	url, key := "file://"+t.TempDir(), newKey(t)
	pass := func(group string, open func(url string) archive.Store) error {
		l := newLife(t, 1, open(url))
		l.o.Folder = open(archive.GroupURL(url, group))
		l.restart()
		return l.a.Pass(t.Context())
	}
	keyed := func(url string) archive.Store { return openWith(t, url, key) }
	must(t, pass("a", keyed))
	if err := pass("b", func(url string) archive.Store { return openStore(t, url) }); !errors.Is(err, vault.ErrKey) {
		t.Errorf("without the key: %v", err)
	}
	must(t, pass("b", keyed))
}
