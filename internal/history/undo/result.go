package undo

import (
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/log"
)

// Result says what an undo has done, or in a dry run what it would do. It is the reply of
// PAST.UNDO, and the JSON of kevy undo. New fields go to the end.
//
// The fields First... have the first parts in the order of database, key and name; see
// Request.Count. FirstOverwritten has some of each kind: see Spread.
type Result struct {
	ID    string `resp:"id,null" json:"id,omitempty"` // "" in a dry run
	Since string `resp:"since" json:"since"`          // how the point was understood
	Until string `resp:"until" json:"until"`

	Keys           int64  `resp:"keys" json:"keys"`           // changed keys
	Conflicts      int64  `resp:"conflicts" json:"conflicts"` // parts that stay as they are
	FirstKeys      []Part `resp:"first-keys" json:"first_keys"`
	FirstConflicts []Part `resp:"first-conflicts" json:"first_conflicts"`

	// The exact points. They are times where From or To is nil, which happens in a cluster.
	SinceCursors string       `resp:"since-cursors" json:"since_cursors"`
	UntilCursors string       `resp:"until-cursors" json:"until_cursors"`
	From, To     []log.Cursor `json:"-"`

	Mergeable int64 `resp:"mergeable" json:"mergeable"` // conflicts that Merge would resolve
	Resolved  int64 `resp:"resolved" json:"resolved"`   // conflicts of Keep that are repaired
	// Overwritten counts, with Merge, the parts on which somebody has replaced a matching change.
	Overwritten      int64  `resp:"overwritten" json:"overwritten"`
	FirstOverwritten []Part `resp:"first-overwritten" json:"first_overwritten"`
	// Expired counts the changed keys that are deleted because their former TTL has passed.
	Expired int64 `resp:"expired" json:"expired"`
	// Collisions counts the counters and keys whose numbers or names may have been given out twice.
	Collisions      int64  `resp:"collisions" json:"collisions"`
	FirstCollisions []Part `resp:"first-collisions" json:"first_collisions"`

	KeptTransactions int64 `resp:"kept-transactions" json:"kept_transactions"` // they stay whole
	CutTransactions  int64 `resp:"cut-transactions" json:"cut_transactions"`   // they are selected in part

	Prefixes []PrefixCount `resp:"prefixes" json:"prefixes"` // in the order of the prefixes

	// UnknownNames are those of the request's clients and users that match nobody who has written in
	// the span. If there are any, Writers has those who did, with the most changes first.
	UnknownNames []string `resp:"unknown-names" json:"unknown_names"`
	Writers      []Writer `resp:"writers" json:"writers"`

	// With these four fields kevy undo joins the replies of all groups of a cluster.
	Slots     *slot.Set `resp:"slots" json:"-"` // that the group serves; nil outside a cluster
	NowMS     int64     `resp:"time" json:"-"`
	CommandMS int64     `resp:"command-time" json:"-"` // of the newest command, if the request means that
	// NoMatch says why there is nothing to undo. Outside a cluster this is an error.
	NoMatch string `resp:"no-match,null" json:"no_match,omitempty"`

	Selected []Selected `resp:"selected" json:"selected"` // the most changes first
	Returned int64      `resp:"returned" json:"returned"` // the changed keys that were missing

	// FirstMS and LastMS are the times of the selected changes, or 0 if there are none.
	FirstMS  int64 `resp:"first" json:"first"`
	LastMS   int64 `resp:"last" json:"last"`
	CutFlush bool  `resp:"cut-flush" json:"cut_flush"` // a flush or swap is selected only for some keys

	// Repairable counts the keys in which others have saved a bad value again, so that only an undo by
	// field repairs them.
	Repairable int64 `resp:"repairable" json:"repairable"`
	// Superseded counts the mergeable conflicts that a merge would report as overwritten.
	Superseded int64 `resp:"superseded" json:"superseded"`
	// LostInCopy counts the overwritten parts that a full copy from Redis has replaced. Overwrite can
	// still bring those back after the merge.
	LostInCopy int64 `resp:"lost-in-copy" json:"lost_in_copy"`

	// Examples has a few changed parts of each of the first prefixes, if FirstKeys lacks some keys.
	Examples []Part `resp:"examples" json:"-"`

	// Sampled says that Repairable is an estimate, because there were over 1,000 keys to look at.
	Sampled bool `resp:"sampled" json:"sampled"`
	// Evicted counts the keys that were evicted while the undo wrote, for any reason: with Evict by
	// the store, and with WriteTo by Redis.
	Evicted int64 `resp:"evicted" json:"evicted"`

	// Paths counts, in a plan, what the selected changes have done to the fields and JSON members of
	// keys that existed. The paths with the most keys come first. NotJSON counts the strings that have
	// no paths. Without ByField, the counts of over 1,000 keys come from a sample.
	Paths        []PathCount `resp:"paths" json:"paths"`
	MorePaths    bool        `resp:"more-paths" json:"more_paths"`
	NotJSON      int64       `resp:"not-json" json:"not_json"`
	PathsSampled bool        `resp:"paths-sampled" json:"paths_sampled"`
	// UnmatchedPaths is an error, unless other groups of a cluster may have these paths.
	UnmatchedPaths []UnmatchedPath `resp:"unmatched-paths" json:"-"`
	// Outlived counts the overwritten parts whose keys only the selected changes have kept alive.
	Outlived int64 `resp:"outlived" json:"outlived"`

	past.Evictions

	// These are as in the request.
	OnConflict Policy `json:"-"`
	ByField    bool   `json:"-"`
	Evict      bool   `json:"-"`
}

