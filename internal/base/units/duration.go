package units

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// ErrNoUnit is the error for a duration that is only a number, other than 0.
var ErrNoUnit = errors.New("the number needs a unit, as in 90s, 15m, 12h or 7d")

var (
	errDurationForm = errors.New("write a duration such as 90s, 1h30m or 7d")
	errMinuteMonth  = errors.New("a capital M may mean minutes or months: write m for minutes, or a number of days")

	partForm   = regexp.MustCompile(`(?i)^(an?\b|\d+\.?\d*|\.\d+) ?([a-zµμ]+)(?:, and |, ?| and | )?`)
	numberForm = regexp.MustCompile(`^(\d+\.?\d*|\.\d+)$`)
	isoPeriod  = regexp.MustCompile(`(?i)^P((?:[\d.]+[YMWD])*)(?:T((?:[\d.]+[HMS])+))?$`)
)

// unit is a unit of time. Days and months are apart from the time on the clock, because their
// length depends on the date: a day may have 23 or 25 hours.
type unit struct {
	months, days int
	clock        time.Duration
}

// timeUnits has the units by their names in the singular.
var timeUnits = map[string]unit{
	"ns": {clock: 1}, "nanosecond": {clock: 1},
	"us": {clock: 1e3}, "µs": {clock: 1e3}, "μs": {clock: 1e3}, "microsecond": {clock: 1e3},
	"ms": {clock: 1e6}, "msec": {clock: 1e6}, "millisecond": {clock: 1e6},
	"s": {clock: time.Second}, "sec": {clock: time.Second}, "second": {clock: time.Second},
	"m": {clock: time.Minute}, "min": {clock: time.Minute}, "minute": {clock: time.Minute},
	"h": {clock: time.Hour}, "hr": {clock: time.Hour}, "hour": {clock: time.Hour},
	"d": {days: 1}, "day": {days: 1}, "w": {days: 7}, "wk": {days: 7}, "week": {days: 7},
	"mo": {months: 1}, "month": {months: 1}, "y": {months: 12}, "yr": {months: 12}, "year": {months: 12},
}

// span is a length of time: the sum of its parts, such as 1d and 12h.
type span struct {
	years, months, days int
	clock               time.Duration
}

// ParseDuration reads a length of time: 90s, 1h30m, 1d12h, 1w, "7 days", PT15M. A day is 24 hours,
// and a year is 365 days. Months are refused.
func ParseDuration(text string) (time.Duration, error) {
	s, err := parseSpan(strings.TrimPrefix(tidy(text), "+"))
	if err != nil {
		return 0, err
	}
	if s.months > 0 {
		return 0, errors.New("months differ in length: write days, such as 30d")
	}
	days := time.Duration(s.days + 365*s.years)
	if days > (math.MaxInt64-s.clock)/day {
		return 0, errTooLarge
	}
	return days*day + s.clock, nil
}

// FormatDuration returns a short text that ParseDuration reads as d.
func FormatDuration(d time.Duration) string {
	switch {
	case d == 0:
		return "0"
	case d%day == 0:
		return strconv.FormatInt(int64(d/day), 10) + "d"
	}
	return d.String()
}

// parseSpan reads the parts of a duration. It serves durations and times before now.
func parseSpan(text string) (s span, err error) {
	switch {
	case numberForm.MatchString(text) && strings.Trim(text, "0.") == "":
		return s, nil
	case numberForm.MatchString(text):
		return s, ErrNoUnit
	case commaInNumber.MatchString(text):
		return s, errComma
	case strings.HasPrefix(text, "-"):
		return s, errNegative
	}

	// ISO 8601 tells months from minutes by the T between them.
	if m := isoPeriod.FindStringSubmatch(text); m != nil {
		text = strings.ReplaceAll(strings.ToLower(m[1]), "m", "mo") + strings.ToLower(m[2])
	}

	for first := true; first || text != ""; first = false {
		m := partForm.FindStringSubmatch(text)
		switch {
		case m == nil && !first && numberForm.MatchString(text):
			return s, errors.New("the last number needs a unit, as in 1h30m")
		case m == nil:
			return s, errDurationForm
		case m[2] == "M" && s.clock == 0: // after hours it can only mean minutes
			return s, errMinuteMonth
		}
		if err := s.add(m[1], strings.ToLower(m[2])); err != nil {
			return s, err
		}
		text = text[len(m[0]):]
	}
	return s, nil
}

// add adds a number of the unit with this name.
func (s *span) add(number, name string) error {
	u, known := timeUnits[name]
	if !known {
		u, known = timeUnits[strings.TrimSuffix(name, "s")]
	}
	if !known {
		return fmt.Errorf("%.20q is no unit of time: use ms, s, m, h, d or w", name)
	}
	if !numberForm.MatchString(number) { // "a" or "an"
		number = "1"
	}

	// Whole days and months are counted. A fraction of a day is time on the clock.
	if u.clock == 0 {
		const most = 1_000_000
		whole, fraction, _ := strings.Cut(number, ".")
		n, err := strconv.Atoi("0" + whole)
		switch {
		case err != nil || n > most:
			return errTooLarge
		case u.months > 0 && strings.Trim(fraction, "0") != "":
			return errors.New("months and years can't have a fraction: write days")
		}
		s.years += n * (u.months / 12)
		s.months += n * (u.months % 12)
		s.days += n * u.days
		number, u.clock = "0."+fraction, time.Duration(u.days)*day
	}

	ns, err := scale(number, int64(u.clock))
	if err != nil || time.Duration(ns) > math.MaxInt64-s.clock {
		return errTooLarge
	}
	s.clock += time.Duration(ns)
	return nil
}

// before returns the time that is s before t. Days and months are those of t's calendar.
func (s span) before(t time.Time) time.Time {
	// AddDate would take a month before 31 March to be 3 March.
	year, month, dayOfMonth := t.Date()
	lastOfMonth := time.Date(year-s.years, month-time.Month(s.months)+1, 0, 0, 0, 0, 0, time.UTC).Day()
	if days := s.days + max(0, dayOfMonth-lastOfMonth); s.years+s.months+days > 0 {
		// Only then: within an hour that clocks repeat, AddDate may move to the other one.
		t = t.AddDate(-s.years, -s.months, -days)
	}
	return t.Add(-s.clock)
}
