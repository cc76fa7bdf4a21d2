package undo

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/jsonfield"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/log"
)

// Request selects the changes to undo. A change must meet all conditions. At least one of Since,
// Command and ID must be given.
type Request struct {
	// Since is the point after which changes match. If it is nil, Command means the newest such
	// command that has changed something.
	Since *history.Point
	// Until is the point up to which changes match. The zero value is the latest state.
	Until history.Point

	// Clients and Users are names or glob patterns, of which an author must match one. An empty list
	// means anybody.
	Clients, Users []string
	Unnamed        bool             // connections without a name count among Clients
	Addrs          []Addr           // of which a writer must have one; empty: any
	Cause          log.FrameCause   // ByEviction or ByCopy selects only such changes
	Command        *history.Pattern // nil means any
	ID             string           // the changes of an earlier undo; excludes all conditions above

	// A key must have one of the Prefixes, or be one of the Keys. If both are empty, any key will do.
	// It must have no prefix in Except.
	Prefixes, Keys, Except [][]byte
	DB                     int // or history.AllDatabases
	// Whole also selects the rest of each command, transaction or script with a matching change, in
	// any database. Only Except still holds for that rest.
	Whole bool

	OnConflict Policy
	// ByField lets a write change only the fields and JSON members whose values differ. It implies
	// Merge.
	ByField bool
	// OnlyFields takes the changes back only at these paths, and below them. It implies ByField and
	// Partial.
	OnlyFields []jsonfield.Path
	// Partial undoes commands and transactions part by part, also if some of their parts stay.
	Partial bool
	// Evict makes room by the eviction policy, if the keys do not fit maxmemory.
	Evict bool
	// Count is the length of each list in the result. 0 means DefaultCount, and All means no limit.
	Count int

	// DryRun reports what would change, and changes nothing.
	DryRun bool
	// WriteTo, if set, writes the undo into the Redis that the store follows. It needs Host.Connect.
	WriteTo *WriteTo
	// ByUser and ByClient are the names of the caller, for the frames of the undo.
	ByUser, ByClient string
	// MayUse reports whether the caller may use a database. It is asked about the database that a
	// SWAPDB has moved the selected keys to. nil allows all.
	MayUse func(db int) bool
	// NewID is the ID that the undo gets, so that the undos of several groups can share one. Its time
	// must not be later than the store's clock. "" makes a new one.
	NewID string

	slots    *slot.Set // of the keys; nil: any
	countAll bool      // skip no frame whose writer a summary can't count
}

// Policy says what becomes of a part that somebody else has changed after a matching change.
type Policy = rules.Policy

// The policies.
const (
	Keep      = rules.Keep
	Merge     = rules.Merge
	Overwrite = rules.Overwrite

	policies = rules.Policies
)

// Values of Request.Count.
const (
	DefaultCount = 20
	All          = -1
)

var (
	errReversed      = errors.New("the point of UNTIL is before that of SINCE")
	errByFieldMerges = errors.New("an undo by field is a merge, so it takes no other policy for conflicts")
)

// idForm matches the results of NewID.
var idForm = regexp.MustCompile(`^[1-9]\d{0,15}-[0-9a-f]{4}$`)

// check returns an error if the conditions do not go together.
func (q *Request) check() error {
	others := q.Since != nil || !q.Until.IsLatest() || q.Command != nil || q.namesWriters() || q.Cause != log.ByClient
	switch {
	case len(q.Prefixes) > 0 && len(q.Keys) > 0:
		return errors.New("syntax error: give PREFIX or KEY, not both")
	case q.Cause != log.ByClient && (q.Command != nil || q.namesWriters()):
		return errors.New("evictions and copies have no command and no writer: give CAUSE with SINCE")
	case q.NewID != "" && !idForm.MatchString(q.NewID):
		return fmt.Errorf("NEWID %.64q: want unix milliseconds, a hyphen and four hex digits", q.NewID)
	case q.ID != "" && (others || q.Whole):
		return errors.New("an ID goes only with PREFIX, KEY, EXCEPT, DB, ONCONFLICT, BYFIELD, ONLYFIELD, " +
			"PARTIAL, EVICT, COUNT and DRYRUN")
	case q.Evict && q.WriteTo != nil:
		return errors.New("syntax error: give EVICT or WRITETO, not both")
	case q.OnConflict >= policies:
		return fmt.Errorf("there is no policy %d for conflicts", q.OnConflict)
	case q.ByField && q.OnConflict == Overwrite:
		return errByFieldMerges
	case q.Count < All:
		return fmt.Errorf("the count %d is negative", q.Count)
	case q.ID == "" && q.Since == nil && q.Command == nil:
		return errors.New("say which changes to undo, with SINCE, COMMAND or ID")
	}
	return nil
}

