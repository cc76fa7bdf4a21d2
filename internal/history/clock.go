package history

import (
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/base/units"
)

// ParseTime reads a time of the past, in the grammar of package units. The result is truncated to
// milliseconds, as the times of frames are. A time after now is an error.
func ParseTime(text string, now time.Time) (time.Time, error) {
	t, err := units.ParseTime(text, now)
	if err != nil {
		return t, fmt.Errorf("time %.100q: %w", text, err)
	}
	t = t.Truncate(time.Millisecond)
	if t.After(now) {
		return t, fmt.Errorf("time %.100q is %s, which is after now, %s", text, FormatTime(t), FormatTime(now))
	}
	return t, nil
}

// FormatTime spells a time with its time zone.
func FormatTime(t time.Time) string {
	if _, offset := t.Zone(); offset%60 != 0 { // the layout has no place for the seconds of an offset
		t = t.UTC()
	}
	return t.Format("2006-01-02T15:04:05.000Z07:00")
}

// FormatMS is FormatTime for unix milliseconds, in local time. It returns "-" for 0.
func FormatMS(ms int64) string {
	if ms == 0 {
		return "-"
	}
	return FormatTime(time.UnixMilli(ms))
}
