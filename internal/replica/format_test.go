package replica

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/dataformat"
)

// TestNewFeatureNeedsOneRow adds a row to dataformat.Table. The setting, the manifest and the
// replicas then handle its format like any other.
func TestNewFeatureNeedsOneRow(t *testing.T) {
	today := dataformat.All().Names()
	table := dataformat.Table
	t.Cleanup(func() { dataformat.Table = table })
	row := dataformat.Row{Feature: 1 << 31, Name: "colours", Format: dataformat.Newest() + 1, Archive: 99}
	dataformat.Table = append(slices.Clone(table), row)

	x := newStockSourceOf(t, 1)
	x.e.DelayFormat(func(format int, forced bool) string { return x.s.FormatVeto(format, forced, 0) })
	hello := func(capabilities ...string) (*Link, error) {
		line := fmt.Sprintf("REPL.HELLO %d+%s 1 %s 7000 10.0.0.1", Format, strings.Join(capabilities, "+"), id(1))
		l, _, err := x.s.Hello(bytes.Fields([]byte(line)), "", Capabilities{}, func() {})
		return l, err
	}
	wish, _ := wishWords(row.Format - 1)
	for _, c := range []struct {
		setting      int
		capabilities []string
		format       int
		why          string
	}{
		{0, today[:3], 4, "has an older version"},
		{0, today[:4], 5, "has an older version"},
		{0, today, row.Format - 1, "has an older version"},
		{0, append(dataformat.All().Names(), wish), row.Format - 1, "asks for format"},
		{row.Format - 1, dataformat.All().Names(), row.Format - 1, "data-format is"},
		{row.Format, append(slices.Clone(today), CapaRounds), row.Format - 1, "has an older version"},
		{0, dataformat.All().Names(), row.Format, ""},
	} {
		l, err := hello(c.capabilities...)
		if err = errors.Join(err, x.e.SetFormat(c.setting)); err != nil {
			t.Fatal(err)
		}
		run(t, x.e, "INCR", "n")
		if _, why := x.e.Format(); x.e.Dir().Format() != c.format || !strings.Contains(why, c.why) {
			t.Errorf("%+v: format %d because %q", c, x.e.Dir().Format(), why)
		}
		l.Close()
	}

	if _, err := hello(today...); err == nil || !strings.Contains(err.Error(), row.Name) {
		t.Errorf("a replica without the feature: %v", err)
	}
	if !slices.Contains(dataformat.Settings(), strconv.Itoa(row.Format)) {
		t.Errorf("data-format takes %q", dataformat.Settings())
	}
}
