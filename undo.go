package kevy

import (
	"context"
	"errors"
	"slices"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo"
)

// Undo selects the changes that Store.Undo takes back. A change must meet all conditions. At least
// one of Since, Command and ID must be set.
type Undo struct {
	// Since and Until bound the changes. The zero Until is now.
	Since, Until Point
	// Command is a write command such as "FLUSHALL" or "DEL user:*". Without Since, it means the
	// newest such command that has changed something.
	Command string
	// Exact leaves out the other commands of the family, such as UNLINK for DEL.
	Exact bool
	// Cause is "evicted" for evictions, or "copy" for what full copies from Redis have removed.
	Cause string
	// Client and User are the names in Change. Store.Named gives a store's own writes one.
	// Clients and Users have further names. Each name also matches as a glob pattern.
	Client, User   string
	Clients, Users []string
	// Unnamed selects the clients without a name, beside those in Clients.
	Unnamed bool
	// Addresses are those of clients, such as "10.0.3.7", "10.0.3.7:51422" or "10.0.3.*".
	Addresses []string
	// ID selects the changes of an earlier undo. It excludes all conditions above.
	ID string
	// Prefix limits the undo to keys with this prefix. Prefixes has further ones.
	Prefix   string
	Prefixes []string
	// Keys limits the undo to these keys. It excludes prefixes.
	Keys []string
	// ExceptPrefixes leaves out the keys with these prefixes.
	ExceptPrefixes []string
	// DB limits Store.Undo to one database. nil means all.
	DB *int
	// Whole also selects the rest of each command, transaction or script with a selected change, in
	// any database. Only ExceptPrefixes still holds for that rest.
	Whole bool

	// OnConflict says what becomes of a part that another change has touched since.
	OnConflict ConflictPolicy
	// ByField is for programs that load an object, change it, and save all of it. A write then changes
	// only the fields of a hash, and the members of a JSON object, whose values differ. So a bad value
	// that others have saved again is repaired too. It implies MergeConflicts.
	ByField bool
	// OnlyFields takes the changes back only at these paths, such as ".price" or ".price.net", and
	// keeps the rest of their work. The first step in a hash is its field. It creates and deletes no
	// key, and changes no TTL. What it can't repair is in UndoResult.FirstOverwritten, with its cause.
	// It implies ByField and Partial.
	OnlyFields []string
	// Partial undoes commands and transactions part by part, also if some of their parts stay.
	Partial bool
	// Evict makes room as any write does, if the keys do not fit Config.MaxMemory: it evicts keys with
	// a TTL. Without it, or if these are too few, such an undo is refused and changes nothing.
	Evict bool
	// Count is the length of each list in the result. 0 means 20, and -1 means no limit.
	Count int
	// DryRun reports what would change, and changes nothing. It also works on a replica.
	DryRun bool
}

// ConflictPolicy says what an undo does with a part of a key that another change has touched after
// an undone change.
type ConflictPolicy uint8

const (
	// KeepConflicts leaves the part as it is.
	KeepConflicts = ConflictPolicy(undo.Keep)
	// MergeConflicts repeats the other changes on the former value: increments add up, and a list
	// gets its lost elements back beside the new ones. What can't be repeated stays a conflict.
	MergeConflicts = ConflictPolicy(undo.Merge)
	// OverwriteConflicts writes the former value, and so discards the other changes.
	OverwriteConflicts = ConflictPolicy(undo.Overwrite)
)

