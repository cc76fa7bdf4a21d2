package postgres

import (
	"fmt"
	"strings"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// maxName is the length in bytes at which PostgreSQL silently cuts a name.
const maxName = 63

const (
	rejectedSuffix = "_rejected"
	positionSuffix = "_position"
)

// tables has the names of a relay's tables, quoted for SQL.
type tables struct {
	schema                   string // not quoted; empty: the search path
	data, rejected, position string
}

// newTables returns the quoted names of the three tables. It refuses a name that PostgreSQL would
// cut, because two of the tables could then be one.
func newTables(schema, table string) (tables, error) {
	const maxTable = maxName - max(len(rejectedSuffix), len(positionSuffix))
	if table == "" || len(table) > maxTable || !sink.IsText([]byte(table)) {
		return tables{}, fmt.Errorf("table %q: the name must be 1 to %d bytes of UTF-8 without NUL", table, maxTable)
	}
	if len(schema) > maxName || !sink.IsText([]byte(schema)) {
		return tables{}, fmt.Errorf("schema %q: the name must be 1 to %d bytes of UTF-8 without NUL", schema, maxName)
	}

	// Without a schema, the search path decides.
	prefix := ""
	if schema != "" {
		prefix = quote(schema) + "."
	}
	return tables{
		schema:   schema,
		data:     prefix + quote(table),
		rejected: prefix + quote(table+rejectedSuffix),
		position: prefix + quote(table+positionSuffix),
	}, nil
}

func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// layout describes one of the tables.
type layout struct {
	definition string   // what CREATE TABLE gets
	columns    string   // those that the sink writes; a table that the user has made may have more
	privileges []string // that the sink needs on the table
}

// The collation "C" lets the primary key serve LIKE 'user:%', and sorts keys as kevy does.
var documentsLayout = layout{
	definition: `
		db      integer NOT NULL,
		key     text COLLATE "C" NOT NULL,
		type    text NOT NULL,
		value   jsonb NOT NULL,
		expires timestamptz,
		epoch   bigint NOT NULL,
		raw_key bytea,
		PRIMARY KEY (key, db)`,
	columns:    "db, key, type, value, expires, epoch, raw_key",
	privileges: []string{"SELECT", "INSERT", "UPDATE", "DELETE"},
}

var eventsLayout = layout{
	definition: `
		seq   bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
		id    text NOT NULL,
		op    text NOT NULL,
		db    integer,
		key   text COLLATE "C",
		time  timestamptz NOT NULL,
		event jsonb NOT NULL`,
	columns:    "id, op, db, key, time, event",
	privileges: []string{"SELECT", "INSERT"},
}

var positionLayout = layout{
	definition: `
		name      text NOT NULL,
		owner     text NOT NULL,
		claim     bigint NOT NULL,
		position  text NOT NULL,
		committed timestamptz,
		one_row   boolean PRIMARY KEY DEFAULT true CHECK (one_row)`,
	columns:    "name, owner, claim, position, committed, one_row",
	privileges: []string{"SELECT", "INSERT", "UPDATE"},
}

// writeDocuments returns the statement that takes the parameters of documentRows. No key may be in
// them twice. The WHERE makes the deletions come first, so that a renamed key finds its unique
// values free.
func writeDocuments(table string) string {
	return `WITH gone AS (
			DELETE FROM ` + table + ` AS t USING unnest($8::integer[], $9::text[]) AS d (db, key)
			WHERE t.key = d.key AND t.db = d.db RETURNING 1)
		INSERT INTO ` + table + ` (` + documentsLayout.columns + `)
		SELECT unnest($1::integer[]), unnest($2::text[]), unnest($3::text[]), unnest($4::jsonb[]),
			unnest($5::timestamptz[]), unnest($6::bigint[]), unnest($7::bytea[])
		WHERE (SELECT count(*) FROM gone) >= 0
		` + orUpdate
}

// orUpdate ends an INSERT of documents.
const orUpdate = `ON CONFLICT (key, db) DO UPDATE
	SET type = excluded.type, value = excluded.value, expires = excluded.expires, epoch = excluded.epoch`

// appendEvents returns the statement that takes the parameters of eventRows. In the select list,
// unnest does not store its rows first, as it does in FROM.
//
// COPY is not used, because no timeout of the server ends a COPY whose client has stopped.
func appendEvents(table string) string {
	return `INSERT INTO ` + table + ` (` + eventsLayout.columns + `)
		SELECT unnest($1::text[]), unnest($2::text[]), unnest($3::integer[]), unnest($4::text[]),
			unnest($5::timestamptz[]), unnest($6::jsonb[])`
}
