package archive_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestMarkerRaisesVersion: a manifest keeps its version until the history has the marker of a
// cluster, and again until its frames name commands. The archive restores the keys each time, from
// the log and from a snapshot set.
func TestMarkerRaisesVersion(t *testing.T) {
	l := newLife(t, 415, archive.NewFileStore(vfs.NewMem(), place))
	passes := func(version string) {
		t.Helper()
		l.fill(0, 5, version)
		l.pass()
		if got := string(content(t, l.store, "ARCHIVE")); !strings.HasPrefix(got, `{"version":`+version+",") {
			t.Errorf("%.20s, want version %s", got, version)
		}
		if got := latestOf(t, l, l.a.Status().History); !strings.Contains(l.s.Digest(), got) {
			t.Errorf("the archive ends with %s, the directory is %s", got, l.s.Digest())
		}
	}
	must(t, l.s.E.SetFormat(dataformat.Oldest))
	passes("2")
	_, err := l.s.E.Mark(func(*slot.Marker, int64) (*slot.Marker, error) {
		return &slot.Marker{Event: slot.Joined, Slots: slot.All(), Owned: slot.All()}, nil
	}, 0)
	must(t, err)
	passes("6")
	l.save()
	passes("6")

	must(t, l.s.E.SetFormat(6))
	passes("8")
	must(t, l.s.E.SetFormat(engine.AutoFormat))
	passes("9")
}

// TestNewFeatureNeedsOneRow: a row of dataformat.Table gives the archive its version.
func TestNewFeatureNeedsOneRow(t *testing.T) {
	table := dataformat.Table
	t.Cleanup(func() { dataformat.Table = table })
	row := dataformat.Row{Feature: 1 << 31, Name: "colours", Format: dataformat.Newest() + 1, Archive: 99}
	dataformat.Table = append(slices.Clone(table), row)

	l := newLife(t, 415, archive.NewFileStore(vfs.NewMem(), place))
	l.fill(0, 5, "v")
	l.pass()
	if got := string(content(t, l.store, "ARCHIVE")); !strings.HasPrefix(got, `{"version":99,`) {
		t.Errorf("%.20s, want version 99", got)
	}
	if got := latestOf(t, l, l.a.Status().History); !strings.Contains(l.s.Digest(), got) {
		t.Errorf("the archive ends with %s, the directory is %s", got, l.s.Digest())
	}
}