// since returns the point after which changes match. REQUIRES: the request has Since or an ID.
func (q *Request) since() (history.Point, error) {
	if q.ID == "" {
		return *q.Since, nil
	}
	text, _, _ := strings.Cut(q.ID, "-")
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil || ms < 1 {
		return history.Point{}, fmt.Errorf("%.64q is not the ID of an undo", q.ID)
	}
	return history.AtTime(ms - 1), nil
}

// span finds the two points of the request.
func (q *Request) span(src *source) (since, until history.Resolved, err error) {
	point, err := q.since()
	if err != nil {
		return since, until, err
	}
	if since, err = src.resolveStart(point); err != nil {
		return since, until, err
	}
	if until, err = src.resolve(q.Until); err != nil {
		return since, until, err
	}

	// Shards have no order within a millisecond, so two close points may cross in some of them.
	forward, backward := false, false
	for i, from := range since.Cursors {
		forward = forward || from.Less(until.Cursors[i])
		if until.Cursors[i].Less(from) {
			backward, until.Cursors[i] = true, from
		}
	}
	if backward && !forward {
		return since, until, errReversed
	}
	return since, until, nil
}

// pattern returns Command, limited by the other conditions.
func (q *Request) pattern() history.Pattern {
	return q.Command.SeenBy(history.Viewer{DB: q.DB, MayUseDB: q.MayUse, MayUse: q.hasKey, Wrote: q.wrote})
}

// Reach returns the database in which the request can change keys, or history.AllDatabases.
func (q *Request) Reach() int {
	if q.Whole {
		return history.AllDatabases
	}
	return q.DB
}

// hasDB reports whether the request covers a database.
func (q *Request) hasDB(db int) bool { return q.DB == history.AllDatabases || q.DB == db }

// idMark begins the client name in the frames of an undo.
const idMark = "undo:"

// mayUndo reports whether a frame is of a kind that the request can select, whoever has written it.
func (q *Request) mayUndo(f *log.Frame) bool {
	client := ""
	if f.Cause == log.ByRestore { // only then it matters, and reading it allocates
		_, client = f.Author()
	}
	return q.mayUndoKind(f.Cause, f.Command, client)
}

// mayUndoKind is mayUndo for the fields of a frame.
func (q *Request) mayUndoKind(cause log.FrameCause, command log.Command, client string) bool {
	id := ""
	if cause == log.ByRestore {
		id = IDIn(client)
	}
	switch {
	case q.Cause != log.ByClient:
		return cause == q.Cause
	case cause == log.ByExpiry || cause == log.ByEviction || cause == log.ByMove:
		return false
	case q.ID != "":
		return id == q.ID
	}

	// Otherwise a second run would undo the first one. An undo that has left no records is an
	// ordinary change, but no command that a user has typed.
	return command != rules.UndoCommand && (q.Command == nil || id == "")
}

// wrote reports whether the request selects the cause and the author of a frame.
func (q *Request) wrote(f *log.Frame) bool {
	return q.mayUndo(f) && (!q.namesWriters() || q.selects(senderOf(f)))
}

// undoOf returns the ID of the undo that has written a frame, or "".
func undoOf(f *log.Frame) string {
	if f.Cause != log.ByRestore {
		return ""
	}
	_, client := f.Author()
	return IDIn(client)
}

// IDIn returns the ID in the client name of an undo's frames, or "".
func IDIn(client string) string {
	mark, _, _ := strings.Cut(client, " ")
	if id, ok := strings.CutPrefix(mark, idMark); ok {
		return id
	}
	return ""
}

// authorNames returns the author of the frames of an undo.
func (q *Request) authorNames(id string) (user, client string) {
	return cmp.Or(q.ByUser, "default"), strings.TrimSpace(idMark + id + " " + q.ByClient)
}
