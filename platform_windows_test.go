package kevy_test

import (
	"errors"
	"testing"

	"github.com/kevydb/kevy"
)

func TestNoDirectoryOnWindows(t *testing.T) {
	if _, err := kevy.Open(kevy.DefaultConfig().WithDir(t.TempDir())); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("Open: %v", err)
	}
}
