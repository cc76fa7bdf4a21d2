package history

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// TimeForms describes what ParseTime reads.
const TimeForms = `"10:42" (today), "yesterday 10:42", "2026-03-01 10:42:05", "-15m", "-1d" or "2 hours ago", unix seconds ` +
	`or milliseconds, or a time as date, logs, databases and programs print it`

var errForm = errors.New("want " + TimeForms)

// ParseTime reads a time as people and programs write it. If the text names no time zone, the zone
// of now applies. The result is truncated to milliseconds. A time after now is an error.
func ParseTime(text string, now time.Time) (time.Time, error) {
	t, err := parseTime(text, now)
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

// parseTime reads a time in one of the forms of TimeForms.
func parseTime(text string, now time.Time) (time.Time, error) {
	text = strings.Join(strings.Fields(strings.Trim(strings.TrimSpace(text), "[]")), " ")
	if strings.EqualFold(text, "now") {
		return now, nil
	}
	if t, ok := parseUnix(text); ok {
		return t.In(now.Location()), nil
	}
	if t, ok := parseAgo(text, now); ok {
		return t, nil
	}
	return parseCalendar(text, now)
}

// unixForm matches the number of seconds, milliseconds, microseconds or nanoseconds since 1970, for
// the years from 2001 to 2286. They differ in the number of digits.
var unixForm = regexp.MustCompile(`^(\d{10}|\d{13}|\d{16}|\d{19})(?:[.,](\d+))?$`)

// parseUnix reads a unix time.
func parseUnix(text string) (t time.Time, ok bool) {
	m := unixForm.FindStringSubmatch(text)
	if m == nil {
		return t, false
	}
	// The fraction continues the digits. The first 13 digits are milliseconds.
	ms, err := strconv.ParseInt((m[1] + m[2] + "000")[:13], 10, 64)
	return time.UnixMilli(ms), err == nil
}

var (
	agoForm  = regexp.MustCompile(`(?i)^(?:-(.+)|(.+) ago)$`)
	spanForm = regexp.MustCompile(`(?i)^(an?\b|\d+(?:\.\d+)?) ?([a-zµ]+)(?:, ?| and | )?`)
)

// units are the units of time before now, with their length. Days, weeks, months and years have 0:
// they are days of the calendar, which may have 23 or 25 hours.
var units = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond,
	"ms": time.Millisecond, "msec": time.Millisecond, "millisecond": time.Millisecond,
	"s": time.Second, "sec": time.Second, "second": time.Second,
	"m": time.Minute, "min": time.Minute, "minute": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hour": time.Hour,
	"d": 0, "day": 0, "w": 0, "week": 0, "month": 0, "y": 0, "year": 0,
}

// parseAgo reads a time before now: -1h30m, -1d, 2 hours ago.
func parseAgo(text string, now time.Time) (t time.Time, ok bool) {
	m := agoForm.FindStringSubmatch(text)
	if m == nil {
		return t, false
	}

	var years, months, days int
	var rest time.Duration
	for text = strings.TrimSpace(m[1] + m[2]); text != ""; {
		m = spanForm.FindStringSubmatch(text)
		if m == nil {
			return t, false
		}
		text = text[len(m[0]):]
		n, err := strconv.ParseFloat(m[1], 64)
		if err != nil { // a, an
			n = 1
		}

		name := strings.ToLower(m[2])
		unit, known := units[name]
		if !known {
			name = strings.TrimSuffix(name, "s")
			unit, known = units[name]
		}
		whole := int(min(n, 1e6))
		switch {
		case !known || n*float64(unit) > math.MaxInt64/4 || unit == 0 && (n > 1e6 || n != math.Trunc(n)):
			return t, false
		case unit != 0:
			rest += time.Duration(n * float64(unit))
		case name[0] == 'd':
			days += whole
		case name[0] == 'w':
			days += 7 * whole
		case name[0] == 'm':
			months += whole
		default:
			years += whole
		}
		if rest < 0 || rest > math.MaxInt64/4 {
			return t, false
		}
	}
	return now.AddDate(-years, -months, -days).Add(-rest), true
}
