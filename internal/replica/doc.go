// Package replica copies the log of one store to others. A Primary serves a store's log to its
// replicas. A Replica keeps a store's log equal to that of its primary. In this package the primary
// of a replica is the server that it copies from, even if that server is itself a replica.
//
// Redis and Valkey servers can be replicas too: see RedisReplica. They are called Redis replicas
// here.
//
// The packages in this folder:
//
//	toredis  writes RDB files for Redis and Valkey
//
// # Protocol
//
// A replica uses ordinary connections, which are authenticated like any client's. The log is the
// only backlog, so a slow replica delays nobody. There are two connections: the link for frames,
// and one for acknowledgements. A replica asks for each batch of frames only if one side is too old
// for the section Push.
//
//	REPLCONF capa databases
//	  -> +OK: the replica knows other databases than 0
//	REPL.HELLO format[+capability...] shards id port ip
//	  -> bulk: JSON of Hello. Capabilities are given here only if REPLCONF was refused.
//	REPL.CHECK (generation offset)...
//	  -> *n: the checksum of the frame before each cursor, -1 if it is not there (any more)
//	REPL.SNAPSHOT [set | +set ...]
//	  -> bulk: JSON of Offer. A set named with + is preferred, if it is recent enough.
//	     A set named without + is not offered. FRESH among the sets asks for a new one.
//	REPL.FETCH shard position bytes
//	  -> bulk: a piece of the offered set's file; empty at its end
//	REPL.PULL bytes milliseconds (generation offset)...
//	  -> *2
//	     *1+4n  the primary's clock (unix ms)
//	            generation and offset of each shard's tail
//	            generation and offset of each shard at a consistent point
//	     *k     parts: *9 shard, generation, cause, parent, parent offset, time (of the
//	            generation), offset of the first frame, offset after the last, bulk: raw frames
//	REPL.ACK id (generation applied durable point-generation point-offset)... [forgotten] [AGED]
//	    [wish]
//	  -> +OK, +OK MAXAGE and ms (maxage.go), or +FORGET and a point; on the second connection
//	REPL.FREEZE prefix
//	  -> *2n: generation and offset of each shard's tail. The primary computes the digest of the
//	     state there, for PREFIX.DIGEST prefix AT.
//
// REPL.PULL waits up to the given time for new frames or a newer consistent point. It sends nothing
// of a shard whose generation is given as 0. It replies -NOFRAMES if the frames at a cursor are not
// there (any more).
//
// A part has frames of one generation. The first part of a generation may be empty: it says that
// the generation has begun. A part ends after a whole group, unless the group is larger than
// maxReply. A long frame goes from the log's file to the connection in pieces (longPart).
//
// After a PAST.FORGET the primary answers each REPL.ACK with the point before which history is to
// be forgotten: cursors separated by commas. When the replica's directory has forgotten, the
// replica repeats that point as the last argument, and gets +OK again. Older replicas take any
// reply without an error for +OK, and older primaries never get the argument.
//
// A node of a replica group withdraws a request of its own that the first reply does not name. The
// group has never confirmed such a request, and it must not come back when that node leads.
//
// FAILOVER makes a replica the primary, and the primary its replica. The old primary first becomes
// a replica, so that its log takes no more writes. Then it sends this request:
//
//	REPL.TAKEOVER id EXACT|FORCE (generation offset)...  -> +OK when the other server is the primary
//
// id is the id of the replication history. The cursors are the ends of the log of the server that
// asks. With EXACT the new primary must have exactly these frames. If the new primary has already
// been promoted at these cursors, it does nothing.
//
// # Push
//
// If the replica has announced the capability "push", and Hello.Push agrees, one REPL.PULL begins
// a sequence of messages. It ends only with an error reply. A message is unsigned varints:
//
//	the primary's clock (unix ms); the stamp of the newest acknowledgement; 1 if WAITAOF is in use
//	the number of parts, and for each
//	    twice its shard, plus 1 if lineage and first offset follow as in REPL.PULL; otherwise the
//	    part continues the shard's last one
//	    the number of its frames, and of their bytes; the raw frames
//	the tails, and then the consistent point: for each shard that differs from the end of its
//	    parts, the shard plus 1, and the signed differences of generation and offset; then 0
//
// A message travels in chunks. Each is a bulk string with a byte of flags, the sender's steady
// clock in ms as a varint, and up to 128 KiB, plain or as zstd. An empty chunk is a sign of life.
// The replica acknowledges on the link, and gets no reply:
//
//	REPL.ACK PUSHED applied reached stamp compress full
//
// applied counts messages, and opens the window (window.go). reached is 1 if the logs have the last
// one's point, which is all that WAIT needs. stamp is the replica's clock. compress is 1 if the
// link is the limit (congestion.go). full has a bit for each shard to leave out. The whole REPL.ACK
// follows less often, and REPL.FREEZE takes a connection of its own.
//
// # Formats
//
// A replica gets the bytes of the frames, so it must know their format. A primary therefore keeps
// an older format while a replica needs it (format.go):
//
//   - A replica announces each feature that it reads as a capability (package dataformat).
//   - A replica asks for an older format if its own replicas need it, or its setting data-format
//     says so. It sends the wish as a capability at first, and then with each REPL.ACK. So the wish
//     travels up a chain of replicas.
//   - A primary knows nothing of replicas that are not connected. So it waits for repl-timeout
//     after its start, after its promotion, and after a replica that needed the old format left.
//   - Format 7 changes only the archive, so the primary names it in a reply to REPL.ACK.
//
// When the log has the new format, an older replica gets an error that says to upgrade it.
//
// # Consistent points
//
// Each shard is a stream of its own. Of two replicas, each may be ahead on one shard, and then
// neither has everything that the other has. So replicas are counted and compared by consistent
// points.
//
// The primary takes the points one after the other. Of two points, one is before the other on every
// shard. A replica acknowledges the newest point that its logs contain completely. WAIT counts the
// replica for everything before that point. The replica's offset, which Sentinel compares, is the
// number of frames before that point. So the replica with the greatest offset has everything that
// any other replica was counted for.
//
// A replica that has replicas itself passes on the point that it has reached, so all of them share
// one order. After a promotion a server takes its own points again. The first one contains
// everything it has, and so also the last point it had reached.
//
// # Rounds
//
// A node of a replica group announces the capability "rounds". It joins the primary's history like
// any replica, but only if REPL.HELLO names the term that the node is to follow. If the node is far
// behind, it catches up with REPL.PULL. Then it connects to the service "rounds" on the primary's
// cluster port. That connection bypasses the event loops, and the primary sends without being
// asked:
//
//	node     JSON of greeting: term, member, the tails of its logs
//	primary  +OK, or -BEHIND
//	primary  *4 round, commit point, 1 if a WAIT needs a REPL.ACK at once, parts as in REPL.PULL
//	node     the number of a round that it has applied: 8 bytes, little endian
//
// After Hello.Push the node asks for chunks. A message then has the three numbers and its parts as
// a pushed one has, and compressBit in the node's number asks for compression.
//
// If REPL.HELLO has named the size of the data, the node may send two more such words before a
// number: the room on its disk for growth, with roomBit, and for deletions (rounds_room.go). An
// idle primary adds twice its time in unix ms to the third number for such a node: the node then
// has all frames from before that time.
//
// A message has all frames up to the end of its round, also those of earlier rounds that were not
// sent. A message with round 0 has a piece of a large round, or only the commit point. A node
// applies nothing of a round before all of it has arrived. So its log is a prefix of the primary's
// writes over all shards, and it can become the primary as it is. Its readers see no half round
// either. If a round takes half of the spare memory before it is whole, a node outside the in-sync
// set drops it, and catches up with REPL.PULL instead.
//
// Nodes get frames before their commit, and hold their own replies. All other replicas get only
// committed frames, because the server holds the replies to their requests. A push, and a stream to
// a Redis replica, wait for the commit before each send.
//
// A node's full copy begins with an older snapshot set, so that the node has the feed's window and
// can continue the archive (offer_node.go).
//
// # Where a replica continues
//
// A replica compares the lineages of both sides for each shard (compare). There are three cases:
//
//   - Its tail is part of the primary's history: it asks for the frames from there on.
//   - Its log has frames that the primary's history lacks: it rewinds its log to the point where
//     the histories part. The frames after that point are copied to the quarantine folder
//     (Engine.Rewind).
//   - There is no common generation, or the last common frame differs (proof.go), or the log cannot
//     be rewound: it fetches a snapshot set, which replaces everything (Engine.Bootstrap).
//
// Frames of two histories are never merged.
package replica
