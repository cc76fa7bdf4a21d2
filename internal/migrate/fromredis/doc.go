// Package fromredis copies data from Redis and Valkey. It reads RDB files and append-only files, or
// connects to a running server as its replica.
//
// Every source is turned into commands. A value of an RDB file becomes a RESTORE with an absolute
// deadline. The commands of an append-only file or of a primary are taken as they are. All commands
// pass through the same table and planners as those of clients. They go into the log of a new
// directory (type dir), or to a running server (type server). Nothing else changes the state.
// Redis propagates XADD and XTRIM in forms that it refuses from clients: see propagated.go.
//
//	source  -> groups of commands -> target.apply: one group of frames each
//	RDB     128 keys or 1 MiB a group, cause restore
//	AOF     one group a command, or a MULTI ... EXEC
//	primary the same; only the primary's DEL removes expired keys
//
// Files are read twice. The first pass checks everything and changes nothing. A running server gets
// only RESTORE commands: an append-only file is first replayed in memory (server.go). In a cluster
// each of them goes to the owner of its key (cluster.go). Package clustercopy copies from running
// servers into running servers, and reads their streams with a Watch (watch.go).
//
// A new directory begins with generations of cause restore. Their parent is 1:0, which is never a
// cursor of kevy's own. Such a directory cannot be opened until it has a snapshot, and the first
// snapshot is taken when the base is complete. So an incomplete import cannot be mistaken for a
// complete one.
//
// # Databases
//
// All databases keep their numbers, or one of them is chosen and becomes database 0 (databases.go).
// A command that moves keys between the chosen database and another one is refused. Data in a
// database that the target does not have is refused before the target is changed. A new directory
// has all numbers that a frame can have.
//
// # Reasons
//
// All sources enter as commands, so there is no second way to make a value, and the same commands
// fill a directory or a server. The price is that a value of an RDB file is decoded twice: rdb.File
// has to find the value's end, and the planner of RESTORE decodes it again. rdb.File holds one
// value at a time. It allocates as bytes arrive, never by an announced length. A large value
// enters a store in pieces, through the same planner (pieces.go). There a long string gets its
// announced length at once, up to the limit of a value.
//
// The planners run with Ctx.KeepExpired: nothing is deleted for its deadline, neither a key whose
// PEXPIREAT is in the past nor a due key of a command. The DEL of the primary does that.
//
// A copy from a primary cannot be read twice. If it fails, the new directory has no snapshot, so it
// cannot be opened, and it is removed.
//
// The offset that is acknowledged, and requested after a lost connection, is that after the last
// whole group that was applied and written. If the primary then wants to send a new full copy, an
// import ends with an error: making the base again in place would show a mixture of both.
//
// # REPLICAOF of a Redis server
//
// Replica copies a Redis or Valkey server into a running store. replica.Replica calls it when the
// other server does not know REPL.HELLO. The copy is planned into new keyspaces while the old ones
// are still served (engine.Loader: plan and fold, no log). The price is memory for both.
//
// A store that has had data then logs the differences, so its history continues
// (engine.Loader.LogDifferences). In an empty store, and before data format 6, the copy becomes a
// snapshot set that replaces the log, as a full copy from a kevy server does.
//
// The copy's end marks say what Redis has lost (loss.go). The replication IDs and offsets in its
// INFO tell that. If Redis has gone back to a dump, the store rebuilds the changed keys of that
// time from its own history, to tell lost writes from later ones.
//
// Then Engine.Replay plans, logs and folds the commands of the stream, although clients' writes are
// refused. The offset in the stream is remembered together with the tails of the logs at which it
// is valid. Any other change of the log makes it invalid. A clean stop writes both to the file
// SOURCE (record.go), and the next start removes that file, durably, before anything is appended.
// So after a crash there is a new full copy in a generation of its own, and what the crash took
// from the log is never continued in the same generation. kevy import --follow continues by the
// same record.
package fromredis
