// Package move moves slots from one replica group to another while clients work.
//
// # The steps of a move
//
//	         etcd        source               target
//	1.       copying
//	2.                                        importing; copies the keys; compares digests
//	3.                   released
//	4.       switched                         has committed everything up to released
//	5.                                        acquired; serves the slots
//	6.                   ceded; deletes the keys; cleaned
//	         done
//
// Commands for the slots wait from released to ceded. That is three commits, one write to etcd and
// a few messages. The target asks for the release only when it is a few milliseconds behind. If the
// source's clients write faster than the target follows, the source slows them down.
//
// # Any primary can finish a move
//
// Each group's primary runs a Mover. The Mover derives its next step from two things only: the
// newest committed marker in its log, and the topology, which it reads from etcd after the marker
// (next.go). A step logs one marker, if the newest one is still the same, or makes one
// compare-and-swap (CAS). So a restart and a failover need no code of their own.
//
// The copy is the only step with state in memory. Whatever interrupts the copy aborts the move: a
// failover on either side, a broken connection, a flush, a full disk, maxmemory.
//
// # Why at most one group serves a slot
//
//   - The target switches only after the source has committed released, and acquires only after
//     the switch.
//   - The source serves the slots again only when etcd says aborted. A timeout only makes it try
//     the CAS. While etcd is down, the slots stay closed.
//   - Switch and abort are a CAS on the same key, so only one succeeds. A CAS that has timed out
//     may succeed later. So after an error a group tries to abort, and does what etcd then says.
//   - A deposed primary commits no marker. It may abort a move, which is always safe. It may
//     switch, but only for keys that it has committed, which its successor has too.
//
// # Why no key is lost
//
// The source deletes its keys only after the target has committed acquired. If a target has lost
// the import after the switch, as kevy cluster recover may cause, it commits abandoned and gives
// the slots back. A target that has lost the keys later than that does not serve the slots: they
// lose their owner, until an administrator assigns them.
//
// # Files
//
//	next.go      the next step, as a pure function; model_test.go searches all its interleavings
//	mover.go     the loop that takes the steps
//	target.go    steps 2 to 5; copy.go has its copy, which package mirror makes
//	pace.go      when the source's writers are slowed down, and when the slots are released
//	source.go    the other end of those steps; stream.go serves the scan and the feed
//	code.go      the function libraries and scripts, which go along with the keys
//	wire.go      the messages between both
//	assign.go    a move without a source, for slots that have no owner
//	commands.go  starting and cancelling moves; status.go describes them
package move
