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
package postgres
