package kevy

import (
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// Scan is the result of ChangesScan: some keys as they were at one cursor. The slices belong to the
// receiver.
type Scan struct {
	// Cursor is the position of the copy: Frames contain all changes before it and none after.
	Cursor log.Cursor
	// Next is the key to continue with. It is empty when there are no more keys.
	Next []byte
	// Frames are Redis commands that create the keys, in key order. Each has a command and its
	// arguments. A scan from the beginning starts with the function libraries (FUNCTION LOAD
	// REPLACE).
	Frames [][][]byte
	// DB is the database of the keys. It is 0 if the scan is not one of all databases.
	DB int
}

// ChangesScan returns commands that create the keys as they are now, beginning with the key start.
// A start of nil means the first key.
//
// The result has up to limit keys, and limit is at most 4096. It also ends after about 4 MiB. It
// has at least one key if there is one. With prefixes, only keys that start with one of them are
// returned, and other keys cost no time.
//
// A scan and the changes after its cursor together make an exact copy while writes continue.
// Package mirror does this.
//
// The errors are ErrFeedDisabled and ErrSeveralShards.
func (s *Store) ChangesScan(start []byte, limit int, prefixes ...[]byte) (Scan, error) {
	return s.only().ChangesScan(start, limit, prefixes...)
}

// ChangesScan does the same as Store.ChangesScan, for one shard. The function libraries are on
// shard 0.
//
// After AllDBs, start and Scan.Next have the number of the database before the key, such as
// "3:user:1". Each Scan has keys of one database, perhaps none.
func (d Shard) ChangesScan(start []byte, limit int, prefixes ...[]byte) (Scan, error) {
	if err := d.begin(); err != nil {
		return Scan{}, err
	}
	s := d.s
	defer s.mu.RUnlock()
	req := feed.ScanRequest{Shard: uint64(d.n), Start: start, Filter: d.filter(limit, prefixes)}
	var c copier
	at, next, err := s.feed.Keys(&req, s.freezer(nil), &c)
	if err != nil {
		return Scan{}, publicError(err)
	}
	return Scan{Cursor: at, Next: next, Frames: c.frames, DB: c.db}, nil
}

// freezer returns a function that takes a frozen view of a shard. c is the context of the
// transaction that asks for the view, or nil.
func (s *Store) freezer(c *command.Ctx) feed.Freezer {
	if view := s.viewOfCaller(); view != nil && c != nil {
		return func(db, shard int) (feed.Frozen, error) { return view.Freeze(db, shard) }
	}
	return func(db, shard int) (feed.Frozen, error) { return s.e.Freeze(c, db, shard) }
}

// copier collects copies of the frames of a scan.
type copier struct {
	frames   [][][]byte
	db       int
	size     int
	kept     int // number of frames at the last Keep
	keptSize int
}

// Add implements feed.KeySink.
func (c *copier) Add(e *effect.Effect) {
	payload, _ := effect.AppendPayload(nil, e)
	argv, _ := effect.DecodeArgv(payload, make([][]byte, 0, 1+len(e.Args))) // AppendPayload writes well-formed payloads
	c.frames = append(c.frames, argv)
	c.size += len(payload)
	c.db = int(e.DB)
}

// Size implements feed.KeySink.
func (c *copier) Size() int { return c.size }

// Keep implements feed.KeySink.
func (c *copier) Keep() { c.kept, c.keptSize = len(c.frames), c.size }

// Undo implements feed.KeySink.
func (c *copier) Undo() { c.frames, c.size = c.frames[:c.kept], c.keptSize }
