package units

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// ErrTimeForm is the error for a text that has none of the forms of a time. The other errors of
// ParseTime name a cause.
var ErrTimeForm = errors.New(`want a time such as "10:42", "yesterday 10:42", "2026-03-01 10:42:05", "-15m", ` +
	`"2 hours ago", or unix seconds or milliseconds`)

var (
	// unixForm matches the number of seconds, milliseconds, microseconds or nanoseconds since 1970,
	// for the years from 2001 to 2286. They differ in the number of digits.
	unixForm = regexp.MustCompile(`^@?(\d{10}|\d{13}|\d{16}|\d{19})(?:[.,](\d+))?$`)
	streamID = regexp.MustCompile(`^(\d{13})-\d+()$`)
	agoForm  = regexp.MustCompile(`(?i)^(?:(?:now(?:\(\))? ?)?- ?(.+)|(.+) ago)$`)
)

// ParseTime reads a time as people and programs write it. What the text leaves out is taken from
// now: the time zone, the day, the week or the year. The result may be after now.
func ParseTime(text string, now time.Time) (time.Time, error) {
	const longest = 200 // the text may come from a client
	if text = unwrap(tidy(text)); len(text) > longest {
		return time.Time{}, ErrTimeForm
	}
	if strings.EqualFold(text, "now") {
		return now, nil
	}
	if t, ok := parseUnix(text); ok {
		return t.In(now.Location()), nil
	}

	if m := agoForm.FindStringSubmatch(text); m != nil {
		s, err := parseSpan(m[1] + m[2])
		if errors.Is(err, errDurationForm) {
			err = ErrTimeForm
		}
		return s.before(now), err
	}
	if _, err := parseSpan(text); err == nil && !numberForm.MatchString(text) {
		return time.Time{}, errors.New(`this is a duration: for a time before now, put "-" before it or "ago" after it`)
	}
	return parseCalendar(text, now)
}

// unwrap removes the brackets or quotes in which logs and JSON have a time.
func unwrap(text string) string {
	for _, pair := range []string{`""`, `''`, "[]"} {
		if len(text) > 1 && text[0] == pair[0] && text[len(text)-1] == pair[1] {
			text = strings.TrimSpace(text[1 : len(text)-1])
		}
	}
	return text
}

// parseUnix reads a unix time, or the ID of a stream's entry, which begins with unix milliseconds.
func parseUnix(text string) (t time.Time, ok bool) {
	m := unixForm.FindStringSubmatch(text)
	if m == nil {
		m = streamID.FindStringSubmatch(text)
	}
	if m == nil {
		return t, false
	}
	// The fraction continues the digits. The first 13 digits are milliseconds.
	ms, err := strconv.ParseInt((m[1] + m[2] + "000")[:13], 10, 64)
	return time.UnixMilli(ms), err == nil
}
