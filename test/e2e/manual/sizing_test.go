package manual

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// sizingLoad is a row of the tables in docs/guides/operate.md.
type sizingLoad struct {
	name    string
	writes  int // enough to fill a segment
	command func(r *rand.Rand, key string) []string
}

var sizingLoads = []sizingLoad{
	{"`INCR`", 80_000, func(_ *rand.Rand, key string) []string { return []string{"INCR", key} }},
	{"`HSET` of one field with a number", 60_000, func(r *rand.Rand, key string) []string {
		return []string{"HSET", key, "balance", strconv.Itoa(r.IntN(1_000_000))}
	}},
	{"`SET` of 64 random bytes", 40_000, func(r *rand.Rand, key string) []string {
		return []string{"SET", key, randomBytes(r, 64)}
	}},
	{"`SET` of 1 KiB of JSON, with a TTL", 5000, func(r *rand.Rand, key string) []string {
		return []string{"SET", key, orderJSON(r), "EX", "3600"}
	}},
	{"`SET` of 1 KiB of random bytes", 5000, func(r *rand.Rand, key string) []string {
		return []string{"SET", key, randomBytes(r, 1024)}
	}},
}

func randomBytes(r *rand.Rand, n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return string(b)
}

// orderJSON returns 1 KiB of JSON with fixed field names and random IDs and numbers.
func orderJSON(r *rand.Rand) string {
	text := fmt.Sprintf(`{"id":"%016x%016x","items":[`, r.Uint64(), r.Uint64())
	for len(text) < 920 {
		text += fmt.Sprintf(`{"sku":"%08x","quantity":%d,"price":%d,"currency":"EUR","in_stock":%t},`,
			r.Uint32(), 1+r.IntN(9), r.IntN(100_000), r.IntN(2) == 0)
	}
	return fmt.Sprintf("%-1024s", strings.TrimSuffix(text, ",")+"]}")
}

// TestSizing measures the bytes on disk that docs/guides/operate.md gives, and computes its hours
// of history from them. With -v it prints the rows.
func TestSizing(t *testing.T) {
	tier.Full(t)
	page := readPage(t, "docs/guides/operate.md")
	for _, load := range sizingLoads {
		t.Run(load.name, func(t *testing.T) {
			t.Parallel()
			raw, sealed, snapshot := load.measure(t)
			want := []float64{raw, sealed, snapshot}
			for _, rate := range []float64{100, 1000, 10_000} {
				want = append(want, hoursOfHistory(rate, sealed))
			}
			t.Logf("| %s | %.1f", load.name, want)

			var shown []float64
			for _, row := range regexp.MustCompile(`(?m)^\| `+regexp.QuoteMeta(load.name)+` (\|.*)$`).
				FindAllStringSubmatch(page, -1) {
				for _, cell := range regexp.MustCompile(`[\d.]+`).FindAllString(row[1], -1) {
					n, _ := strconv.ParseFloat(cell, 64) // a malformed cell is 0, and fails below
					shown = append(shown, n)
				}
			}
			if len(shown) != len(want) {
				t.Fatalf("the page has %v, want %.1f", shown, want)
			}
			for i := range want {
				if math.Abs(shown[i]-want[i]) > 0.15*want[i] {
					t.Errorf("the page has %v, measured were %.1f", shown[i], want[i])
				}
			}
		})
	}
}

// hoursOfHistory returns how many hours of compressed log fit into 10 GB.
func hoursOfHistory(rate, sealed float64) float64 { return (10 << 30) / (rate * sealed) / 3600 }

// measure writes to random ones of a million keys. It returns the bytes of a write in the log
// before and after compression, and those of a key in a snapshot.
func (l *sizingLoad) measure(t *testing.T) (raw, sealed, snapshot float64) {
	dir := t.TempDir()
	s := proc.StartIn(t, dir, "--shards", "1", "--log-segment-size", "4mb")
	c, r := wire.DialT(t, s.Addr), rand.New(rand.NewPCG(1, 2))
	for range l.writes / 1000 {
		batch := make([][][]byte, 1000)
		for i := range batch {
			batch[i] = wire.Bytes(l.command(r, fmt.Sprintf("user:%07d", r.IntN(1_000_000)))...)
		}
		if _, err := c.Pipeline(batch); err != nil {
			t.Fatal(err)
		}
	}
	_, err := c.Must("SAVE")
	if err := errors.Join(err, s.Stop()); err != nil {
		t.Fatal(err)
	}

	// Compress now what the server would compress after ten minutes.
	d, _, err := log.Open(log.Options{FS: vfs.OS(), Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	_, err = d.Seal()
	if err := errors.Join(err, d.Close(true)); err != nil {
		t.Fatal(err)
	}

	var list history.Listing
	_, out, errs := proc.Run(t, "log", "list", dir, "--json")
	if err := json.Unmarshal([]byte(out), &list); err != nil || !list.Shards[0].Segments[0].Sealed {
		t.Fatal(err, out, errs)
	}
	segment, set := list.Shards[0].Segments[0], list.Sets[0]
	writes := float64(segment.End)
	return float64(segment.RawBytes) / writes, float64(segment.Bytes) / writes, float64(set.Bytes) / float64(set.Keys)
}
