// Package lockorder has the one order of the locks that requests meet in the server and the engine.
// A goroutine may take a lock only if it stands below all that the goroutine holds. The locks of
// package log come after Txns, and have their order in log/log.go.
//
// In a build with the tag lockorder, a Lock against this order ends the process, even if it would
// not have had to wait. In any other build a Mutex is a sync.Mutex.
package lockorder

// A rank is a type, so that the zero Mutex knows its own. Each rank is made of the one above it.
type below[above any] struct {
	_ above
	_ byte // so the size of a rank is its place in the order
}

// The ranks, with what each lock guards.
//
//nolint:revive // the comments form a table
type (
	Turn          below[struct{}]      // an event loop runs alone
	LongExec      below[Turn]          // a transaction runs alone on a goroutine
	Role          below[LongExec]      // the server changes its role
	ShardSettings below[Role]          // settings are put into force that need the shards
	LargeGroup    below[ShardSettings] // a large group is staged and committed
	Eviction      below[LargeGroup]    // keys are evicted
	Shard         below[Eviction]      // a shard's keys and the tail of its log; several by ascending number
	Config        below[Shard]         // the settings change; a transaction does that with shards locked
	Restrictions  below[Config]        // what the role forbids
	Group         below[Restrictions]  // why a replica group has an outage
	Pause         below[Group]         // CLIENT PAUSE
	Outage        below[Pause]         // the requests that wait for a replica group
	ScriptGate    below[Outage]        // the requests that wait for a script
	Disk          below[ScriptGate]    // the requests that wait for disk space
	Memory        below[Disk]          // the requests that wait for memory
	Expiry        below[Memory]        // expiry is paused or resumed
	Users         below[Expiry]        // the users
	Wanted        below[Users]         // which changes the engine reports
	Format        below[Wanted]        // the data format changes
	Claims        below[Format]        // the keys of large commands
	Waiter        below[Claims]        // a client that waits for a key
	Work          below[Waiter]        // a session's job or wait
	Txns          below[Work]          // the transactions that are not safe yet
	Rounds        below[Txns]          // the rounds of a replica group
	Notifications below[Rounds]        // the changes that wait to be reported
	Outgoing      below[Notifications] // messages are delivered together
	Hub           below[Outgoing]      // the subscriptions
	ClientInfo    below[Hub]           // what others may read of a session
	Tracking      below[ClientInfo]    // the keys that clients cache
	Monitors      below[Tracking]      // the clients of MONITOR
	Inbox         below[Monitors]      // a session's messages
)