// UndoResult says what an undo has done.
type UndoResult struct {
	ID           string // for Undo.ID; empty after a dry run
	Since, Until Point  // the span of the undone changes

	Keys        int64 // how many keys were changed
	Expired     int64 // how many of them were deleted, because their former TTL has passed
	Conflicts   int64 // how many parts of keys stay, because other changes have touched them
	Mergeable   int64 // how many of them MergeConflicts would resolve
	Resolved    int64 // how many conflicts of KeepConflicts are repaired
	Repairable  int64 // in how many keys Undo.ByField would repair more than a merge
	Overwritten int64 // with MergeConflicts: on how many parts another change has replaced an undone one
	Collisions  int64 // how many counters and keys may have given out a number or a name twice

	Sampled bool // Repairable is an estimate, because there were over 1,000 keys to look at

	KeptTransactions int64 // how many commands and transactions stay whole
	CutTransactions  int64 // of how many only some changes were selected

	// These have the first ones, in the order of database and key. Undo.Count says how many.
	FirstKeys, FirstConflicts, FirstOverwritten, FirstCollisions []UndoPart

	Prefixes []UndoPrefix // in their order

	// Paths counts, after a dry run, the fields that the selected changes have changed: up to 100,
	// with the most keys first. Without ByField, the counts of over 1,000 keys come from a sample.
	Paths        []UndoPath
	PathsSampled bool

	// With Undo.Evict, ToEvict and ToEvictBytes estimate what has to go, also in a dry run. Evicted
	// counts the keys that have gone, and OwnEvicted those of them that the undo has selected.
	ToEvict, ToEvictBytes int64
	Evicted, OwnEvicted   int64
	FirstOwnEvicted       []UndoPart // whole keys, without values

	// UnknownNames are the clients and users that match nobody who has written in the span. If there
	// are any, Writers has those who did, with the most changes first.
	UnknownNames []string
	Writers      []UndoWriter
}

// UndoPart is a part of a key that an undo has changed, or that is a conflict.
type UndoPart struct {
	DB   int
	Key  string
	Kind string // key, value, field, member or ttl
	Name string // of a field or member
	Path string // with Undo.ByField: the member of a JSON object that the values are of, as in .price.net
	// Found is the value that the undo has found, and Former the one before the undone changes. nil
	// means that the part did not exist. Long values are cut, and collections are described.
	Found, Former *string

	Mergeable bool    // it is a conflict that MergeConflicts resolves
	Merged    *string // what a merge gives; nil also for a conflict that is not mergeable
	Cause     string  // why it stays or needs a check, as in the reply of PAST.UNDO
	Detail    string  // the cause as a sentence
}

// UndoPrefix counts the changed keys and the conflicts of a prefix. A prefix ends with the key's
// first colon. It is "" for keys without one, and "*" for all prefixes after the first 1000.
type UndoPrefix struct {
	Prefix          string
	Keys, Conflicts int64
}

// UndoPath counts the keys in which the selected changes have changed a field or a JSON member.
type UndoPath struct {
	Path     string // for Undo.OnlyFields
	Keys     int64
	From, To *string // the values of one such change; nil means that there was none
	Same     bool    // all these changes have written that value
}

// UndoWriter is an author who has changed keys in the span of an undo.
type UndoWriter struct {
	User, Client string
	Changes      int64
}

// Undo takes back the selected changes in all databases, and keeps all other changes:
//
//	result, err := store.Undo(ctx, kevy.Undo{Command: "FLUSHALL"})
//
// It works on parts of keys: the value of a string, a field of a hash, a member of a set or sorted
// set, and the TTL. A list or a stream is one part. A part that another change has touched since is
// a conflict, and stays as it is unless Undo.OnConflict says otherwise. A command or transaction on
// several keys is undone whole or not at all. Later undos don't see the changes that earlier ones
// have taken back.
//
// Undo writes many small transactions, each key whole, while other goroutines use the store. If ctx
// ends or the process is killed halfway, the same call finishes the job. ctx also ends the wait for
// an Update that is open when Undo begins.
func (s *Store) Undo(ctx context.Context, which Undo) (*UndoResult, error) {
	if which.DB != nil {
		return s.DB(*which.DB).Undo(ctx, which)
	}
	return s.undo(ctx, which, history.AllDatabases)
}

// Undo is Store.Undo for the changes in this database.
func (d DB) Undo(ctx context.Context, which Undo) (*UndoResult, error) {
	if d.s == nil {
		return nil, ErrClosed
	}
	return d.s.undo(ctx, which, d.n)
}

