package postgres

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// lockPatience is how long a Claim lets another relay's commit continue.
const lockPatience = "500ms"

// positionRow is the row of the position table. An empty table gives the zero value.
type positionRow struct {
	name, owner string
	claim       int64
	position    string
}

const positionColumns = "name, owner, claim, position"

func parsePositionRow(rows [][][]byte) (positionRow, error) {
	if len(rows) == 0 {
		return positionRow{}, nil
	}
	claim, err := strconv.ParseInt(string(rows[0][2]), 10, 64)
	return positionRow{string(rows[0][0]), string(rows[0][1]), claim, string(rows[0][3])}, err
}

// readPosition reads the position row without a lock. It fails if the row is another relay's.
func (d *database) readPosition(ctx context.Context) (positionRow, error) {
	rows, err := d.run(ctx, sql("SELECT "+positionColumns+" FROM "+d.tables.position))
	if err != nil {
		return positionRow{}, err
	}
	row, err := parsePositionRow(rows)
	switch {
	case err != nil || row.claim == 0:
		return row, err
	case row.name != d.name:
		return row, fmt.Errorf("%w: table %s belongs to the relay %q; give each relay a table of its own",
			sink.ErrPermanent, d.tables.data, row.name)
	case d.held.claim != 0 && row.owner != d.owner && row.claim >= d.held.claim:
		// A lower claim is an earlier relay's. It returns when a backup is restored.
		return row, sink.ErrFenced
	}
	return row, nil
}

// table is one of the relay's tables, as the database has it.
type table struct {
	name string
	layout
	exists bool
}

// inspect looks at the position table, the data table and the table of rejected events, in this
// order. It also returns the position from which a relay would continue.
func (d *database) inspect(ctx context.Context) (all []table, position string, err error) {
	all = []table{
		{name: d.tables.position, layout: positionLayout},
		{name: d.tables.data, layout: eventsLayout},
		{name: d.tables.rejected, layout: eventsLayout},
	}
	if d.documents {
		all[1].layout = documentsLayout
	}
	for i := range all {
		if all[i].exists, err = d.inspectTable(ctx, all[i]); err != nil {
			return nil, "", err
		}
	}

	position, err = d.storedPosition(ctx, all)
	if position != "" || err != nil || d.documents || !all[1].exists {
		return all, position, err
	}

	// Events without a position mean that it is lost, unless another relay has just begun.
	used, err := d.ask(ctx, fmt.Sprintf(hadRows, d.tables.data), d.tables.data)
	if !used {
		return all, "", err
	}
	position, err = d.storedPosition(ctx, all)
	return all, cmp.Or(position, sink.Lost), err
}

// hadRows asks whether a table has rows, or its sequence shows that a consumer has deleted some.
const hadRows = `SELECT EXISTS (SELECT FROM %s) OR EXISTS (
	SELECT FROM pg_depend d JOIN pg_class c ON d.classid = 'pg_class'::regclass AND c.oid = d.objid
	WHERE d.refobjid = to_regclass($1) AND CASE
		WHEN c.relkind <> 'S' THEN false
		WHEN has_sequence_privilege(c.oid, 'SELECT, USAGE') THEN pg_sequence_last_value(c.oid) IS NOT NULL END)`

// storedPosition returns the position in the position's table. all is as inspect returns it.
func (d *database) storedPosition(ctx context.Context, all []table) (string, error) {
	if !all[0].exists {
		return "", nil
	}

	// A new table of documents needs a copy, so the position of a dropped one does not count.
	row, err := d.readPosition(ctx)
	if d.documents && !all[1].exists {
		return "", err
	}
	return row.position, err
}

// lacks returns the error for a missing privilege, with the statement that grants it. object is
// "TABLE" or "SCHEMA", and a quoted name.
func (d *database) lacks(ctx context.Context, privilege, object string) error {
	rows, err := d.run(ctx, sql("SELECT quote_ident(current_user)"))
	if err != nil {
		return err
	}
	return fmt.Errorf("%w: the role lacks %[2]s on %[3]s; its owner can run: GRANT %[2]s ON %[3]s TO %[4]s",
		sink.ErrPermanent, privilege, object, rows[0][0])
}

// checkCreate fails if a table is missing, and the role can't create it. All tables are in one
// schema.
func (d *database) checkCreate(ctx context.Context, all []table) error {
	i := slices.IndexFunc(all, func(t table) bool { return !t.exists })
	if i < 0 {
		return nil
	}
	rows, err := d.run(ctx, sql(`SELECT has_schema_privilege(name, 'CREATE'), quote_ident(name)
		FROM coalesce(nullif($1, ''), current_schema(), 'public') AS name`, d.tables.schema))
	if err != nil || string(rows[0][0]) == "t" {
		return err
	}
	return fmt.Errorf("table %s does not exist: %w", all[i].name, d.lacks(ctx, "CREATE", "SCHEMA "+string(rows[0][1])))
}