// Part describes a part of a key.
type Part struct {
	DB   int    `resp:"db" json:"db"`
	Key  string `resp:"key" json:"key"`
	Kind string `resp:"part" json:"part"`           // key, value, field, member or ttl
	Name string `resp:"name" json:"name,omitempty"` // of a field or member
	// Found is the value that the undo has found, and Former the one before the first matching change.
	// nil means that the part did not exist. Long values are cut, and collections are described.
	Found  *string `resp:"found" json:"found"`
	Former *string `resp:"former" json:"former"`

	Mergeable bool    `resp:"mergeable" json:"mergeable"`     // it is a conflict that Merge resolves
	Merged    *string `resp:"merged" json:"merged"`           // what Merge gives; nil if it is not mergeable
	Cause     Cause   `resp:"cause" json:"cause,omitempty"`   // why it stays, or needs a check
	Detail    string  `resp:"detail" json:"detail,omitempty"` // the cause as a sentence for people

	// Path names a member of a JSON object, as in .price.net. The values are then that member's.
	Path string `resp:"path" json:"path,omitempty"`
}

// Cause says why a part is a conflict or a collision.
type Cause = rules.Cause

// PrefixCount counts the changed keys and the conflicts of a prefix. A prefix ends with the key's
// first colon. It is "" for keys without one, and OtherPrefixes once there are too many.
type PrefixCount struct {
	Prefix    string `resp:"prefix" json:"prefix"`
	Keys      int64  `resp:"keys" json:"keys"`
	Conflicts int64  `resp:"conflicts" json:"conflicts"`
}

// OtherPrefixes stands for the prefixes after the first mostPrefixes.
const OtherPrefixes = "*"

// Writer is an author who has changed keys in the span of an undo.
type Writer struct {
	User    string `resp:"user" json:"user"`
	Client  string `resp:"client" json:"client"`
	Changes int64  `resp:"changes" json:"changes"`
	Address string `resp:"address" json:"address"` // of the host, or of the only selected connection
}

// Selected counts the selected changes that one host and author has made with one command.
type Selected struct {
	Writer
	Command     string `resp:"command" json:"command"`
	Connections int64  `resp:"connections" json:"connections"` // at least
	// WroteMore says that these connections have also made changes in the span that are not selected.
	// That tells an application from a script which has done nothing else.
	WroteMore bool `resp:"wrote-more" json:"wrote_more"`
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
	r.SinceCursors, r.UntilCursors = "", ""
	r.Since, r.From = describePoint(before), before.Cursors
	r.Until, r.To = history.FormatMS(before.TimeMS)+" after "+before.Change, after
}

func describePoint(p *history.Resolved) string {
	switch {
	case p.Change != "":
		return history.FormatMS(p.TimeMS) + " before " + p.Change
	case p.Import:
		return history.FormatMS(p.TimeMS) + " where the log begins with a copy from Redis"
	case p.TimeMS != 0:
		return history.FormatMS(p.TimeMS)
	}
	return history.FormatCursors(p.Cursors)
}
