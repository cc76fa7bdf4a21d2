package units

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	numericDate = regexp.MustCompile(`^(\d{4}|\d\d?)([-/.]) ?(\d\d?)[-/.] ?(\d{4}|\d\d?)$`)
	dayOfMonth  = regexp.MustCompile(`^(\d\d?)(?:st|nd|rd|th)?$`)
	fourDigits  = regexp.MustCompile(`^\d{4}$`)

	errShortYear = errors.New("write the year with four digits, as in 2026-03-01")
)

// date is a day as it was written. It may not exist. A year of 0 means that none was written.
type date struct {
	year  int
	month time.Month
	day   int
}

// parseDate reads the words of a date, which are in lower case. It returns midnight in UTC. A date
// without a year is the last such day up to latest.
func parseDate(words []string, latest time.Time) (time.Time, error) {
	read := parseNamedDate
	text := strings.Join(words, " ")
	if numericDate.MatchString(text) {
		read = parseNumericDate
	}
	d, err := read(text)
	if err != nil {
		return time.Time{}, err
	}

	from, to := d.year, d.year
	if d.year == 0 {
		from, to = latest.Year(), latest.Year()-8 // 29 February is up to eight years ago
	}
	for year := from; year >= to; year-- {
		t := time.Date(year, d.month, d.day, 0, 0, 0, 0, time.UTC)
		if t.Month() == d.month && t.Day() == d.day && (d.year != 0 || !t.After(latest)) {
			return t, nil
		}
	}
	return time.Time{}, errors.New("there is no such day")
}

// parseNumericDate reads 2026-12-25, 25.12.2026, 12/25/2026 or 25/12/2026.
func parseNumericDate(text string) (date, error) {
	m := numericDate.FindStringSubmatch(text)
	a, b, c := atoi(m[1]), atoi(m[3]), atoi(m[4])
	switch {
	case len(m[1]) == 4 && a > 0:
		return date{a, time.Month(b), c}, nil
	case len(m[4]) != 4 || c == 0:
		return date{}, errShortYear
	case m[2] == "." || a > 12 || a == b: // with dots, the day comes first
		return date{c, time.Month(b), a}, nil
	case b > 12 || a == 0 || b == 0:
		return date{c, time.Month(a), b}, nil
	}
	return date{}, fmt.Errorf("%s may be %d %s or %s %d: write %04d-%02d-%02d or %04d-%02d-%02d", text,
		a, time.Month(b), time.Month(a), b, c, b, a, c, a, b)
}

// parseNamedDate reads a date with the name of its month: "dec 25 2026", "25th december",
// "25/dec/2026".
func parseNamedDate(text string) (d date, err error) {
	hasDay := false
	for _, w := range strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" /-.", r) }) {
		m := dayOfMonth.FindStringSubmatch(w)
		switch {
		case d.month == 0 && monthOf(w) != 0:
			d.month = monthOf(w)
		case d.year == 0 && fourDigits.MatchString(w) && atoi(w) > 0:
			d.year = atoi(w)
		case m != nil && !hasDay:
			d.day, hasDay = atoi(m[1]), true
		case m != nil && d.month != 0 && d.year == 0:
			return d, errShortYear
		default:
			return d, ErrTimeForm
		}
	}
	if d.month == 0 || !hasDay {
		return d, ErrTimeForm
	}
	return d, nil
}

// monthOf returns the month whose English name, or a short form of it, is word. It returns 0 for
// any other word.
func monthOf(word string) time.Month {
	for m := time.January; m <= time.December; m++ {
		if abbreviates(word, m.String()) {
			return m
		}
	}
	return 0
}

// weekdayOf is monthOf for the days of the week.
func weekdayOf(word string) (time.Weekday, bool) {
	for d := time.Sunday; d <= time.Saturday; d++ {
		if abbreviates(word, d.String()) {
			return d, true
		}
	}
	return 0, false
}

// abbreviates reports whether word, in lower case, is name or at least its first three letters.
func abbreviates(word, name string) bool {
	word = strings.TrimSuffix(word, ".")
	return len(word) >= 3 && strings.HasPrefix(strings.ToLower(name), word)
}

// atoi returns the value of a few digits, or 0 if there are none.
func atoi(digits string) int {
	n, _ := strconv.Atoi(digits) // the callers' patterns match only digits
	return n
}
