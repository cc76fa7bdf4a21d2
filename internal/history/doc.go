// Package history reads a data directory as what it is: a history. It finds the points that can be
// restored, builds keyspaces of them, and compares and checks them. The directory may be in use, a
// copy, or on any other vfs.FS. Package history never writes to it and needs no lock.
//
// The packages in this folder:
//
//	archive      keeps a copy of the history in a folder or an object store
//	incident     reports flushes, lost data and mass removals while they happen
//	selfaudit    compares the snapshots of a running server with its log
//	source       opens a data directory or an archive by its name
//	past         answers the PAST commands from the history of a running store
//	activity     says what has happened, with the unusual first
//	undo         takes back some changes and keeps all others
//	pass         divides a job that does not fit the memory into passes
//	named        reads fields and members by their names, whatever the key's type
//	predecessor  finds the past of a slot in the groups that had the slot before
//	remotedir    reads the log and the snapshots of a node of another group
//
// # Model
//
// The history of a shard is a chain of generations. Each generation has frames up to the offset
// where the next one begins. A Cursor has a position in the chain: the number of frames before it
// since the chain's beginning. Cursors with the same position name the same state. An example is
// the end of a generation and the start of the next one.
//
// A base is a state that needs no frames: a snapshot set, or the empty store before the very first
// frame. A point can be restored if, in every shard, the frames from a base to the point are on
// disk. Positions decide which base leads to a point, never the time or the name of a file.
//
// # Points in time
//
// The time of a frame is in milliseconds. The point of a time T has the frames whose time is T or
// earlier. Times never decrease within a segment; future.go says what happens if the clock was
// wrong.
//
// The point before a named frame has all that was before that frame's group, in the frame's own
// shard and in the shards that have a part of the group. In other shards it has the frames of
// earlier milliseconds. It also has their parts of the groups that come before the named frame, and
// all that comes before these parts.
//
// Any other group over several shards is left out completely if one of its parts is outside,
// together with what follows the group in its shards. Cursors that the user names are taken as they
// are, and the groups that they split are reported. Frames of one group can have different times in
// different shards, because times never decrease within a segment.
//
// # Reading a directory
//
// Tools open a directory with log.Examine. What log.Open would refuse is noted, and what is left is
// opened. A reader still fails at every damaged or missing frame. So only the listing is tolerant,
// never what is folded.
//
// If another process writes to the directory, each shard is read only as far as segments that were
// the newest of their shards at one moment (log/livescan.go). Only the newest segments are searched
// for incomplete groups. A segment that ended between the looks at two shards could have groups
// that the other shard lacks. The durable marks are read first of all.
//
// Damage can take the end of a shard's log away, or all of the log. A snapshot set after that end
// is still a base: the shard's chain goes on to the set's cursor, without frames.
//
// # What restore refuses
//
// Sometimes frames are known to be missing at the end of the log: the recorded end or the durable
// mark is later, or the newest segment is gone. Then the newest state, and a time that no later
// frame bounds, are refused. With --before-damage, the complete part is taken, and the plan says
// so. If a snapshot set cannot be loaded, the one before it is used.
//
// A restored directory begins with a generation of cause "restore", whose parent is the point's
// cursor, and with the keyspaces as its first snapshot set (engine.Create). If a crash comes before
// that set is published, the directory refuses to open. The finished directory is read once more,
// and its digest is compared.
//
// kevy diff --format resp prints the commands that lead from one point to the other. With the
// present first and the past second, they undo the changes on a running server key by key, which a
// restored directory cannot do. From the point "empty" it prints all keys; the frames on disk alone
// seldom make them.
//
// A directory without a MANIFEST is read through a manifest that log.Rebuild makes in memory
// (rebuilt.go). So the tools have no second way to read a directory, and nothing is written.
//
// # Single keys
//
// The PAST commands ask for few keys of a store that is in use (live.go). The changes of a key are
// read back from the point to the last one that says all about it, such as SET or DEL (keys.go). In
// sealed segments that touches only the blocks that may have the key. If there is no such change,
// the index of a snapshot finds the key (package snapshot, index.go). So the cost follows what has
// happened to the keys since, not the size of the store. A SWAPDB continues the search in the other
// database. A diff builds only the keys that may differ, and with a count only the first of them
// (changed.go).
//
// # Questions
//
// An undo, a point before a command and the list of activity ask the log with a Query (query.go).
// It reads only what the summaries of the segments can't rule out or count (package
// engine/summary), and in a sealed segment only the blocks that may have its prefixes.
//
// # Clusters
//
// The log of a replica group also has keys that are arriving, or have left. Its markers say which
// slots it has at a point (slots.go). The state of a time has exactly the markers up to that time.
// The markers of a move have rising times, so at any time one group has all keys of a slot: the one
// that owns the slot, or else the one that has released it (restore_cluster.go).
//
// # Files
//
//	open.go, live.go        a directory, its bases and its damage; a store in use
//	reach.go                the directory and the archive of a store in use
//	excerpt.go              the part of an archive that a question opens
//	query.go, query_cover.go
//	                        the frames that a question needs
//	chain.go                positions
//	point.go, point_zone.go, pattern.go, pattern_amount.go
//	                        points as people name them
//	clock.go                times as people and programs write them
//	resolve.go, viewer.go   how a point was understood; what a client may find with a point
//	find.go, find_flush.go  the group that a typed command has logged
//	scan.go, ends.go, future.go
//	                        which frames belong to a point
//	plan.go                 from which base, over which frames
//	build.go                the keyspaces of a point
//	fromlog.go              the same without trusting newer snapshot sets
//	shard.go                the same for one shard
//	keys.go, seen.go        the same for single keys
//	versions.go, changed.go the changes of a key; the keys that have changed
//	parts.go, parts_types.go, parts_named.go
//	                        what differs within the value of a key
//	activity.go             the times of writes
//	frames.go               the frames of a span of time, and their senders
//	events.go               crashes, flushes and swaps
//	activity_writers.go     the number of writes of each user and client
//	compare.go, compare_range.go
//	                        a snapshot set against the log, one range of keys at a time
//	mixed.go                a directory that may have frames of two histories
//	rebuilt.go              a directory that has lost its MANIFEST
//	slots.go                markers, and the history of some slots
//	memory.go               the memory of a job, and the history of one of its passes
//	meter.go                how far an operation is
//	restore.go, restore_cluster.go, copy.go, list.go, dump.go, verify.go, diff.go, differences.go
//	                        the tools
package history
