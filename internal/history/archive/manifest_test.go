package archive

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

func sample() *manifest {
	return &manifest{Current: 3, Histories: []history{{
		ID: 3, HashSeed: 7, CutMS: 5,
		Shards: []shardPart{{
			End: log.Cursor{Generation: 9, Offset: 4}, Lineage: []log.Lineage{{Generation: 9, TimeMS: 1}},
			Segments: []segment{
				{
					Number: 1, Start: log.Cursor{Generation: 9}, Whole: true,
					Sealed: &object{"shard-00/00000000000000000001.sealed", 10, 1},
				},
				{Number: 2, Start: log.Cursor{Generation: 9, Offset: 2}, Parts: []part{
					{object{"shard-00/00000000000000000002.seg.0-150", 150, 1}, 0, 3, 0},
					{object{"shard-00/00000000000000000002.seg.150-170.3-1a3185c5000-0123abcd", 20, 1}, 150, 4, 5},
				}},
			},
		}},
	}}}
}

func TestManifestRules(t *testing.T) {
	if b, err := sample().encode(); err != nil {
		t.Fatal(err)
	} else if _, err := decodeManifest(b); err != nil {
		t.Fatal(err)
	}
	for what, spoil := range map[string]func(*manifest, *history){
		"a name outside":      func(_ *manifest, h *history) { h.Shards[0].Segments[0].Sealed.Name = "../../etc/passwd" },
		"a retired stranger":  func(m *manifest, _ *history) { m.Retired = []retired{{Name: "/etc/passwd"}} },
		"a hole":              func(_ *manifest, h *history) { h.Shards[0].Segments[1].Number = 3 },
		"a hole in the parts": func(_ *manifest, h *history) { h.Shards[0].Segments[1].Parts[1].From = 151 },
		"another end":         func(_ *manifest, h *history) { h.Shards[0].End.Offset = 5 },
		"no lineage":          func(_ *manifest, h *history) { h.Shards[0].Lineage = nil },
		"half a segment":      func(_ *manifest, h *history) { h.Shards[0].Segments[0].Whole = false },
		"a set of no shards":  func(_ *manifest, h *history) { h.Sets = []setPart{{ID: "1"}} },
		"too many shards":     func(_ *manifest, h *history) { h.Shards = make([]shardPart, 65) },
		"a history twice":     func(m *manifest, h *history) { m.Histories = append(m.Histories, *h) },
		"no current history":  func(m *manifest, _ *history) { m.Current = 2 },
	} {
		m := sample()
		spoil(m, &m.Histories[0])
		if _, err := m.encode(); err == nil {
			t.Errorf("%s: accepted", what)
		}
	}
}

// TestManifestBeyondLimit: a manifest that no reader would accept does not replace the stored one.
func TestManifestBeyondLimit(t *testing.T) {
	tier.Full(t)
	m := sample()
	retiree := retired{Name: m.Histories[0].Shards[0].Segments[1].Parts[1].Name}
	m.Retired = slices.Repeat([]retired{retiree}, maxManifest/len(retiree.Name))
	if _, err := m.encode(); err == nil || !strings.Contains(err.Error(), "archive-url") {
		t.Errorf("got %v, want an error that names the remedy", err)
	}
}

// FuzzManifest reads arbitrary bytes. What it accepts as a manifest is shown as a directory.
func FuzzManifest(f *testing.F) {
	b, err := sample().encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b[:len(b)-len("crc32c 01234567\n")])
	f.Add([]byte(`{"version":1,"hash_seed":1,"shards":[],"snapshots":null}`))
	f.Add([]byte(`{"version":3}`))
	f.Fuzz(func(t *testing.T, doc []byte) {
		m, err := decodeManifest(vfs.AddChecksum(doc))
		if err != nil || len(m.Histories) == 0 {
			return
		}
		if _, err := m.encode(); err != nil {
			t.Fatalf("read, and not written: %v", err)
		}
		_, _ = m.current().outline() // returns an error for values that the log's manifest cannot have
	})
}

// TestSameGenerationByChance: two directories that have drawn the same generation are strangers.
func TestSameGenerationByChance(t *testing.T) {
	shards := []shardPart{{Lineage: []log.Lineage{{Generation: 7}}}}
	h := &history{HashSeed: 1, Shards: shards}
	if h.to(h.clone()) != same {
		t.Error("a history is not related to its copy")
	}
	if h.to(&history{HashSeed: 2, Shards: shards}) != stranger {
		t.Error("histories with different hash seeds are related")
	}
	lineage := []log.Lineage{{Generation: 9, Parent: 7, Cause: log.CauseRestore}}
	if h.to(&history{HashSeed: 2, Shards: []shardPart{{Lineage: lineage}}}) != fork {
		t.Error("a restored directory with a seed of its own is not related to its source")
	}
}

// TestReplacedHistoriesOfAnOlderKevy: an older kevy marks no history as succeeded, and drops such
// marks. A later choice must not dismiss those histories, because a restore of a cluster to their
// times needs them.
func TestReplacedHistoriesOfAnOlderKevy(t *testing.T) {
	m := &manifest{Current: 4}
	for i, cutMS := range []int64{150, 250, 450, 460, 550} { // the third has run on beside the fourth
		shard := shardPart{End: log.Cursor{Offset: 1}, Lineage: []log.Lineage{{}}, Segments: []segment{{}}}
		h := history{ID: i + 1, BeganMS: int64(100 * (i + 1)), CutMS: cutMS, Shards: []shardPart{shard}}
		m.Histories = append(m.Histories, h)
	}
	m.dismissOthers(m.at(5), 600)
	m.Current = 5

	var got []string
	for i := range m.Histories {
		s := m.summary(nil, &m.Histories[i], new(completeRecord))
		got = append(got, fmt.Sprint(s.Role, " ", s.ReplacedMS))
	}
	if want := "former 200, former 300, dismissed 0, dismissed 0, current 0"; strings.Join(got, ", ") != want {
		t.Errorf("the histories are %q, want %s", got, want)
	}
}
