package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/kevydb/kevy/internal/history"
)

var diffHelp = `Usage: kevy diff DIR@POINT [DIR@]POINT [flags]
       kevy diff DIR@POINT --from-log [flags]

Lists the keys that differ between two points in time of a data directory, or of two directories. DIR is
only read, so a server may be using it. It can also be an archive: its folder, file:///dir or
s3://bucket/prefix.

  added, removed     the key exists only at the second point, or only at the first
  changed            it has another value; strings of up to ` + strconv.Itoa(history.ShortValue) + ` bytes are shown whole
  deadline           it has the same value and another TTL (expiry time)

The line of a key ends with what differs within its value: "plan: free -> pro" for a field of a hash, + and -
for what was added or removed, and for a long string the bytes around the first difference.

Points:
  latest                      the newest state
  before:COMMAND              before the newest such command, written as it was typed: before:FLUSHALL,
                              "before:INCR hits", "before:DEL user:*"
  since:TIME,before:COMMAND   before the first such command since a time
  TIME                        see below
  G:O,G:O                     cursors, GENERATION:OFFSET for each shard
  empty                       no keys

` + timeUsage + `
It prints to the standard error how it has understood the points. If both states don't fit the spare memory,
it compares them in several passes, and sorts a long result in TMPDIR.

With --from-log the second point is the first one again, replayed from the oldest snapshot. Keys that later
snapshots have lost are then "added".

--format resp prints the commands that lead from the first point to the second. On a kevy, kevy undo is the
way to undo changes. For a Redis that kevy follows, this returns to POINT (--only added: only missing keys):
  kevy diff DIR@latest DIR@POINT --format resp | redis-cli --pipe
`

const diffExitCodes = `Exit codes: 0 no difference, 1 a point can't be restored, 2 a wrong flag, 4 there are differences (not with
--format resp).
`

// place is a point of a directory, as written on the command line.
type place struct {
	dir   string
	point history.Point
}

// parsePlace parses DIR@POINT. Without DIR@ the directory is dir.
func parsePlace(text, dir string, now time.Time) (p place, err error) {
	point := text
	at := strings.LastIndexByte(text, '@')
	for _, word := range []string{"@before:", "@since:"} { // a command after before: may contain an @ too
		if i := strings.Index(text, word); i >= 0 {
			at = i
			break
		}
	}

	if at >= 0 {
		point = text[at+1:]
		if at > 0 {
			dir = text[:at]
		}
	}
	if dir == "" || point == "" {
		return p, fmt.Errorf("%q: want DIR@POINT", text)
	}
	p.dir = dir
	if p.point, err = history.ParsePoint(point, now); err != nil {
		return p, fmt.Errorf("%q: %w", text, err)
	}
	return p, nil
}

// changeJSON is one difference in the output of --json.
type changeJSON struct {
	Kind string     `json:"change"`
	DB   int        `json:"db,omitempty"`
	Key  string     `json:"key"`                  // or the name of a function library
	Raw  []byte     `json:"key_base64,omitempty"` // if the key is not valid UTF-8
	Old  *valueJSON `json:"old,omitempty"`
	New  *valueJSON `json:"new,omitempty"`

	Parts      []partJSON `json:"parts,omitempty"`       // the first ones
	PartsTotal int        `json:"parts_total,omitempty"` // how many differ in all
}

// partJSON is a difference within a value; see history.Part.
type partJSON struct {
	Kind    history.PartKind `json:"kind"`
	Name    *string          `json:"name,omitempty"`
	RawName []byte           `json:"name_base64,omitempty"`
	Old     *string          `json:"old,omitempty"`
	RawOld  []byte           `json:"old_base64,omitempty"`
	New     *string          `json:"new,omitempty"`
	RawNew  []byte           `json:"new_base64,omitempty"`
	Skipped int              `json:"skipped_bytes,omitempty"`
	Cut     bool             `json:"cut,omitempty"`
}

type valueJSON struct {
	Type       string  `json:"type"`
	DeadlineMS int64   `json:"deadline_ms,omitempty"`
	Value      *string `json:"value,omitempty"`
	Raw        []byte  `json:"value_base64,omitempty"` // if the value is not valid UTF-8
	Len        int     `json:"bytes,omitempty"`
}

