package units_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/units"
)

func TestParseSize(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "1000": 1000, "010": 10, "5b": 5, "5 bytes": 5, "1k": 1000, "1kb": 1024, "2M": 2e6, "2MB": 2 << 20,
		"1.5gb": 3 << 29, ".5g": 5e8, "3 GB": 3 << 30, "3GiB": 3 << 30, "512Mi": 512 << 20, " 2\u00a0TB ": 2 << 40,
		"0.1kb": 102, "9223372036854775807": math.MaxInt64,
	} {
		if got, err := units.ParseSize(text); err != nil || got != want {
			t.Errorf("%q: %d, %v; want %d", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"": "such as 512mb", "gb": "such as 512mb", "1x": "such as 512mb", "1e9": "such as 512mb", "+1": "such as 512mb",
		"1gb 512mb": "such as 512mb", "50%": "such as 512mb", "1 000": "such as 512mb", "-1": "negative",
		"1,5gb": "a comma", "1,000": "a comma", "1.500": "needs a unit",
		"9223372036854775808": "too large", "9999999tb": "too large",
	} {
		if got, err := units.ParseSize(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %d, %v; want an error with %q", text, got, err, want)
		}
	}
}

func TestParseDuration(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "0s": 0, "90s": 90 * time.Second, "1h30m": 90 * time.Minute, "1H30M": 90 * time.Minute,
		"+5s": 5 * time.Second, ".5h": 30 * time.Minute, "250ms": 250 * time.Millisecond, "3µs": 3000,
		"15 MIN": 15 * time.Minute,
		"7d":     7 * day, "1w": 7 * day, "7 days": 7 * day, "1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "1y": 365 * day,
		"a day and 2 hours": 26 * time.Hour, "P1DT12H": 36 * time.Hour, "PT15M": 15 * time.Minute,
		"2562047h47m16.854775807s": math.MaxInt64,
	} {
		if got, err := units.ParseDuration(text); err != nil || got != want {
			t.Errorf("%q: %s, %v; want %s", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"": "such as 90s", "d": "such as 90s", "P": "such as 90s", "1:30": "such as 90s", "7d ago": "such as 90s",
		"7": "needs a unit", "1h30": "the last number", "-1h": "negative", "1,5h": "a comma", "3 moons": "no unit of time",
		"1M": "minutes or months", "1 month": "months differ", "P1M": "months differ", "1.5y": "a fraction",
		"300y": "too large", "2562048h": "too large", "106751d24h": "too large",
	} {
		if got, err := units.ParseDuration(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %s, %v; want an error with %q", text, got, err, want)
		}
	}
}

// FuzzParseDuration checks that each duration is read again from its text, and that Go's own
// durations keep their meaning.
func FuzzParseDuration(f *testing.F) {
	for _, text := range []string{"1h30m", "1.5d", "P1DT2H", "1.s", "0.0000001s"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := units.ParseDuration(text)
		if err != nil {
			return
		}
		if again, err := units.ParseDuration(units.FormatDuration(d)); d < 0 || err != nil || again != d {
			t.Errorf("%q: %s, again %s, %v", text, d, again, err)
		}
		if byGo, err := time.ParseDuration(text); err == nil && (byGo-d).Abs() > time.Microsecond {
			t.Errorf("%q: %s, but %s for Go", text, d, byGo)
		}
	})
}
