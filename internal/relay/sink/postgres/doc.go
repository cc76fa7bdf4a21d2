// Package postgres is the relay's sink for PostgreSQL. Each event is stored once. The oldest server
// is PostgreSQL 12, whose catalog has generated columns.
//
// The URL is libpq's, with two more options:
//
//	postgres://app@db/shop?table=users&schema=cache
//
// The table defaults to the relay's name, and the schema to the search path. The PG* variables,
// .pgpass and service files work as in libpq. They are read again for each connection.
//
// # Tables
//
// The sink creates three tables, which belong to one relay name:
//
//	users           documents: a row for each key. Otherwise: a row for each event
//	users_rejected  a row for each rejected event
//	users_position  one row: the relay's name, its owner token, the claim's number, the position
//
// # Position and fence
//
// Each Claim writes its owner token and a higher claim number into the row of users_position. A
// commit is one transaction. Its first statement moves the position, if the row still has the
// token, the number and the position that this sink knows. That statement also locks the row, so a
// Claim comes either before or after a whole commit.
//
// A relay that is stopped inside a commit keeps this lock. A Claim that has waited for it ends that
// relay's session. If the Claim's role may not do so, PostgreSQL ends the session after
// idle_in_transaction_session_timeout, which each commit sets.
//
// A table of events that has had rows and has no position has lost it.
//
// No state outlives a transaction: there are no named prepared statements or session settings.
//
// # Limits
//
//   - Creating the tables needs CREATE on the schema. The relay refuses an existing table that
//     lacks its columns.
//   - You can add indexes, generated columns, constraints and triggers. An event that one of them
//     refuses is rejected. If the table also refuses the rows that it has, the relay ends with exit
//     code 1 and removes nothing.
//   - A unique index works if the server never has a duplicate, also when keys are renamed or swap
//     their values. For a swap the relay deletes the rows and inserts them again. In a table with
//     plain columns of yours, or with foreign keys to it, it empties their value for a moment. If
//     NOT NULL or CHECK forbids that, make the unique constraint DEFERRABLE INITIALLY DEFERRED.
//   - Other constraints between rows can refuse data that is right, because the rows are of
//     different moments: foreign keys between documents, exclusion constraints, and a unique column
//     that a trigger fills. So can over 1,000 keys that pass values on in a circle.
//   - statement_timeout does not apply to a flush or a sweep.
//   - seq rises in the order of the commits, with holes. A reader that asks for seq > LAST misses
//     nothing.
//   - The relay never deletes events. If you drop or rename the table, the relay creates a new one.
//     It copies documents again, and continues other events where it was.
//   - If a key is not UTF-8, contains NUL or starts with \x, the column key has \x and its bytes in
//     hex. Above 2,048 bytes the text is cut, and ends with # and the key's SHA-256. raw_key has
//     the bytes of such a key, and is otherwise NULL.
//   - A TTL that ends after the year 294276 is infinity.
package postgres
