package postgres

import (
	"context"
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
				return errMoved
			}
			return err
		}

		// The position comes first: its row lock keeps other relays out until the transaction ends.
		if err := d.begin(ctx, position); err != nil {
			return err
		}
		err := d.write(ctx, events)

		// An error about the data makes the relay look for the event that causes it.
		if len(events) > 0 && hasCode(err, aboutData...) {
			return fmt.Errorf("%w: %w", sink.ErrRejected, err)
		}
		if err == nil {
			d.held.position = position
		}
		return err
	})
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
	if n = slices.IndexFunc(events, func(e sink.Event) bool { return !e.Op.HasKey() }); n < 0 {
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
