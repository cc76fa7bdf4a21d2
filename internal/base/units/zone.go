package units

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

var (
	offsetForm = regexp.MustCompile(`(?i)^(?:UTC|GMT)?([+-])(\d\d?)(?::?(\d\d))?(?::?(\d\d))?$`)
	placeForm  = regexp.MustCompile(`(?i)^[a-z_]+/[a-z_/+\d-]+$`)
	// Abbreviations of zones end with T, but for a few. Other short words are not taken for one.
	abbreviationForm = regexp.MustCompile(`^(?:[A-Z]{3,5}|(?i:[a-z]{1,4}t|utc|z|msk|wib|wita))$`)

	errTwoZones = errors.New("the time zones contradict each other: name only one")
)

func isZoneWord(w string) bool {
	return offsetForm.MatchString(w) || placeForm.MatchString(w) || abbreviationForm.MatchString(w)
}

// zone is the time zone of a text.
type zone struct {
	*time.Location
	abbreviation string         // that the zone must have at the time, or ""
	place        *time.Location // that was named beside an offset and must have that offset, or nil
}

// parseZone reads the words of a time zone. Without words the zone is local.
//
// An offset decides. An abbreviation beside it can't be checked, because many have several
// meanings. An abbreviation without an offset must be that of the place, or of the local zone.
func parseZone(words []string, local *time.Location) (z zone, err error) {
	var offsets []int
	for i, w := range words {
		switch upper := strings.ToUpper(w); {
		case offsetForm.MatchString(w):
			seconds, err := parseOffset(w)
			if err != nil {
				return z, err
			}
			offsets = append(offsets, seconds)
		case upper == "UTC" || upper == "GMT" || upper == "Z":
			if i+1 == len(words) || !offsetForm.MatchString(words[i+1]) { // "UTC +1" is one offset
				offsets = append(offsets, 0)
			}
		case placeForm.MatchString(w) && z.place == nil:
			if z.place, err = time.LoadLocation(w); err != nil {
				return z, fmt.Errorf("time zone %q is unknown: write an offset such as +01:00", w)
			}
		case !placeForm.MatchString(w) && z.abbreviation == "":
			z.abbreviation = w
		default:
			return z, errTwoZones
		}
	}

	switch offsets = slices.Compact(offsets); {
	case len(offsets) > 1:
		return z, errTwoZones
	case len(offsets) == 1:
		return zone{Location: time.FixedZone("", offsets[0]), place: z.place}, nil
	case z.place != nil:
		return zone{Location: z.place, abbreviation: z.abbreviation}, nil
	}
	return zone{Location: local, abbreviation: z.abbreviation}, nil
}

// parseOffset returns the seconds east of Greenwich of a word that offsetForm matches.
func parseOffset(w string) (int, error) {
	m := offsetForm.FindStringSubmatch(w)
	hours, minutes, seconds := atoi(m[2]), atoi(m[3]), atoi(m[4])
	if hours > 24 || minutes > 59 || seconds > 59 {
		return 0, fmt.Errorf("there is no time zone %s", w)
	}
	seconds += hours*3600 + minutes*60
	if m[1] == "-" {
		seconds = -seconds
	}
	return seconds, nil
}

// at returns the moment at which the zone's clocks show a time of day on a date. When clocks are
// changed, there may be no such moment, or two. Both are errors, unless the abbreviation decides.
func (z zone) at(date, clock time.Time) (time.Time, error) {
	moments := z.moments(wallClock(date, clock))
	if len(moments) == 0 {
		return time.Time{}, errors.New("there was no such time here: clocks were put forward over it")
	}

	if z.abbreviation != "" {
		here, _ := moments[0].Zone()
		moments = slices.DeleteFunc(moments, func(t time.Time) bool {
			name, _ := t.Zone()
			return !strings.EqualFold(name, z.abbreviation)
		})
		if len(moments) == 0 {
			return time.Time{}, fmt.Errorf("time zone %q is unknown or has several meanings: write an offset such as "+
				"+01:00, or a name such as Europe/Paris (the zone here is %s at that time)", z.abbreviation, here)
		}
	}

	t := moments[0]
	if len(moments) > 1 {
		return time.Time{}, fmt.Errorf("this time happened twice, because clocks were put back: add %s for the first, or "+
			"%s for the second", t.Format("-07:00"), moments[1].Format("-07:00"))
	}
	if z.place != nil && offsetAt(t.In(z.place)) != offsetAt(t) {
		return time.Time{}, errTwoZones
	}
	return t, nil
}

// moments returns when the zone's clocks show wall, the earliest first. time.Date would choose one
// without saying so.
func (z zone) moments(wall time.Time) (list []time.Time) {
	// The offsets in force a day before and a day after are the only ones that can apply.
	for _, near := range []time.Duration{-day, 0, day} {
		offset := offsetAt(wall.Add(near).In(z.Location))
		if t := wall.Add(-offset).In(z.Location); offsetAt(t) == offset && !slices.ContainsFunc(list, t.Equal) {
			list = append(list, t)
		}
	}
	return list
}

func offsetAt(t time.Time) time.Duration {
	_, seconds := t.Zone()
	return time.Duration(seconds) * time.Second
}
