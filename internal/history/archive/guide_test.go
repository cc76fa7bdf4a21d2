package archive_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// own opens the archive as the store itself does.
func (l *life) own(store archive.Store) *history.History {
	l.t.Helper()
	owner := archive.Owner{Seed: l.s.E.Seed(), Lineage: l.s.E.Dir().Lineage(0)}
	fsys, dir, err := archive.OpenOwn(l.t.Context(), store, owner)
	must(l.t, err)
	l.t.Cleanup(fsys.Close)
	all, _, err := fsys.Excerpt(archive.Need{})
	must(l.t, err)
	h, err := history.Open(history.Source{FS: all, Dir: dir})
	must(l.t, err)
	l.t.Cleanup(h.Close)
	return h
}

func namesWith(t *testing.T, s archive.Store, part string) []string {
	return slices.DeleteFunc(names(t, s), func(name string) bool { return !strings.Contains(name, part) })
}

// TestGuides asks for a rare command and for a quiet key, with sound guides and with damaged ones.
func TestGuides(t *testing.T) {
	tier.Long(t)
	l := newLife(t, 700, archive.NewFileStore(vfs.NewMem(), place))
	l.segmentBytes = 8 << 20
	l.restart()
	first := l.s.Cursors()
	for n := range 3000 {
		l.s.Do(fmt.Sprintf("SET session:%d %s", n%500, noise(l, 3000)))
		if n%1000 == 500 {
			l.s.Do("INCR account:7")
		}
	}
	must(t, l.s.E.Dir().EndSegments())
	l.s.Do("MSET" + onAllShards(1))
	l.pass()

	// ask returns the share of the archive that both questions have downloaded.
	ask := func() float64 {
		meter := &meterStore{Store: l.store}
		h, found := l.own(meter), 0
		q := &history.Query{Wants: func(_ *summary.Slice, r *summary.Row) bool { return r.Command.String() == "INCR" }}
		for shard := range shards {
			_, err := h.Scan(shard, first[shard], h.Tail(shard), q, func(f *log.Frame, _ uint64) error {
				if string(f.Key) == "account:7" {
					found++
				}
				return nil
			})
			must(t, err)
		}
		versions, err := h.Versions(0, []byte("account:7"), log.Cursor{}, 10)
		if found != 3 || len(versions) != 3 {
			t.Fatalf("%d frames and %d versions, want 3: %v", found, len(versions), err)
		}
		return float64(meter.bytes.Load()) / float64(l.a.Status().Bytes)
	}
	if share := ask(); share > 0.05 {
		t.Errorf("the questions download %.0f%% of the archive", 100*share)
	}

	guides := namesWith(t, l.store, ".guide.")
	spoil(t, l.store, guides[0], "missing")
	spoil(t, l.store, guides[1], "cut")
	if share := ask(); share < 0.9 {
		t.Errorf("without guides the questions download only %.0f%%", 100*share)
	}
	l.restart()
	l.pass()
	l.restoresNewest()

	l.forget()
	l.pass()
	if left := namesWith(t, l.store, ".guide."); len(left) > 0 {
		t.Errorf("PAST.FORGET leaves %q", left)
	}
}
