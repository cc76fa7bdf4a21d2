// Package pace keeps the memory of open views within the server's limit, by slowing writers down.
//
// A view keeps the old value of each key that changes. So a snapshot under heavy writes can take as
// much memory again as the keys do. Whoever reads views for long, such as a snapshot or the copy
// for a Redis replica, is a Reader, and reports its progress. The Pacer only observes the views.
//
// # When nothing happens
//
// Nobody waits while all that a reader can still keep fits into the spare memory. That is also
// assumed if the limit has room for the keys twice (see ampleLimit), unless others have taken that
// room and half of the reserve too.
//
// # Credit
//
// Otherwise the writers get a credit, which the growth of the keyspaces uses up. It begins as half
// of the room, so a short burst never waits. The reader's progress earns the rest, in proportion to
// the keys that it has left. So writes slow down early, and don't stand still until a shard's view
// closes. As the credit shrinks:
//
//  1. The reader is told to hurry. A snapshot then runs at normal priority.
//  2. A client that has stopped reading its copy is disconnected. No write waits for it.
//  3. Writes wait whenever the credit is used up. Reads go on.
//
// Memory that a view has kept does not return to the system when the view closes. It stays as holes
// in the shard's pages, which the next snapshot fills again. So the holes of the shards that are
// still to be read count as room. While memory is low, the server has the holes compacted instead.
//
// # Replicas
//
// A replica's writer is its link, which pauses between two batches, also within a long reply or
// round. The pause is short in a replica group, because commits wait for the members. If it does
// not suffice, the node gives its snapshot up, and tries again later. Until the views are closed,
// or if this snapshot must finish, the pauses are long: it is better to leave the in-sync set than
// to be killed.
package pace
