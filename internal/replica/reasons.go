// Package replica is built as it is for the following reasons.
//
// # Replicas
//
// The primary never blocks a writer for a replica. It keeps no backlog for one, and neither side
// holds more than a message or two. While a message is applied, the next ones are on their
// way. The primary reads with pinned log readers up to the visible watermark, and sends whole
// groups as the bytes that they are (log.Reader.NextRaw). It checks the checksums and the order of
// groups; the replica decodes the payloads. A sender that had to wait for frames waits a moment
// longer for more of them, unless somebody waits for replicas (pull.go, linger). Otherwise each
// turn of the writers would cost a message.
//
// Pushed messages go through the connection's event loop. So the link stays a client, which CLIENT
// KILL and a change of its user end. Each chunk is compressed by itself, so a link keeps no state
// for zstd.
//
// A replica without a link to its primary serves no new replicas (NOMASTERLINK). Its log may have
// to be rewound, and theirs with it. So a log is rewound once, to the point where the histories
// part for good.
//
// For each shard the place to continue is decided alone. The minimum of two consistent points
// splits no group either, so the result is consistent.
//
// The manifest says that a directory is a replica's. Such a directory is recovered like any other,
// but continues in its generation, because its primary has what it lost. Opened without replicaof,
// or after REPLICAOF NO ONE, it begins a generation of cause "promotion".
//
// A rewind (log.Dir.Rewind) leaves everything before the fork as it is, so a log can be rewound
// again and again, as far as its oldest snapshot, and consumers before the fork continue. The bytes
// after the fork are copied to the quarantine. A manifest then says where each shard ends, and
// names a snapshot set from before. Opening the directory changes the files accordingly. After a
// full copy (log.Dir.Replace), the segment that begins at the copied set's cursors is announced in
// the manifest before it is made, so a crash leaves the old state or the new one.
//
// An acknowledgement counts only if it is part of the primary's history. In a later generation of
// the lineage it covers everything before (log.Before).
//
// Consistent points are the visible tails of all shards, read one after the other under a mutex.
// REPL.PULL names one that was taken before its frames are collected. So a replica that is in step
// has all of it when the reply is applied. A newer point is in the next reply, which is sent at
// once. With one shard, every end of the log is a consistent point. A rewind moves a replica's
// point back with the log. A full copy leaves it if it is part of the new history. A previous
// primary has no point until it has heard of one: a number of its own, for frames that perhaps
// nobody else has, would hide the others'.
//
// # Redis replicas
//
// A Redis replica gets an RDB file of frozen views and then one stream of all logs, because the
// payloads of frames are commands already. Groups on one shard are sent as they come. A group over
// several shards is sent when it is the next one of all its shards. Nothing follows the copy before
// the first acknowledgement, because Redis looks for the mark at the copy's end only where one of
// its reads ends.
//
// Servers from 7.0 on differ only in deadlines of hash fields (redis_fields.go). Valkey names its
// version in REPLCONF, and Redis 8 announces a capability. For other servers, the version in the
// file's first bytes makes a server that is too old refuse the file. Otherwise it would exit at a
// type that it does not know. The address of such a replica is remembered (redis_refused.go).
//
// Each Redis replica has a stream of its own, with an id and with offsets that count its bytes
// (redis_stream.go). Only the order of the shards' groups (two bytes for each run of groups on the
// same shards) and some marks have to be remembered. From a mark on, the same bytes are made again
// from the logs. So the log is the backlog: no bytes are kept for a replica that is slow, loads its
// copy, or is away. A single stream for all of them would be made only once. But its bytes, or the
// order of the logs, would have to be kept for the slowest replica, and for as long as a copy
// takes.
//
// The marks also turn acknowledged offsets back into cursors. WAIT asks for an acknowledgement by
// REPLCONF GETACK, which it sends after the writes that it waits for. Marks that become many are
// joined two by two, so old ones are far apart. repl-backlog-size limits marks and order, and
// repl-backlog-ttl limits the time that a replica may be away.
//
// A stream is continued by one connection at a time. It belongs to one log.Dir, so an id never
// names two histories, and a log that was replaced or rewound ends it. A clean stop writes the last
// marks to the file STREAMS, with the checksums of the last frames (redis_record.go). The next
// start removes the file and continues under another id (+CONTINUE id), because a copy of the
// directory may do the same.
//
// # Where the code for replication is
//
//	log/follow.go, rewind.go, raw.go, bridge.go   a log that copies another one, or is rewound
//	internal/engine/replica_*.go                  applying frames, rewinding, full copies
//	internal/replica                              the protocol, both ends; redis_*.go: Redis replicas
//	internal/replica/toredis                              the RDB file of a full copy
//	internal/server/role                                 primary or replica: promotion and failover
//	internal/server/repl_*.go                     commands and INFO
//	internal/migrate/fromredis/replica.go                 REPLICAOF a Redis or Valkey server
//	replica.go (package kevy)                     options of the embedded store
//
// There are two other ways to copy a running store. mirror.Mirror reads FEED.SCAN and FEED.READ,
// and keeps any other system in step; internal/migrate/livecopy makes a directory with it. Such a
// copy has cursors of its own, so it cannot replace a replica.
package replica
