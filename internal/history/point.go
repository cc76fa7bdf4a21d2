package history

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/units"
	"github.com/kevydb/kevy/log"
)

// Point names a state of a directory. The zero value is the latest there is.
type Point struct {
	kind    pointKind
	cursors []log.Cursor
	// For atTime the time. For beforeFrame the time where the search begins, or 0 to find the
	// newest frame.
	timeMS int64
	before Pattern

	fromLog bool // see FromLog
}

type pointKind int

const (
	latest pointKind = iota
	atCursors
	atTime
	beforeFrame
	beforeDamage
	empty
)

// Latest is the newest state.
func Latest() Point { return Point{} }

// At is the state of each shard i at cursors[i], the first frame that is not part of the state.
func At(cursors ...log.Cursor) Point { return Point{kind: atCursors, cursors: cursors} }

// AtTime is the state with the frames up to the end of that unix millisecond.
func AtTime(ms int64) Point { return Point{kind: atTime, timeMS: ms} }

// Before is the state before the newest group with a frame that p matches.
func Before(p Pattern) Point { return Point{kind: beforeFrame, before: p} }

// BeforeSince is the state before the first group at or after sinceMS with a frame that p matches.
func BeforeSince(p Pattern, sinceMS int64) Point {
	return Point{kind: beforeFrame, before: p, timeMS: max(sinceMS, 1)}
}

// BeforeDamage is the newest state that needs no damaged or missing frame and splits no group.
func BeforeDamage() Point { return Point{kind: beforeDamage} }

// Empty is the state without keys and libraries. Every history has it.
func Empty() Point { return Point{kind: empty} }

// SeenBy returns the point as a client means it.
func (p Point) SeenBy(v Viewer) Point {
	p.before = p.before.SeenBy(v)
	return p
}

// IsLatest reports whether the point is the newest state.
func (p Point) IsLatest() bool { return p.kind == latest }

// IsBeforeDamage reports whether BeforeDamage has made the point.
func (p Point) IsBeforeDamage() bool { return p.kind == beforeDamage }

// IsEmpty reports whether the point is the state without keys.
func (p Point) IsEmpty() bool { return p.kind == empty }

// Time returns the time of a point that AtTime has made. ok is false for other points.
func (p Point) Time() (ms int64, ok bool) {
	if p.kind != atTime {
		return 0, false
	}
	return p.timeMS, true
}

// Command reports whether the point is the state before a command. sinceMS is that of BeforeSince,
// or 0.
func (p Point) Command() (sinceMS int64, ok bool) {
	if p.kind != beforeFrame {
		return 0, false
	}
	return p.timeMS, true
}

// BeforeFlush reports whether the point is the state before the newest FLUSHALL or FLUSHDB.
func (p Point) BeforeFlush() bool {
	return p.kind == beforeFrame && p.timeMS == 0 && p.before.flushes()
}

// String describes the point.
func (p Point) String() string {
	if p.fromLog {
		p.fromLog = false
		return p.String() + ", replayed from the log"
	}
	switch p.kind {
	case atCursors:
		return "cursor " + FormatCursors(p.cursors)
	case atTime:
		return fmt.Sprintf("time %s (%d)", FormatMS(p.timeMS), p.timeMS)
	case beforeFrame:
		if p.timeMS > 0 {
			return fmt.Sprintf("before the first %s since %s", p.before, FormatMS(p.timeMS))
		}
		return fmt.Sprintf("before the last %s", p.before)
	case beforeDamage:
		return "before the damage"
	case empty:
		return "empty"
	}
	return "latest"
}

// FormatCursors spells cursors as ParseCursors reads them.
func FormatCursors(cursors []log.Cursor) string {
	var s []string
	for _, c := range cursors {
		s = append(s, c.String())
	}
	return strings.Join(s, ",")
}

// ParseCursors reads cursors separated by commas.
func ParseCursors(text string) ([]log.Cursor, error) {
	var cs []log.Cursor
	for s := range strings.SplitSeq(text, ",") {
		c, err := log.ParseCursor(s)
		if err != nil {
			return nil, err
		}
		cs = append(cs, c)
	}
	return cs, nil
}

var (
	clockTime   = regexp.MustCompile(`^\d{1,2}:\d\d(:|$)`)
	beforeWords = regexp.MustCompile(`(?is)^\s*(?:since:(.+?),?\s*)?before:(.*)$`)
)

// ParsePoint reads a point: "latest", "empty", cursors separated by commas, "before:COMMAND",
// "since:TIME,before:COMMAND", or a time.
func ParsePoint(text string, now time.Time) (Point, error) {
	if m := beforeWords.FindStringSubmatch(text); m != nil {
		p, err := ParsePattern(m[2])
		if m[1] == "" || err != nil {
			return Before(p), err
		}
		t, err := ParseTime(m[1], now)
		return BeforeSince(p, t.UnixMilli()), err
	}
	text = strings.TrimSpace(text)
	switch ascii.Lower(text) {
	case "latest":
		return Latest(), nil
	case "empty":
		return Empty(), nil
	}
	if cs, err := ParseCursors(text); err == nil && !clockTime.MatchString(text) {
		return At(cs...), nil
	}
	t, err := ParseTime(text, now)
	if errors.Is(err, units.ErrTimeForm) { // the text may be meant as another kind of point
		err = fmt.Errorf("%w; or generation:offset for each shard, separated by commas; or latest, empty, or "+
			"[since:TIME,]before:COMMAND", err)
	}
	if err != nil {
		return Point{}, err
	}
	return AtTime(t.UnixMilli()), nil
}