func (s *Store) undo(ctx context.Context, which Undo, db int) (*UndoResult, error) {
	req, err := which.request(db)
	if err != nil {
		return nil, err
	}
	if err := s.begin(); err != nil {
		return nil, err
	}
	defer s.mu.RUnlock()
	if s.e.IsReplica() && !req.DryRun {
		return nil, ErrReadOnly
	}
	if err := s.e.AwaitLocks(ctx); err != nil { // an Update may hold them for longer than ctx lasts
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.closing, func() { cancel(ErrClosed) })()

	var t engine.Ticket
	r, err := s.undoer.Undo(ctx, undo.Host{Past: s.past()}, req, &t)
	if errors.Is(err, errMaxMemory) {
		return nil, err
	}
	if err != nil {
		return nil, failed("undoing changes", err)
	}
	return undoResult(r), s.safe(&t)
}

// request returns the selection as package undo names it.
func (u *Undo) request(db int) (req undo.Request, err error) {
	req = undo.Request{
		Clients: withName(u.Clients, u.Client), Users: withName(u.Users, u.User), ID: u.ID,
		Unnamed: u.Unnamed, DB: db, Whole: u.Whole, ByField: u.ByField,
		OnConflict: undo.Policy(u.OnConflict), Partial: u.Partial, Count: u.Count, DryRun: u.DryRun, Evict: u.Evict,
	}
	req.SetKeys(withName(u.Prefixes, u.Prefix), u.Keys, u.ExceptPrefixes)
	if err := req.SetOrigin(u.Addresses, u.Cause); err != nil {
		return req, failed("undoing changes", err)
	}
	if err := req.SetOnlyFields(u.OnlyFields); err != nil {
		return req, failed("undoing changes", err)
	}
	since, err := u.Since.named()
	if err != nil {
		return req, err
	}
	if !since.IsLatest() {
		req.Since = &since
	}
	if u.Command != "" {
		if req.Command, err = history.ParseSelection(u.Command, u.Exact); err != nil {
			return req, failed("undoing changes", err)
		}
	}
	req.Until, err = u.Until.named()
	return req, err
}

// withName returns a list of names with one more, unless that one is "".
func withName(names []string, name string) []string {
	if name == "" {
		return names
	}
	return append(slices.Clip(names), name)
}

func undoResult(r *undo.Result) *UndoResult {
	result := &UndoResult{
		ID: r.ID, Since: Point{Cursors: r.From}, Until: Point{Cursors: r.To},
		Keys: r.Keys, Expired: r.Expired, Conflicts: r.Conflicts, Mergeable: r.Mergeable, Resolved: r.Resolved,
		Overwritten: r.Overwritten, Collisions: r.Collisions, Repairable: r.Repairable, Sampled: r.Sampled,
		KeptTransactions: r.KeptTransactions, CutTransactions: r.CutTransactions,
		FirstKeys: undoParts(r.FirstKeys), FirstConflicts: undoParts(r.FirstConflicts),
		FirstOverwritten: undoParts(r.FirstOverwritten), FirstCollisions: undoParts(r.FirstCollisions),
		UnknownNames: r.UnknownNames, PathsSampled: r.PathsSampled,
		ToEvict: r.ToEvict, ToEvictBytes: r.ToEvictBytes, Evicted: r.Evicted, OwnEvicted: r.OwnEvicted,
	}
	for _, k := range r.FirstOwnEvicted {
		result.FirstOwnEvicted = append(result.FirstOwnEvicted, UndoPart{DB: k.DB, Key: k.Key, Kind: "key"})
	}
	for _, p := range r.Paths {
		result.Paths = append(result.Paths, UndoPath(p))
	}
	for _, p := range r.Prefixes {
		result.Prefixes = append(result.Prefixes, UndoPrefix(p))
	}
	for i := range r.Writers {
		r.Writers[i].Address = "" // an UndoWriter has all hosts of an author
	}
	for _, w := range undo.SumWriters(r.Writers) {
		result.Writers = append(result.Writers, UndoWriter{w.User, w.Client, w.Changes})
	}
	return result
}

func undoParts(sample []undo.Part) (parts []UndoPart) {
	for _, p := range sample {
		parts = append(parts, UndoPart{
			DB: p.DB, Key: p.Key, Kind: p.Kind, Name: p.Name, Path: p.Path, Found: p.Found, Former: p.Former,
			Mergeable: p.Mergeable, Merged: p.Merged, Cause: string(p.Cause), Detail: p.Detail,
		})
	}
	return parts
}
