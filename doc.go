// Package kevy is an embedded, Redis-compatible store that keeps its history. Every write is first
// recorded in a change log, and then applied to the keys.
//
//	store, err := kevy.Open(kevy.DefaultConfig().WithDir("./data"))
//	err = store.Set("user:1", []byte("Ada"))
//	name, ok, err := store.Get("user:1")
//
// A [Store] has the methods of [Commands]. Each call is an operation of its own. A Store also has
// the methods of [Blocking], which wait until there is something to return. [Store.Update] runs
// several operations as one transaction. [Store.View] reads several keys at one moment, and
// [Commands.Range] reads keys in order. Writers continue beside both.
//
// # What programs use
//
//   - [Open], [DefaultConfig] and the methods of [Config] open a store.
//   - [Store], [DB] and [Tx] read and write keys.
//   - [Store.Events] and [Event] are the change feed. [Change], [Batch] and [ResyncError] belong to
//     the feed of one shard, [Point] and [Version] to earlier states.
//   - [Error] is an error reply of a command. Test for it and for the Err values with errors.Is.
//
// Beyond this package, programs need only [log.Cursor] and [log.Policy], and the packages mirror,
// kevyserve, kevyarchive and kevytest. The packages log, state, snapshot and resp are mostly parts
// of the server.
//
// # Undo
//
// [Store.Undo] takes back a mistake, and keeps all other writes. [Store.Activity] lists what has
// happened, the unusual first.
//
//	result, err := store.Undo(ctx, kevy.Undo{Command: "FLUSHALL"})
//
// # Changes
//
// [Store.Events] reads the log back as a change feed (CDC). It has one event for each changed key,
// and whole transactions. Its position stays valid over a restart, a crash and a FlushAll.
//
//	store, err := kevy.Open(kevy.DefaultConfig().WithDir("./data").WithFeed(0))
//	batch, err := store.Events(ctx, kevy.Now, kevy.EventOptions{Wait: true})
//	// Handle batch.Events, and pass batch.Position to the next call.
//
// The package mirror also copies the keys that exist, to keep a table or an index in sync.
//
// [Store.ChangesSince] and [Store.Follow] read one shard as plain Redis commands. Their cursor
// stays valid when the store is closed and opened again. After a crash or a FlushAll, an old cursor
// gives a *ResyncError.
//
// # Earlier states
//
// [Store.At] reads keys as they were at a [Point]. [Store.Versions] lists the changes of a key.
// [Store.PutBack] restores keys in the open store. [RestorePoint] makes a new directory with an
// earlier state. Config.History says how long earlier states are kept. Without this setting,
// earlier states are lost as new snapshots replace old ones.
//
// [OpenHistory] reads the states and changes of a directory or an archive, without opening a store.
//
// # Servers
//
// The package kevyserve serves an open store to clients and tools. The kevy command can serve the
// same directory while no program has it open. The package kevytest gives tests a server.
package kevy
