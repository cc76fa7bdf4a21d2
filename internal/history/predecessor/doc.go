// Package predecessor finds the past of a cluster's slots in the replica groups that had them
// before. It serves packages past and undo.
//
// A move copies keys, and not their history. So the past of a slot is a chain of stays, each in the
// log of one group. The newest marker of a group lists the arrivals of its slots, and each arrival
// names the source. A stay begins right after the marker acquired, and ends when the next group
// acquires the slot. A group has all keys of the slot during the whole stay, and no frame of the
// cause moved touches them.
//
// Another group's past is read as a history.History: from the data directory of one of its nodes,
// or else from its archive. All searching and folding happens on the node that the client has
// asked. So the client's permissions apply as they do to the node's own log.
//
// A name can be used again, and a group can come back from an old backup. So a history counts as
// the source of a move only if it has that move (source.go). If none has it, the stay is unknown. A
// question fails only if it needs that stay: the walk goes on where the slots have last left a
// history that can be read (search.go).
//
// Points have to mean something in every group. A time does. Cursors and a point before a command
// are found in one group, and stand for their time in all others (Moment).
//
// # Decisions
//
// The owner of a slot reads a previous group's log as files, and forwards no PAST command. So a
// directory and an archive are read the same way, and an undo can follow a key over a move. The
// price: the first request reads that group's newest segments over the network.
//
// PAST.FORGET acts on one group, and names the others. A state that is hidden but not erased would
// look erased.
package predecessor