// inspectTable reports whether a table exists. It fails if the sink can't use the table, so that no
// reset empties a table that only has the same name.
func (d *database) inspectTable(ctx context.Context, t table) (bool, error) {
	if exists, err := d.ask(ctx, "SELECT to_regclass($1) IS NOT NULL", t.name); !exists {
		return false, err
	}

	// Each privilege is asked for by itself, so that the error can name the missing one.
	for _, privilege := range t.privileges {
		has, err := d.ask(ctx, "SELECT has_table_privilege($1::text, $2::text)", t.name, privilege)
		if err != nil {
			return false, err
		}
		if !has {
			return false, d.lacks(ctx, privilege, "TABLE "+t.name)
		}
	}

	// A query without rows tests that the columns exist.
	if _, err := d.run(ctx, sql("SELECT "+t.columns+" FROM "+t.name+" LIMIT 0")); err != nil {
		return false, fmt.Errorf("with this --emit, table %s needs the columns %s: %w", t.name, t.columns, err)
	}
	return true, nil
}

// Check implements sink.Sink. It finds out whether Claim and Commit would work, and writes nothing.
func (d *database) Check(ctx context.Context) (position string, err error) {
	err = d.connected(ctx, func() error {
		var all []table
		if all, position, err = d.inspect(ctx); err != nil {
			return err
		}

		return d.checkCreate(ctx, all)
	})
	return position, err
}

// Claim implements sink.Sink. If an older relay is stuck inside a commit, Claim ends its session.
func (d *database) Claim(ctx context.Context) (position string, err error) {
	err = d.connected(ctx, func() error {
		err := d.claim(ctx)
		// An ended session needs a moment to release its locks.
		for tries := 0; tries < 3 && hasCode(err, lockNotAvailable); tries++ {
			if err := d.endBlockers(ctx); err != nil {
				return err
			}
			err = d.claim(ctx)
		}
		return err
	})
	return d.held.position, err
}

// claim creates what is missing and takes the position row, in one transaction of one round trip.
func (d *database) claim(ctx context.Context) error {
	all, position, err := d.inspect(ctx)
	if err == nil {
		err = d.checkCreate(ctx, all)
	}
	if err != nil {
		return err
	}

	// The timeout lets Claim notice a relay that is stuck with the row's lock.
	statements := []statement{
		sql("SELECT set_config('lock_timeout', $1, true)", lockPatience),
	}
	for _, t := range all {
		if !t.exists {
			statements = append(statements, sql("CREATE TABLE IF NOT EXISTS "+t.name+" ("+t.definition+")"))
		}
	}

	// A new table of documents is empty, so it needs a copy. A new table of events continues where
	// the old one has ended. The WHERE repeats the checks of readPosition under the row's lock.
	restart, ifNone := d.documents && !all[1].exists, ""
	if position == sink.Lost {
		ifNone = sink.Lost
	}
	rows, err := d.run(ctx, append(statements, sql(`
		INSERT INTO `+d.tables.position+` AS p (`+positionColumns+`) VALUES ($1, $2, $3::bigint + 1, $5)
		ON CONFLICT (one_row) DO UPDATE
		SET owner = $2, claim = greatest(p.claim, $3) + 1,
			position = CASE WHEN $4 OR p.position = '' THEN $5 ELSE p.position END
		WHERE p.name = $1 AND ($3 = 0 OR p.owner = $2 OR p.claim < $3)
		RETURNING `+positionColumns,
		d.name, d.owner, strconv.FormatInt(d.held.claim, 10), strconv.FormatBool(restart), ifNone))...)
	if err != nil {
		return err
	}

	// No row means that the WHERE has refused the claim.
	if len(rows) == 0 {
		return d.whyMoved(ctx)
	}
	row, err := parsePositionRow(rows)
	if err == nil {
		d.held = row
	}
	return err
}

// whyMoved returns the error for a position row that is not as this relay has left it.
func (d *database) whyMoved(ctx context.Context) error {
	if _, err := d.readPosition(ctx); err != nil {
		return err
	}
	return sink.ErrMoved
}

// endBlockers ends the sessions of other relays that are writing the position table.
func (d *database) endBlockers(ctx context.Context) error {
	rows, err := d.run(ctx, sql(`
		SELECT a.pid, pg_terminate_backend(a.pid) FROM pg_locks l JOIN pg_stat_activity a USING (pid)
		WHERE l.relation = to_regclass($1) AND l.mode = 'RowExclusiveLock' AND a.datid = l.database
			AND a.datname = current_database() AND a.pid <> pg_backend_pid()
			AND a.application_name IN ($2, current_setting('application_name'))`,
		d.tables.position, applicationName))
	if hasCode(err, insufficientPrivilege) {
		return fmt.Errorf("waiting for a relay of another role to release its lock on %s", d.tables.position)
	}
	for _, row := range rows {
		d.log.Warn("ended the PostgreSQL session of an older relay, which held the position's lock", "pid", string(row[0]))
	}
	return err
}
