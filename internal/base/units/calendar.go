package units

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// respellings turn the forms that programs print into words with spaces between them.
var respellings = []struct {
	form *regexp.Regexp
	as   string
}{
	{regexp.MustCompile(` m=[+-][\d.]+$`), ""}, // Go adds a reading of the monotonic clock
	// JavaScript adds the zone's name in the user's language. The offset says the same.
	{regexp.MustCompile(`([+-]\d\d:?\d\d) \(.*\)$`), "$1"},
	{regexp.MustCompile(`(?i)Z\[[^]]*\]$`), "Z"}, // RFC 9557: the time is in UTC, whatever zone follows
	{regexp.MustCompile(`[][()]`), " "},
	{regexp.MustCompile(`(?i)^(\d{4})(\d\d)(\d\d)[T_ -]?(\d\d)(\d\d)(\d\d)`), "$1-$2-$3 $4:$5:$6"},
	{regexp.MustCompile(`(?i)^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\D|$)`), "$1-$2-$3 $4:$5$6"},
	{regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)( |$)`), "$1-$2-$3$4"},
	{regexp.MustCompile(`(?i)^(\d{4}-\d\d-\d\d)[T_](\d)`), "$1 $2"},
	{regexp.MustCompile(`(?i)^(\d\d?/[a-z]{3}/\d{4}):(\d)`), "$1 $2"}, // nginx, Apache
	{regexp.MustCompile(`(?i)(\d) ?([ap])\.?m\b\.?`), "$1${2}m"},
	{regexp.MustCompile(`(?i)(^| )(\d\d?)([ap]m)\b`), "$1$2:00$3"},
	{regexp.MustCompile(`(?i)\bnoon\b`), "12:00"},
}

var (
	clockForm    = regexp.MustCompile(`(?i)(?:^| |,)(\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?(?:[ap]m\b)?)`)
	clockLayouts = []string{"15:04", "15:04:05", "3:04PM", "3:04:05PM"} // a fraction may follow 05
)

// calendarTime is what the words of a date and a time of day say.
type calendarTime struct {
	hasClock bool
	clock    time.Time // only its time of day counts
	relative string    // "today", "yesterday", "tomorrow" or ""
	last     bool      // "last Friday" is never today
	weekdays []time.Weekday
	date     []string
	zone     []string
}

// parseCalendar reads a day, a time of day, or both, perhaps with a time zone.
func parseCalendar(text string, now time.Time) (t time.Time, err error) {
	for _, r := range respellings {
		text = strings.TrimSpace(r.form.ReplaceAllString(text, r.as))
	}
	c, err := sortWords(text)
	if err != nil {
		return t, err
	}
	z, err := parseZone(c.zone, now.Location())
	if err != nil {
		return t, err
	}

	date, err := c.day(now.In(z.Location))
	if err != nil {
		return t, err
	}
	for _, weekday := range c.weekdays {
		if date.Weekday() != weekday {
			return t, fmt.Errorf("%s is a %s, not a %s", date.Format(time.DateOnly), date.Weekday(), weekday)
		}
	}
	return z.at(date, c.clock)
}

// sortWords finds out what each word is. The order is free, because programs disagree about it:
// date ends with "22:48:44 UTC 2026".
func sortWords(text string) (c calendarTime, err error) {
	// The time of day goes first, because a zone may follow it without a space.
	if at := clockForm.FindStringSubmatchIndex(text); at != nil {
		if c.clock, err = parseClock(text[at[2]:at[3]]); err != nil {
			return c, err
		}
		c.hasClock, text = true, text[:at[0]]+" "+text[at[1]:]
	}

	for w := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		lower := strings.ToLower(w)
		weekday, isWeekday := weekdayOf(lower)
		switch {
		case lower == "at" || lower == "@" || lower == "on":
		case lower == "last":
			c.last = true
		case lower == "next" || lower == "night": // they would pass for zones
			return c, ErrTimeForm
		case lower == "midnight":
			return c, errors.New("midnight may be the start or the end of a day: write 00:00 or 23:59:59")
		case isWeekday:
			c.weekdays = append(c.weekdays, weekday)
		case c.relative == "" && slices.Contains([]string{"today", "yesterday", "tomorrow"}, lower):
			c.relative = lower
		case monthOf(lower) == 0 && isZoneWord(w):
			c.zone = append(c.zone, w)
		default:
			c.date = append(c.date, lower)
		}
	}

	hasDate, hasWeekday := len(c.date) > 0 || c.relative != "", len(c.weekdays) > 0
	if !c.hasClock && !hasDate && !hasWeekday || len(c.date) > 0 && c.relative != "" || c.last && !hasWeekday {
		return c, ErrTimeForm
	}
	return c, nil
}

func parseClock(text string) (time.Time, error) {
	for _, layout := range clockLayouts {
		if t, err := time.Parse(layout, strings.ToUpper(text)); err == nil {
			return t, nil
		}
	}
	return time.Time{}, errors.New("there is no such time of day")
}

// day returns the day that the words mean, as midnight in UTC. A weekday, and a date without a
// year, mean the latest such day on which the time of day is not after now.
func (c *calendarTime) day(now time.Time) (time.Time, error) {
	today := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, time.UTC)
	latest := today
	if c.last || wallClock(today, c.clock).After(wallClock(today, now)) {
		latest = today.AddDate(0, 0, -1)
	}

	switch {
	case len(c.date) > 0:
		return parseDate(c.date, latest)
	case c.relative == "yesterday":
		return today.AddDate(0, 0, -1), nil
	case c.relative == "tomorrow":
		return today.AddDate(0, 0, 1), nil
	case c.relative == "" && len(c.weekdays) > 0:
		return latest.AddDate(0, 0, -int(latest.Weekday()-c.weekdays[0]+7)%7), nil
	}
	return today, nil
}

// wallClock returns the day of date with the time of day of clock, as a time in UTC.
func wallClock(date, clock time.Time) time.Time {
	y, m, d := date.Date()
	return time.Date(y, m, d, clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), time.UTC)
}
