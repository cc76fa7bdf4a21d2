package engine

import "github.com/kevydb/kevy/log"

// ConsistentPoint returns a consistent point: the cursors of all shards at one instant, which split
// no group. The logs are durable up to there, and committed in a replica group. ConsistentPoint
// holds the locks of all shards only to read the cursors, without I/O.
func (e *Engine) ConsistentPoint() ([]log.Cursor, error) {
	if err := e.brokenErr(); err != nil {
		return nil, err
	}
	point, err := e.committedTails()
	if err != nil {
		return nil, err
	}
	for _, sh := range e.shards {
		if err := sh.log().Sync(); err != nil {
			return nil, err
		}
	}
	return point, nil
}

// committedTails returns the tails of the logs at one instant, when they are committed.
func (e *Engine) committedTails() ([]log.Cursor, error) {
	var t Ticket
	e.NoteAll(&t) // fails the wait if a rewind comes after the tails
	_, tails := e.Tails()
	e.NoteAll(&t)
	return tails, e.Await(&t)
}

// Tails returns the log directory and the tails of its logs at one instant. The tails are a
// consistent point. Tails holds the locks of all shards for that instant, without I/O.
func (e *Engine) Tails() (*log.Dir, []log.Cursor) {
	e.lock(e.all())
	defer e.unlock(e.all())
	return e.Dir(), e.LogTails()
}

// LogTails returns the tail of each shard's log. It takes no lock, so the tails are a consistent
// point only while nothing is appended.
func (e *Engine) LogTails() []log.Cursor {
	dir := e.Dir()
	tails := make([]log.Cursor, dir.Shards())
	for i := range tails {
		tails[i] = dir.Log(i).Tail()
	}
	return tails
}

// SafeTails is Tails, but returns only when the logs are as safe up to there as appendfsync
// promises. Readers then see all frames before the tails.
func (e *Engine) SafeTails() (*log.Dir, []log.Cursor, error) {
	dir, tails := e.Tails()
	if err := e.brokenErr(); err != nil {
		return nil, nil, misconf(err)
	}
	var t Ticket
	for _, sh := range e.shards {
		sh.locked(func() { t.note(sh) })
	}
	return dir, tails, misconf(e.Await(&t))
}
