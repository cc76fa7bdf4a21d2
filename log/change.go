package log

import (
	"bytes"

	"github.com/kevydb/kevy/log/effect"
)

// Change is a frame as programs get it: a change of the data, spelled as a Redis command. The
// slices belong to the receiver.
type Change struct {
	Offset uint64   // position in the generation
	Argv   [][]byte // the command and its arguments
	TimeMS int64    // milliseconds since 1970, never decreasing
	Cause  string   // "client", "expired", "evicted", "script", "restore", "moved" or "copy"
	Group  uint64   // offset of the first change of the same command, transaction or script
	Txn    uint64   // the same number on each shard of a group over several shards; 0 for other groups
	Sum    uint32   // checksum of this change at this position
	DB     int      // number of the database; 0 for FLUSHALL, SWAPDB and FUNCTION, which belong to none
	// User and Client are the names of the ACL user and of the connection that made the change. Both
	// are empty for the default user without a client name, for expiry and eviction, and for writes
	// through the methods of an embedded store.
	User, Client string
	// Command is the name of the command that made the change, such as "INCRBY" for an Argv that is a
	// SET. For a script it is the command that the script called. It is empty for expiry, eviction,
	// imports and moves of slots, and for changes that were logged in an older format.
	Command string
	// Address is the address of the client, such as "10.0.3.7:51422". It is empty if none was
	// recorded.
	Address string
}

// Change returns the frame as a change, which stays valid after the reader's next call.
func (f *Frame) Change() (Change, error) {
	argv, err := effect.DecodeArgv(bytes.Clone(f.Payload), nil)
	user, client := f.Author()
	return Change{
		Offset: f.Cursor.Offset, Argv: argv, TimeMS: f.TimeMS, Cause: f.Cause.String(), Group: f.Group,
		Txn: f.Txn, Sum: f.Sum, DB: f.Database(), User: user, Client: client, Command: f.Command.String(),
		Address: f.AddressText(),
	}, err
}
