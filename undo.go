package kevy

import (
	"context"
	"errors"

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
	// Client and User are the names in Change. Writes through the methods of a store have none.
	Client, User string
	// ID selects the changes of an earlier undo. It goes only with Prefix and DryRun.
	ID string
	// Prefix limits the undo to keys with this prefix.
	Prefix string
	// DryRun reports what would change, and changes nothing.
	DryRun bool
}

// UndoResult says what an undo has done.
type UndoResult struct {
	ID           string // for Undo.ID; empty after a dry run
	Since, Until Point  // the span of the undone changes
	Keys         int64  // how many keys were changed
	Conflicts    int64  // how many parts of keys stay, because other changes have touched them

	// FirstKeys and FirstConflicts have the first 20 of both, in the order of database and key.
	FirstKeys, FirstConflicts []UndoPart
}

// UndoPart is a part of a key that an undo has changed, or that is a conflict.
type UndoPart struct {
	DB   int
	Key  string
	Kind string // key, value, field, member or ttl
	Name string // of a field or member
	// Found is the value that the undo has found, and Former the one before the undone changes. nil
	// means that the part did not exist. Long values are cut, and collections are described.
	Found, Former *string
}

// Undo takes back the selected changes in all databases, and keeps all other changes:
//
//	result, err := store.Undo(ctx, kevy.Undo{Command: "FLUSHALL"})
//
// It works on parts of keys: the value of a string, a field of a hash, a member of a set or sorted
// set, and the TTL. A list or a stream is one part. A part that another change has touched since is
// a conflict, and stays as it is.
//
// Undo writes many small transactions, each key whole, while other goroutines use the store. If ctx
// ends or the process is killed halfway, the same call finishes the job.
func (s *Store) Undo(ctx context.Context, which Undo) (*UndoResult, error) {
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
	if s.replica != nil {
		return nil, ErrReadOnly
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
	return &UndoResult{
		ID: r.ID, Since: Point{Cursors: r.From}, Until: Point{Cursors: r.To}, Keys: r.Keys, Conflicts: r.Conflicts,
		FirstKeys: undoParts(r.FirstKeys), FirstConflicts: undoParts(r.FirstConflicts),
	}, s.safe(&t)
}

// request returns the selection as package undo names it.
func (u *Undo) request(db int) (req undo.Request, err error) {
	req = undo.Request{Client: u.Client, User: u.User, ID: u.ID, Prefix: []byte(u.Prefix), DB: db, DryRun: u.DryRun}
	since, err := u.Since.named()
	if err != nil {
		return req, err
	}
	if !since.IsLatest() {
		req.Since = &since
	}
	if u.Command != "" {
		pattern, err := history.ParsePattern(u.Command)
		if err != nil {
			return req, failed("undoing changes", err)
		}
		req.Command = &pattern
	}
	req.Until, err = u.Until.named()
	return req, err
}

func undoParts(sample undo.Sample) (parts []UndoPart) {
	for _, p := range sample {
		parts = append(parts, UndoPart(p))
	}
	return parts
}
