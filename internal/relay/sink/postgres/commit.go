package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// idleLimit is how long PostgreSQL keeps the transaction of a relay that has stopped inside it.
const idleLimit = "30s"

// Commit implements sink.Sink. It usually takes two round trips.
func (d *database) Commit(ctx context.Context, events []sink.Event, position string) error {
	return d.connected(ctx, func() error {
		// An idle relay writes nothing, but must notice that it is fenced.
		if len(events) == 0 && position == d.held.position {
			row, err := d.readPosition(ctx)
			if err == nil && row != d.held {
				return sink.ErrMoved
			}
			return err
		}

		// An error about the data makes the relay look for the event that causes it.
		err := d.transact(ctx, events, position)
		if d.documents && hasCode(err, uniqueViolation) {
			err = d.resolveConflict(ctx, events, position, err)
		}
		if len(events) == 0 || !refusesData(err) || errors.Is(err, sink.ErrRejected) {
			return err
		}
		if len(events) == 1 && events[0].Op == sink.OpPut {
			if err := d.checkSetup(ctx, &events[0]); err != nil {
				return err
			}
		}
		if hasCode(err, aboutSize...) {
			return fmt.Errorf("%w: %w", sink.ErrTooLarge, err)
		}
		return fmt.Errorf("%w: %w", sink.ErrRejected, err)
	})
}

// transact makes the transaction of a commit. It runs some statements before those of the events.
func (d *database) transact(ctx context.Context, events []sink.Event, position string, before ...statement) error {
	// The position comes first: its row lock keeps other relays out until the transaction ends.
	err := d.begin(ctx, position)
	if err == nil && len(before) > 0 {
		_, err = d.run(ctx, before...)
	}
	if err == nil {
		err = d.write(ctx, events)
	}
	if err == nil {
		d.held.position = position
	}
	return err
}

// checkSetup follows the refusal of a document. It writes some rows again as they are, the key's
// own first, and rolls that back. If the table refuses them all, its triggers or constraints fail
// whatever the data. A rejected event would then delete a row that is right.
func (d *database) checkSetup(ctx context.Context, refused *sink.Event) error {
	text, _ := keyText(refused.Key)
	table, columns := d.tables.data, documentsLayout.columns
	rows, err := d.run(ctx, sql("ROLLBACK"), sql(`(SELECT key, db FROM `+table+` WHERE key = $1 AND db = $2)
		UNION ALL (SELECT key, db FROM `+table+` WHERE key <> $1 LIMIT 3)`, string(text), strconv.Itoa(refused.DB)))
	if err != nil || len(rows) == 0 {
		return err
	}

	var refusal error
	for _, row := range rows {
		_, refusal = d.run(ctx, sql("BEGIN"), sql("SET CONSTRAINTS ALL IMMEDIATE"),
			sql(`INSERT INTO `+table+` (`+columns+`) SELECT `+columns+` FROM `+table+` WHERE key = $1 AND db = $2 `+orUpdate,
				string(row[0]), string(row[1])),
			sql("ROLLBACK"))
		if !refusesData(refusal) {
			return refusal
		}
		if _, err := d.run(ctx, sql("ROLLBACK")); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: table %s also refuses the rows that it has, so check its triggers and constraints: %w",
		sink.ErrPermanent, table, refusal)
}

// begin opens the transaction, and moves the position if this relay still holds it.
func (d *database) begin(ctx context.Context, position string) error {
	rows, err := d.run(ctx,
		sql("BEGIN ISOLATION LEVEL READ COMMITTED"),
		sql("SET LOCAL idle_in_transaction_session_timeout = '"+idleLimit+"'"),
		sql(`UPDATE `+d.tables.position+` SET position = $1, committed = now()
			WHERE owner = $2 AND claim = $3 AND position = $4 RETURNING claim`,
			position, d.owner, strconv.FormatInt(d.held.claim, 10), d.held.position))
	if err == nil && len(rows) == 0 {
		return d.whyMoved(ctx)
	}
	return err
}

// write stores the events and commits the transaction.
func (d *database) write(ctx context.Context, events []sink.Event) error {
	// Rejected events are also listed in a table of their own.
	var rejected []sink.Event
	for i := range events {
		if events[i].Op == sink.OpRejected {
			rejected = append(rejected, events[i])
		}
	}
	if len(rejected) > 0 {
		if _, err := d.run(ctx, d.insert(d.tables.rejected, rejected)); err != nil {
			return err
		}
	}

	// The removal of many documents can't be made smaller, so the role's timeouts must not end it.
	if d.documents && slices.ContainsFunc(events, sink.AboutMany) {
		_, err := d.run(ctx, sql(`SELECT set_config(name, '0', true) FROM pg_settings
			WHERE name IN ('statement_timeout', 'transaction_timeout')`))
		if err != nil {
			return err
		}
	}

	// The parameters of a statement last only until next is called again, so each is sent before that.
	// The last one shares its round trip with COMMIT.
	var last []statement
	for len(events) > 0 {
		if len(last) > 0 {
			if _, err := d.run(ctx, last...); err != nil {
				return err
			}
		}
		s, n := d.next(events)
		last, events = append(last[:0], s), events[n:]
	}
	_, err := d.run(ctx, append(last, sql("COMMIT"))...)
	return err
}

// next returns the statement for the first n events. It is valid until the next call.
func (d *database) next(events []sink.Event) (s statement, n int) {
	if !d.documents {
		return d.insert(d.tables.data, events), len(events)
	}

	// One statement takes all documents up to the next event about many keys.
	if n = slices.IndexFunc(events, sink.AboutMany); n < 0 {
		n = len(events)
	}
	if n > 0 {
		return statement{sql: writeDocuments(d.tables.data), params: d.documentRows.encode(events[:n]), binary: true}, n
	}

	// TRUNCATE would block readers, and show older snapshots an empty table.
	remove := "DELETE FROM " + d.tables.data
	switch e := &events[0]; {
	case e.Op == sink.OpSweep:
		s = sql(remove+" WHERE epoch <> $1", strconv.FormatInt(e.Document.Epoch, 10))
	case e.Op != sink.OpReset:
		s = sql("SELECT") // other events change no document
	case e.DB == sink.NoDB:
		s = sql(remove)
	default:
		s = sql(remove+" WHERE db = $1", strconv.Itoa(e.DB))
	}
	s.timeout = deleteTimeout
	return s, 1
}

func (d *database) insert(table string, events []sink.Event) statement {
	return statement{sql: appendEvents(table), params: d.eventRows.encode(events), binary: true}
}
