package fromredis

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

// This file is the follower's side of an undo that package writeback writes into Redis.

// MarkerKey begins the name of the key that each transaction of such an undo sets and deletes. The
// rest of the name is random, so no application has that key. Older versions add nothing.
//
// The transaction begins with a SET of an UndoMark. After the commands of a key there may be a SET
// of a KeyMark. The values are JSON. The follower does not log these SETs.
const MarkerKey = "__kevy__:undo"

// UndoMark says which undo a transaction belongs to.
type UndoMark struct {
	// Store is the hash seed of the follower's log. The records name frames of that log, so any other
	// follower of the same Redis ignores them.
	Store  uint64 `json:"store"`
	User   string `json:"user"`
	Client string `json:"client"` // has the undo's ID
}

// KeyMark has the record of a key in the marker's database.
type KeyMark struct {
	Key    []byte   `json:"key"`
	Record [][]byte `json:"record"`
}

// markOf returns the value that a command gives the marker key. ok is false for any other command.
func markOf(q *request, marker []byte) (value []byte, ok bool) {
	if len(q.args) != 3 || string(q.args[0]) != "SET" || !bytes.Equal(q.args[1], marker) {
		return nil, false
	}
	return q.args[2], true
}

// undoMarkOf returns the mark of a transaction, or nil if no undo has written the transaction.
func undoMarkOf(cmds []request) *UndoMark {
	first := cmds[0].args
	if len(first) != 3 || !bytes.HasPrefix(first[1], []byte(MarkerKey)) {
		return nil
	}
	mark := new(UndoMark)
	value, _ := markOf(&cmds[0], first[1])
	if json.Unmarshal(value, mark) != nil || mark.Client == "" || !leavesNoMarker(cmds, first[1]) {
		return nil
	}
	return mark
}

// leavesNoMarker reports whether a transaction only sets the marker key and deletes it again. If an
// application kept or renamed the key, a log without the SETs would differ from Redis.
func leavesNoMarker(cmds []request, marker []byte) bool {
	marked := map[int]bool{} // by database
	for i := range cmds {
		q := &cmds[i]
		switch _, sets := markOf(q, marker); {
		case sets:
			marked[q.db] = true
		case len(q.args) < 2 || !bytes.Equal(q.args[1], marker):
			// The command is about another key.
		case string(q.args[0]) == "DEL":
			delete(marked, q.db)
		default:
			return false
		}
	}
	return len(marked) == 0
}

// applyUndo logs a transaction of an undo as the store's own undo would.
func (d *store) applyUndo(mark *UndoMark, cmds []request) error {
	own := mark.Store == d.e.Dir().HashSeed()
	d.ticket.Author = log.NewAuthor(mark.User, mark.Client)
	if own {
		d.ticket.As = rules.UndoCommand
	}
	defer func() { d.ticket.Author, d.ticket.As = log.Author{}, log.NoCommand }()

	return engine.ReplayUndo(d.e, d.c, &d.ticket, d.local, func(u *engine.UndoReplay) (err error) {
		for i := 1; i < len(cmds) && err == nil; i++ {
			var key KeyMark
			if value, isMark := markOf(&cmds[i], cmds[0].args[1]); !isMark {
				err = d.runOrLeaveOut(&cmds[i], u.Run)
			} else if own && key.parse(value) {
				err = u.Attach(cmds[i].db, key.Key, key.Record)
			}
		}
		return err
	})
}

// parse reads a mark, and reports whether the log can take it. Any client of Redis can set the key.
func (m *KeyMark) parse(value []byte) bool {
	unfit := func(piece []byte) bool { return len(piece) == 0 || len(piece) > log.MaxUndo }
	return json.Unmarshal(value, m) == nil && m.Key != nil && !slices.ContainsFunc(m.Record, unfit)
}

// Advanced returns a channel that gets an element when the offset in the link's status has grown.
// Only one goroutine at a time may wait for it.
func (r *Replica) Advanced() <-chan struct{} { return r.advanced }

// undosFile is the file in a data directory that has an undoTimes.
const undosFile = sidefile.Undos

// undoTimes has when undos began to write into Redis, in unix ms.
type undoTimes struct {
	Newest     int64 `json:"newest"`
	BeforeCopy int64 `json:"before_copy"` // the newest that a full copy has followed
}

// BeginUndo records that an undo is about to write into Redis.
func (r *Replica) BeginUndo() error {
	_, err := r.updateUndos(func(t *undoTimes) { t.Newest = r.eng.Now() })
	return err
}

// UndoBeforeCopy returns when the newest undo began that a full copy has followed, or 0. The log
// may lack transactions of that undo, or have some that Redis has lost.
func (r *Replica) UndoBeforeCopy() (ms int64, err error) {
	t, err := r.updateUndos(func(*undoTimes) {})
	return t.BeforeCopy, err
}

// doubtUndos records that a full copy follows all undos so far.
func (r *Replica) doubtUndos() error {
	_, err := r.updateUndos(func(t *undoTimes) { t.BeforeCopy = t.Newest })
	return err
}

// updateUndos reads undosFile, calls change, and writes the file if the times differ then.
func (r *Replica) updateUndos(change func(*undoTimes)) (undoTimes, error) {
	r.undosMu.Lock()
	defer r.undosMu.Unlock()
	dir := r.eng.Dir().Path()
	stored, err := sidefile.Read[undoTimes](r.eng.FS(), dir, undosFile)
	t := stored
	if errors.Is(err, vfs.ErrBadRecord) { // assume the worst, and keep following
		t = undoTimes{Newest: r.eng.Now(), BeforeCopy: r.eng.Now()}
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return t, err
	}

	change(&t)
	if t == stored {
		return t, nil
	}
	return t, sidefile.Write(r.eng.FS(), dir, undosFile, t)
}
