package undo

import (
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// Result says what an undo has done, or in a dry run what it would do.
type Result struct {
	ID           string       // "" in a dry run
	Since, Until string       // how the points were understood
	From, To     []log.Cursor // the same points, exactly
	OnConflict   Policy       // that of the request

	Keys        int64 // changed keys
	Expired     int64 // of these, the ones that are deleted because their former TTL has passed
	Conflicts   int64 // parts that stay as they are
	Mergeable   int64 // of these, the ones that Merge would resolve
	Resolved    int64 // the conflicts that Keep would have left, and the request's policy has not
	Overwritten int64 // with Merge: parts on which somebody else has replaced a matching change
	Collisions  int64 // counters and keys whose numbers or names may have been given out twice

	KeptTransactions int64 // commands and transactions that stay whole
	CutTransactions  int64 // those of which the request selects only some changes

	// The first ones in the order of database, key and name; see Request.Count.
	FirstKeys, FirstConflicts, FirstOverwritten, FirstCollisions []Part

	Prefixes []PrefixCount // in the order of the prefixes

	// UnknownNames are those of the request's clients and users that match nobody who has written in
	// the span. If there are any, Writers has those who did, with the most changes first.
	UnknownNames []string
	Writers      []Writer

	// The other fields are set only in a cluster.
	Slots            *slot.Set // that the group serves; the undo covers no others
	FromText, ToText string    // the points as times, if From or To is nil
	CommandMS        int64     // the time of the newest command, if the request means that
	NoMatch          string    // why there is nothing to undo; outside a cluster this is an error
}

// Part describes a part of a key.
type Part struct {
	DB   int
	Key  string
	Kind string // key, value, field, member or ttl
	Name string // of a field or member
	// Found is the value that the undo has found, and Former the one before the first matching change.
	// nil means that the part did not exist. Long values are cut, and collections are described.
	Found, Former *string

	Mergeable bool    // it is a conflict that Merge resolves
	Merged    *string // what Merge gives; nil also for a conflict that is not mergeable
	Cause     Cause   // of a conflict or a collision
	Detail    string  // the cause as a sentence for people
}

// Cause says why a part is a conflict or a collision.
type Cause string

// The causes of conflicts. Merge resolves those with the first two, unless their transaction stays.
const (
	CauseChanged       Cause = "changed"
	CauseCreatedAgain  Cause = "created-again"
	CauseType          Cause = "type"
	CauseOverflow      Cause = "overflow"
	CauseEvicted       Cause = "evicted"
	CauseMoved         Cause = "moved"
	CauseCommand       Cause = "command"
	CauseUnnamed       Cause = "unnamed"
	CauseConsumerGroup Cause = "consumer-group"
	CauseTransaction   Cause = "transaction"
)

// The causes of collisions.
const (
	CauseCounter      Cause = "counter"
	CauseCreatedTwice Cause = "created-twice"
)

// details explains the causes. A transaction has a sentence of its own, which names a key.
var details = map[Cause]string{
	CauseChanged:       "somebody else has changed it since",
	CauseCreatedAgain:  "somebody else has created the key again",
	CauseType:          "somebody else has given the key another type",
	CauseOverflow:      "a later change does not work on the former value, or overflows",
	CauseEvicted:       "the key has been evicted since",
	CauseMoved:         "somebody else has moved it to another key",
	CauseCommand:       "a later command can't be repeated on the former value",
	CauseUnnamed:       "the log does not say which command has changed it since",
	CauseConsumerGroup: "a consumer group has gone on since",
	CauseCounter:       "the counter has gone through numbers that it had before",
	CauseCreatedTwice:  "somebody else has created a key of this name with other values",
}

// PrefixCount counts the changed keys and the conflicts of a prefix. A prefix ends with the key's
// first colon. It is "" for keys without one, and OtherPrefixes once there are too many.
type PrefixCount struct {
	Prefix          string
	Keys, Conflicts int64
}

// OtherPrefixes stands for the prefixes after the first mostPrefixes.
const OtherPrefixes = "*"

// Writer is an author who has changed keys in the span of an undo.
type Writer struct {
	User, Client string
	Changes      int64
}

// setSpan records the points of an undo.
func (r *Result) setSpan(since, until *history.Resolved, now int64) {
	r.Since, r.From = describePoint(since), since.Cursors
	r.Until, r.To = describePoint(until), until.Cursors
	if until.Latest {
		r.Until = history.FormatMS(now)
	}
}

// setCommand records the points of an undo of one command.
func (r *Result) setCommand(before *history.Resolved, after []log.Cursor) {
	r.Since, r.From = describePoint(before), before.Cursors
	r.Until, r.To = history.FormatMS(before.TimeMS)+" after "+before.Change, after
}

func describePoint(p *history.Resolved) string {
	switch {
	case p.Change != "":
		return history.FormatMS(p.TimeMS) + " before " + p.Change
	case p.TimeMS != 0:
		return history.FormatMS(p.TimeMS)
	}
	return history.FormatCursors(p.Cursors)
}
