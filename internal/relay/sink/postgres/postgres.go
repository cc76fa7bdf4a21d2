package postgres

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// Kind describes the sink.
var Kind = sink.Kind{
	Schemes:   []string{"postgres", "postgresql"},
	Emits:     []sink.Emit{sink.Documents, sink.Changes, sink.Keys, sink.Outbox},
	HostLists: true,
	Open:      open,
}

const (
	// replyTimeout is the longest wait for the result of a statement.
	replyTimeout = time.Minute
	// deleteTimeout is the same for a reset or a sweep, which read the whole table.
	deleteTimeout = time.Hour
)

type database struct {
	address   address
	tables    tables
	name      string
	owner     string // random; tells this relay from others of its name
	documents bool
	log       *slog.Logger

	conn *pgconn.PgConn // nil while disconnected
	held positionRow    // what this relay wrote last; its claim is 0 before the first Claim

	documentRows documentRows
	eventRows    eventRows
}

func open(t sink.Target) (sink.Sink, error) {
	address, tables, err := parseTarget(t)
	if err != nil {
		return nil, fmt.Errorf("postgres: %w", err)
	}
	return &database{
		address: address, tables: tables, name: t.Name, owner: rand.Text(),
		documents: t.Emit == sink.Documents, log: t.Log,
	}, nil
}

// Close implements sink.Sink. The server rolls back an open transaction.
func (d *database) Close() error {
	if d.conn != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = d.conn.Close(ctx) // the socket is closed in any case
		d.conn = nil
	}
	return nil
}

// connected runs f with a connection. If f fails, it closes the connection, so that the next call
// finds the new primary after a failover. After refused data the connection stays.
func (d *database) connected(ctx context.Context, f func() error) error {
	// The settings are read for each connection, so that a new password file takes effect.
	if d.conn == nil {
		cfg, err := d.address.config()
		if err != nil {
			return fmt.Errorf("%w: %w", sink.ErrPermanent, err)
		}
		if d.conn, err = pgconn.ConnectConfig(ctx, cfg); err != nil {
			return classifyConnect(err)
		}
	}

	// The relay follows refused data with smaller commits. These need only the failed transaction to
	// end.
	err := f()
	if errors.Is(err, sink.ErrRejected) {
		if _, failed := d.run(ctx, sql("ROLLBACK")); failed == nil {
			return err
		}
	}
	if err != nil {
		_ = d.Close()
	}
	return err
}

// statement is SQL with its parameters.
type statement struct {
	sql     string
	params  [][]byte
	binary  bool          // the format of the parameters
	timeout time.Duration // 0: replyTimeout
}

// sql returns a statement with parameters in text format.
func sql(text string, params ...string) statement {
	s := statement{sql: text}
	for _, p := range params {
		s.params = append(s.params, append([]byte{}, p...)) // nil would be NULL
	}
	return s
}

// run sends statements in one round trip, and returns the rows of the last one as text. Outside a
// transaction, they are one transaction.
func (d *database) run(ctx context.Context, statements ...statement) ([][][]byte, error) {
	// The batch gets the longest timeout of its statements. Format 0 is text, and 1 is binary.
	var batch pgconn.Batch
	timeout := replyTimeout
	for _, s := range statements {
		format := []int16{0}
		if s.binary {
			format[0] = 1
		}
		batch.ExecParams(s.sql, s.params, nil, format, nil)
		timeout = max(timeout, s.timeout)
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	results, err := d.conn.ExecBatch(ctx, &batch).ReadAll()
	if err != nil || len(results) == 0 {
		return nil, classify(err)
	}
	return results[len(results)-1].Rows, nil
}

// ask runs a query whose result is one boolean. NULL counts as false.
func (d *database) ask(ctx context.Context, query string, params ...string) (bool, error) {
	rows, err := d.run(ctx, sql(query, params...))
	return len(rows) == 1 && string(rows[0][0]) == "t", err
}
