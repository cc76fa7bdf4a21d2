// Package role decides whether a server is a primary or a replica, and changes that. REPLICAOF,
// FAILOVER and the configuration all drive one Machine. The protocols are in package replica.
//
//	           HandOver                a replica has everything
//	primary ------------> waiting ------------------------------> handing over
//	 |  ^  ^                 |                                      |      |
//	 |  |  +-----------------+--------------------------------------+      | the other server
//	 |  |      timeout, refusal or Abort                                   | has taken over
//	 |  +---------------------------------- replica <----------------------+
//	 |         Promote, TakeOver             ^
//	 +---------------------------------------+
//	           Follow
//
// The machine knows nothing of clients. It tells the server through one callback which requests
// must be refused or delayed: see Restrictions.
//
// In a replica group, package replgroup drives the machine through a Group instead.
//
// # A failover loses no write
//
// HandOver holds writes back only to make the wait for the replica short. Engine.BecomeReplica
// makes the handover exact, under all shard locks: from then on nobody appends. The cursors where
// the log ends go to the replica with REPL.TAKEOVER, and the replica promotes itself only if its
// own log ends there. That request is the first thing that the new replica says to its primary, so
// it is repeated when a connection breaks. A replica that has already obeyed replies OK again.
//
// # Locks
//
// Machine.mu is held during a change of role, which takes the shard locks. So Follow, Promote,
// TakeOver and Stop must not be called with a shard lock held. All other methods may be.
//
// Lock order: Machine.mu, handover.mu, restrictions.mu, then the locks of the callback.
//
// # Decisions
//
// The Machine owns the primary's address, and CONFIG GET replicaof asks the Machine. CONFIG SET
// calls the Machine under the configuration's lock, so a call in the other direction could
// deadlock.
//
// The question for a primary's number of shards is in package replica. It is asked before an engine
// exists, and the embedded store asks it too.
package role
