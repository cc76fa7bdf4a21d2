package postgres

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// resolveConflict follows a commit that a unique index has refused. PostgreSQL checks such an index
// for each row, so it also refuses keys that swap their values. If the commit replaces all rows
// that hold the values, resolveConflict frees these and commits. Otherwise it names the other rows
// to the relay.
func (d *database) resolveConflict(ctx context.Context, events []sink.Event, position string, refusal error) error {
	// The relay's smaller commits separate the documents from a reset or a sweep.
	if slices.ContainsFunc(events, sink.AboutMany) {
		return refusal
	}
	holders, err := d.holders(ctx, events)
	if err != nil || len(holders) == 0 {
		return cmp.Or(err, refusal)
	}

	replaced := make(map[sink.Key]bool, len(events))
	for i := range events {
		replaced[sink.Key{DB: events[i].DB, Name: string(events[i].Key)}] = true
	}
	if others := slices.DeleteFunc(slices.Clone(holders), func(k sink.Key) bool { return replaced[k] }); len(others) > 0 {
		return &sink.ConflictError{Err: fmt.Errorf("%w: %w", sink.ErrRejected, refusal), Holders: others}
	}

	free, err := d.free(ctx, holders)
	if err != nil {
		return err
	}
	if err = d.transact(ctx, events, position, free); refusesData(err) {
		return refusal // the later error may be about the empty rows
	}
	return err
}

// uniqueIndexes lists the user's unique indexes of the table $1. Each has its expressions, names
// for them, its condition, and the table's generated columns as the rest of a select list.
const uniqueIndexes = `
	SELECT string_agg(pg_get_indexdef(i.indexrelid, n, true), ', ' ORDER BY n),
		string_agg('kevy_' || n, ', ' ORDER BY n),
		coalesce(min(pg_get_expr(i.indpred, i.indrelid)), 'true'),
		(SELECT string_agg(
				format(', (%s)::%s AS %I', pg_get_expr(adbin, adrelid), format_type(atttypid, atttypmod), attname), '')
			FROM pg_attribute JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
			WHERE attrelid = to_regclass($1) AND attgenerated <> '')
	FROM pg_index i, generate_series(1, i.indnkeyatts) n
	WHERE i.indrelid = to_regclass($1) AND i.indisunique AND NOT i.indisprimary
	GROUP BY i.indexrelid`

// holders ends the failed transaction, and returns the keys whose rows have a unique value that the
// document of another key needs.
func (d *database) holders(ctx context.Context, events []sink.Event) (keys []sink.Key, err error) {
	indexes, err := d.run(ctx, sql("ROLLBACK"), sql(uniqueIndexes, d.tables.data))
	if err != nil {
		return nil, err
	}

	// The expressions of an index name no table, so they work for the new rows as for the stored ones.
	params := d.documentRows.encode(events)[:7]
	for _, index := range indexes {
		rows, err := d.run(ctx, statement{params: params, binary: true, sql: fmt.Sprintf(`
			WITH kevy_wanted (kevy_db, kevy_key, %[2]s) AS (
				SELECT db, key, %[1]s FROM (
					SELECT * %[4]s FROM unnest($1::integer[], $2::text[], $3::text[], $4::jsonb[], $5::timestamptz[],
						$6::bigint[], $7::bytea[]) AS sent (%[5]s)) AS sent
				WHERE %[3]s)
			SELECT db, encode(coalesce(raw_key, convert_to(key, 'UTF8')), 'hex') FROM %[6]s
			WHERE %[3]s AND EXISTS (
				SELECT FROM kevy_wanted WHERE (%[2]s) = (%[1]s) AND (kevy_db, kevy_key) <> (db, key))`,
			index[0], index[1], index[2], index[3], documentsLayout.columns, d.tables.data)})
		if hasCode(err, "42") {
			continue // the index has a column that only the table can fill, as by a trigger
		}
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			db, _ := strconv.Atoi(string(row[0]))       // the column is an integer
			name, _ := hex.DecodeString(string(row[1])) // the server has encoded it
			keys = append(keys, sink.Key{DB: db, Name: string(name)})
		}
	}
	return keys, nil
}

// free returns the statement that takes the unique values from some rows. It deletes the rows,
// unless that would lose something: a column of the user, or rows that refer to them. Then it gives
// each row a value that has no fields and is like no other.
func (d *database) free(ctx context.Context, keys []sink.Key) (statement, error) {
	precious, err := d.ask(ctx, `SELECT EXISTS (SELECT FROM pg_constraint WHERE confrelid = to_regclass($1))
		OR EXISTS (SELECT FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped
			AND attgenerated = '' AND attname <> ALL (string_to_array($2, ', ')))`, d.tables.data, documentsLayout.columns)

	var dbs, texts array
	dbs.reset(oidInteger)
	texts.reset(oidText)
	for _, k := range keys {
		text, _ := keyText([]byte(k.Name))
		dbs.integer(k.DB)
		texts.bytes(text)
	}

	action := "DELETE FROM " + d.tables.data
	if precious {
		action = "UPDATE " + d.tables.data + " SET value = jsonb_build_array('moving', db, key)"
	}
	const which = " WHERE (db, key) IN (SELECT unnest($1::integer[]), unnest($2::text[]))"
	return statement{sql: action + which, params: parameters(&dbs, &texts), binary: true}, err
}
