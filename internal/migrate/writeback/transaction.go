package writeback

import (
	"encoding/json"
	"fmt"

	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

var markerKey = []byte(fromredis.MarkerKey)

// transaction is an open MULTI with the marks that make the follower log it as an undo.
type transaction struct {
	*conn
	is62    bool
	firstDB int
	first   int  // the index of its first command among the queued ones
	marked  bool // the marker key exists in the selected database
}

// begin queues the beginning of a transaction.
func (r *redis) begin(c *conn, db int) *transaction {
	c.use(db)
	c.queue("MULTI")
	tx := &transaction{conn: c, is62: r.is62, firstDB: db, first: len(c.verbs)}
	tx.mark(r.mark)
	return tx
}

func (tx *transaction) mark(value []byte) {
	tx.queue("SET", markerKey, value)
	tx.marked = true
}

func (tx *transaction) unmark() {
	if tx.marked {
		tx.queue("DEL", markerKey)
		tx.marked = false
	}
}

// switchTo selects a database, and leaves no marker key in the former one.
func (tx *transaction) switchTo(db int) {
	if db != tx.db {
		tx.unmark()
		tx.use(db)
	}
}

// write queues the undo of one key, and its record. staged is nil unless it has the key's value.
func (tx *transaction) write(w *undo.RemoteWrite, staged *stagedValue) error {
	tx.switchTo(w.DB)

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
	case tx.is62 && e.Op == effect.XSetID:
		tx.queue("XSETID", e.Args[:2]...) // ENTRIESADDED and MAXDELETEDID came with Redis 7
	case tx.is62 && e.Op == effect.XGroup:
		tx.queue("XGROUP", e.Args[:min(len(e.Args), 4)]...) // so did ENTRIESREAD
	default:
		tx.queue(e.Op.String(), e.Args...)
	}
}

// next returns the index that the reply of the next command will have among those of exec.
func (tx *transaction) next() int { return len(tx.verbs) - tx.first }

// exec runs the transaction, and returns the replies of its commands. It returns undo.ErrChanged if
// a watched key has changed.
func (tx *transaction) exec() ([]any, error) {
	// A SELECT within the transaction counts only if the transaction runs.
	tx.unmark()
	if tx.db != tx.firstDB {
		tx.db = -1
	}
	tx.queue("EXEC")
	verbs := tx.verbs[tx.first:]
	replies, err := tx.flush()
	if err != nil {
		return nil, err
	}
	results, ran := replies[len(replies)-1].([]any)
	if !ran {
		return nil, undo.ErrChanged
	}
	if err := firstRefusal(verbs, results); err != nil {
		return nil, fmt.Errorf("%w. The other commands of its transaction have run", err)
	}
	return results, nil
}