func diffCommand() *command {
	return &command{
		name: "diff", summary: "list the keys that differ between two points in time", readsArchives: true,
		help: diffHelp, exitCodes: diffExitCodes, outputs: []jsonOutput{prints[[]changeJSON]("")},
		define: defineDiff,
	}
}

// diffOptions are the arguments and flags of kevy diff.
type diffOptions struct {
	places         [2]place
	prefix, format string
	only           []string
	parts, db      int
	fromLog        bool
}

func defineDiff(t *tool) (check func() error, run func() int) {
	o, fs := new(diffOptions), t.flags
	fs.StringVar(&o.prefix, "prefix", "", "only keys with this prefix")
	fs.StringVar(&o.format, "format", "text", "text, json (the same as --json) or resp")
	fs.StringSliceVar(&o.only, "only", nil, "kinds of changes: added, removed, changed, deadline")
	fs.IntVar(&o.parts, "parts", 5, "most fields, members or elements to show of each key")
	fs.IntVar(&o.db, "db", history.AllDatabases, "only this database; -1: all")
	fs.BoolVar(&o.fromLog, "from-log", false, "compare one point with what the log gives for it")
	t.lastWins("format", "parts")

	check = func() (err error) {
		if o.fromLog && fs.NArg() != 1 {
			return errors.New("with --from-log, want one argument: DIR@POINT")
		}
		if !o.fromLog && fs.NArg() != 2 {
			return errors.New("want two arguments: DIR@POINT [DIR@]POINT")
		}
		if err := checkDiffFlags(o.format, o.only, o.parts, o.db); err != nil {
			return err
		}
		now := time.Now()
		if o.places[0], err = parsePlace(fs.Arg(0), "", now); err != nil {
			return err
		}
		if o.fromLog && o.places[0].point.IsEmpty() {
			return errors.New("--from-log: the point empty has no log")
		}
		if o.fromLog {
			return nil
		}
		o.places[1], err = parsePlace(fs.Arg(1), o.places[0].dir, now)
		return err
	}
	return check, func() int { return t.diff(o) }
}

// checkDiffFlags checks --format, --only, --parts and --db.
func checkDiffFlags(format string, only []string, parts, db int) error {
	if parts < 0 || parts > history.MaxParts {
		return fmt.Errorf("--parts %d: want 0 to %d", parts, history.MaxParts)
	}
	if db < history.AllDatabases {
		return fmt.Errorf("--db %d: want the number of a database", db)
	}
	if format != "text" && format != "json" && format != "resp" {
		return fmt.Errorf("--format %q: want text, json or resp", format)
	}
	for _, kind := range only {
		if !slices.Contains([]string{"added", "removed", "changed", "deadline"}, kind) {
			return fmt.Errorf("--only %q: want added, removed, changed or deadline", kind)
		}
	}
	return nil
}

func jsonChange(c *history.Change) changeJSON {
	j := changeJSON{Kind: c.Kind(), DB: c.DB, Key: string(c.Key), Old: jsonValue(c.Old), New: jsonValue(c.New)}
	if !utf8.Valid(c.Key) {
		j.Raw = c.Key
	}
	j.PartsTotal = c.Parts.Total
	for _, p := range c.Parts.First {
		part := partJSON{Kind: p.Kind, Skipped: p.Skipped, Cut: p.Cut}
		part.Name, part.RawName = jsonText(p.Name)
		part.Old, part.RawOld = jsonText(p.Old)
		part.New, part.RawNew = jsonText(p.New)
		j.Parts = append(j.Parts, part)
	}
	return j
}

// jsonText returns b as a string, or nil for nil. If b is not valid UTF-8, the string has lost
// bytes, and raw is b.
func jsonText(b []byte) (text *string, raw []byte) {
	if b == nil {
		return nil, nil
	}
	if !utf8.Valid(b) {
		raw = b
	}
	return new(string(b)), raw
}

func jsonValue(v *history.Value) *valueJSON {
	if v == nil {
		return nil
	}
	j := &valueJSON{Type: v.Type, DeadlineMS: v.DeadlineMS, Len: v.Len}
	j.Value, j.Raw = jsonText(v.Text)
	return j
}
