package bill

import (
	"math/rand/v2"
	"strconv"

	"github.com/tidwall/redcon"

	"github.com/kevydb/kevy/internal/bench"
)

// load is what an application sends.
type load struct {
	name string
	// keys is the number of keys for each one of Options.Keys.
	keys float64
	// memory is maxmemory for each one of Options.Keys, in bytes. 0 means no limit.
	memory float64
	// segmentsMB is kevy's log-segment-size times its shards. A run fills that several times.
	segmentsMB int
	// fill is sent once for each key, and steady at a fixed rate. Both are nil for an idle server.
	fill, steady bench.Generator
	// reads, if set, is sent beside steady, on other connections.
	reads bench.Generator
}

// At the default of 150,000 keys, the cache has 100mb, and room for a third of its keys.
var loads = []load{
	{name: "sessions", keys: 1, segmentsMB: 32, fill: SetSession, steady: orGet(0.5, SetSession)},
	{
		name: "cache", keys: 2, memory: 100 << 20 / 150_000.0, segmentsMB: 32,
		fill: SetSession, steady: orGet(0.4, SetSession),
	},
	{name: "random-ids", keys: 1, segmentsMB: 32, fill: setRandomIDs, steady: orGet(0.5, setRandomIDs)},
	{name: "counters", keys: 0.5, segmentsMB: 8, fill: count, steady: count},
	{name: "idle", segmentsMB: 128},
}

// orGet returns a generator that sends the given share of writes, and otherwise reads a session.
func orGet(share float64, write bench.Generator) bench.Generator {
	return func(out []byte, key uint64, r *rand.Rand) []byte {
		if r.Float64() < share {
			return write(out, key, r)
		}
		return appendName(appendVerb(out, "GET", 1), "session:", key)
	}
}

// SetSession is a bench.Generator that stores the session of a shop, as JSON.
func SetSession(out []byte, key uint64, r *rand.Rand) []byte {
	var room [2 * sessionBytes]byte
	return appendSet(out, key, appendSession(room[:0], key, r))
}

func setRandomIDs(out []byte, key uint64, r *rand.Rand) []byte {
	var room [2 * sessionBytes]byte
	return appendSet(out, key, appendRandomIDs(room[:0], key, r))
}

// appendSet appends the command that stores a session for an hour.
func appendSet(out []byte, key uint64, session []byte) []byte {
	out = appendName(appendVerb(out, "SET", 4), "session:", key)
	out = redcon.AppendBulk(out, session)
	return redcon.AppendBulkString(redcon.AppendBulkString(out, "EX"), "3600")
}

// count adds to a page's views, to a field of a user's statistics, or to a score on a leaderboard.
func count(out []byte, key uint64, r *rand.Rand) []byte {
	const fields, boards = 8, 100
	switch r.IntN(3) {
	case 0:
		return appendName(appendVerb(out, "INCR", 1), "views:", key)
	case 1:
		out = appendName(appendVerb(out, "HINCRBY", 3), "stats:", key/fields)
		return redcon.AppendBulkString(appendName(out, "event", key%fields), "1")
	}
	out = appendName(appendVerb(out, "ZINCRBY", 3), "board:", key%boards)
	return appendName(redcon.AppendBulkInt(out, 1+r.Int64N(100)), "player:", key)
}

// appendVerb begins a command with so many arguments.
func appendVerb(out []byte, verb string, args int) []byte {
	return redcon.AppendBulkString(redcon.AppendArray(out, 1+args), verb)
}

// appendName appends an argument of a prefix and a number.
func appendName(out []byte, prefix string, n uint64) []byte {
	var room [32]byte
	return redcon.AppendBulk(out, strconv.AppendUint(append(room[:0], prefix...), n, 10))
}
