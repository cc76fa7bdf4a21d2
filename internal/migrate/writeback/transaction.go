package writeback

import (
	"encoding/json"
	"fmt"

	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// transaction collects commands, with the marks that make the follower log them as an undo.
type transaction struct {
	redis       *redis
	conn        *conn
	commands    []command
	guards      []guard
	firstDB, db int  // selected before the first command, and after the last
	marked      bool // the marker key exists in the selected database
}

// command is one command of a transaction.
type command struct {
	verb string
	args [][]byte
}

// begin returns a transaction that has only its first mark.
func (r *redis) begin(c *conn, db int) *transaction {
	tx := &transaction{redis: r, conn: c, firstDB: db, db: db}
	tx.mark(r.mark)
	return tx
}

func (tx *transaction) queue(verb string, args ...[]byte) {
	tx.commands = append(tx.commands, command{verb, args})
}

func (tx *transaction) mark(value []byte) {
	tx.queue("SET", tx.redis.marker, value)
	tx.marked = true
}

func (tx *transaction) unmark() {
	if tx.marked {
		tx.queue("DEL", tx.redis.marker)
		tx.marked = false
	}
}

// switchTo selects a database, and leaves no marker key in the previous one.
func (tx *transaction) switchTo(db int) {
	if db != tx.db {
		tx.unmark()
		tx.queue("SELECT", number(int64(db)))
		tx.db = db
	}
}

// write queues the undo of one key, and its record. staged is nil unless it has the key's value.
func (tx *transaction) write(w *undo.RemoteWrite, staged *stagedValue) error {
	tx.switchTo(w.DB)
	if w.Delta != nil {
		tx.add(w)
		return tx.record(w)
	}

	// SET and RENAME would free a large collection while all clients wait.
	replaces := staged != nil || w.Effects[0].Op == effect.Set
	if replaces && w.Found.Exists && w.Found.Type() != state.TypeString {
		tx.queue("UNLINK", w.Key)
	}
	if staged != nil {
		staged.moveTo(tx, w.Key)
	} else {
		for i := range w.Effects {
			tx.effect(&w.Effects[i])
		}
	}
	return tx.record(w)
}

// record queues the record of a key, if it has one.
func (tx *transaction) record(w *undo.RemoteWrite) error {
	if len(w.Record) == 0 {
		return nil
	}
	mark, err := json.Marshal(fromredis.KeyMark{Key: append([]byte{}, w.Key...), Record: w.Record})
	tx.mark(mark)
	return err
}

// effect queues the command of an effect.
func (tx *transaction) effect(e *effect.Effect) {
	switch {
	case e.Op == effect.Del:
		tx.queue("UNLINK", e.Args...) // frees the value in the background
	case tx.redis.is62 && e.Op == effect.XSetID:
		tx.queue("XSETID", e.Args[:2]...) // ENTRIESADDED and MAXDELETEDID came with Redis 7
	case tx.redis.is62 && e.Op == effect.XGroup:
		tx.queue("XGROUP", e.Args[:min(len(e.Args), 4)]...) // so did ENTRIESREAD
	default:
		tx.queue(e.Op.String(), e.Args...)
	}
}

// next returns the index that the reply of the next command will have among those of exec.
func (tx *transaction) next() int { return len(tx.commands) }

// exec runs the transaction, and returns the replies of its commands. It returns undo.ErrChanged if
// a watched key has changed.
func (tx *transaction) exec() ([]any, error) {
	tx.enqueue()
	return tx.results()
}

// enqueue queues the transaction on its connection.
func (tx *transaction) enqueue() {
	tx.unmark()
	c := tx.conn
	c.use(tx.firstDB)
	c.queue("MULTI")
	for _, cmd := range tx.commands {
		c.queue(cmd.verb, cmd.args...)
	}
	c.queue("EXEC")

	// A SELECT within the transaction counts only if the transaction runs.
	if tx.db != tx.firstDB {
		c.db = -1
	}
}

// results is the rest of exec after enqueue.
func (tx *transaction) results() ([]any, error) {
	replies, err := tx.conn.flush()
	if err != nil {
		return nil, err
	}
	return resultsOf(tx.commands, replies[len(replies)-1])
}

// resultsOf returns the replies of commands, given the reply of their EXEC or script.
func resultsOf(commands []command, reply any) ([]any, error) {
	results, ran := reply.([]any)
	if !ran {
		return nil, undo.ErrChanged
	}
	verbs := make([]string, len(commands))
	for i := range commands {
		verbs[i] = commands[i].verb
	}
	if err := firstRefusal(verbs, results); err != nil {
		return nil, fmt.Errorf("%w. The other commands of its transaction have run", err)
	}
	return results, nil
}
