package sweep

import "slices"

// commandGroups has a row for each command that reads or writes keys, and for the commands that
// monitoring calls.
var commandGroups = []*group{
	keys, expiring, frequencies, monitoring, scripts, texts, textPairs, bitmaps, hyperLogLogs,
	hashes, expiringFields, lists, sets, integerSets, sortedSets, sortedNames, places, streams, pendingEntries,
}

// anyType returns rows that work on a whole key of any type, followed by more rows. fill makes the
// key.
func anyType(fill string, more ...string) []string {
	return slices.Concat([]string{
		"COPY key out REPLACE",
		"RENAME key out; RENAME out key",
		"DUMP key",
		"RESTORE out 0 {dump} REPLACE",
		"MEMORY USAGE key",
		"DEL key; " + fill,
	}, more)
}

// In the first groups the size is the number of keys.

const fillKeys = "MSET ... key:{e} 1000000000"

var keys = &group{name: "keys", data: fillKeys, count: "DBSIZE", rows: []string{
	"GET key:{i}",
	"SET key:{i} {n}",
	"SET key:{i} {n} XX GET",
	"SET key:{i} {n} EX 3600",
	"SET lock {n} NX PX 30000; DEL lock",
	"SETEX key:{i} 3600 {n}",
	"PSETEX key:{i} 3600000 {n}",
	"GETSET key:{i} {n}",
	"GETDEL key:{i}; SETNX key:{i} {n}",
	"MGET key:{j} key:{j} key:{j} key:{j} key:{j}",
	"MSET key:{j} {n} key:{j} {n} key:{j} {n} key:{j} {n} key:{j} {n}",
	"MSETEX 3 key:{j} {n} key:{j} {n} key:{j} {n} EX 3600",
	"MSETNX a {n} b {n} c {n}; DEL a b c",
	"DELEX key:{i} IFEQ 1000000000; SET key:{i} 1000000000",
	"DELIFEQ key:{i} 1000000000; SET key:{i} 1000000000",
	"INCR key:{i}",
	"DECR key:{i}",
	"INCRBY key:{i} 7",
	"DECRBY key:{i} 7",
	"INCRBYFLOAT key:{i} 0.25",
	"INCREX key:{i} BYINT 7 EX 3600",
	"MULTI; INCR key:{i}; EXPIRE key:{i} 3600; EXEC",
	"WATCH key:{i}; GET key:{i}; MULTI; SET key:{i} {n}; EXEC",
	"EXISTS key:{i}",
	"TYPE key:{i}",
	"TOUCH key:{i}",
	"OBJECT ENCODING key:{i}",
	"OBJECT IDLETIME key:{i} -> 0",
	"OBJECT REFCOUNT key:{i}",
	"DEL key:{i}; SET key:{i} {n}",
	"UNLINK key:{i}; SET key:{i} {n}",
	"RANDOMKEY",
	"KEYS *",
	"KEYS key:{i}*",
	"KEYS *7",
	"SCAN 0 COUNT 100",
	"SCAN 0 MATCH key:*[0-6] COUNT 100",
	"SCAN 0 TYPE string COUNT 100",
	"PREFIX.STATS key: -> any",
	"PREFIX.DIGEST key:",
	"DBSIZE",
	"INFO",
	"INFO keyspace",
	"MEMORY STATS -> any",
	"SWAPDB 0 1; SWAPDB 1 0",
	"FLUSHDB; " + fillKeys,
	"FLUSHALL; " + fillKeys,
}}

var expiring = &group{name: "expiring", data: "SET key:{e} value EX 3600", count: "DBSIZE", rows: []string{
	"TTL key:{i}",
	"PTTL key:{i}",
	"EXPIRETIME key:{i}",
	"PEXPIRETIME key:{i}",
	"EXPIRE key:{i} 7200",
	"PEXPIRE key:{i} 7200000",
	"EXPIREAT key:{i} 1{n}",
	"PEXPIREAT key:{i} 9{n}",
	"GETEX key:{i} EX 7200",
	"PERSIST key:{i}; EXPIRE key:{i} 3600",
	"SET key:{i} {n} KEEPTTL",
	"INFO keyspace",
}}

var frequencies = &group{
	name: "lfu", data: "CONFIG SET maxmemory-policy allkeys-lfu; " + fillKeys, count: "DBSIZE",
	rows: []string{"OBJECT FREQ key:{i} -> 0"},
}

var monitoring = &group{name: "server", sizes: []int{medium}, data: fillKeys, count: "DBSIZE", rows: []string{
	"PING",
	"TIME -> 0",
	"ROLE -> any",
	"LASTSAVE",
	"INFO all",
	"INFO memory",
	"INFO replication",
	"INFO commandstats",
	"CONFIG GET maxmemory",
	"CONFIG GET * -> any",
	"CLIENT LIST",
	"CLIENT INFO",
	"SLOWLOG LEN -> 0",
	"SLOWLOG GET -> any",
	"LATENCY LATEST -> any",
	"LATENCY HISTOGRAM mset -> any",
	"PUBSUB NUMSUB news -> 0",
	"COMMAND COUNT",
	"COMMAND -> any",
}}

const (
	getScript = "return(redis.call('GET',KEYS[1]))"
	getSHA    = "bfef805d9dcd9d3857da9372933ef22c17736f58"
	library   = `#!lua name=sweep
redis.register_function{function_name='get', flags={'no-writes'}, callback=function(keys)
	return redis.call('GET', keys[1])
end}`
)

var scripts = &group{
	name: "script", sizes: []int{medium}, count: "DBSIZE",
	data: fillKeys + "; SCRIPT LOAD " + getScript + "; FUNCTION LOAD REPLACE {library}",
	rows: []string{
		"EVAL " + getScript + " 1 key:{i}",
		"EVAL return(redis.call('INCR',KEYS[1])) 1 key:{i}",
		"EVAL_RO " + getScript + " 1 key:{i}",
		"EVALSHA " + getSHA + " 1 key:{i}",
		"EVALSHA_RO " + getSHA + " 1 key:{i}",
		"FCALL get 1 key:{i}",
		"FCALL_RO get 1 key:{i}",
	},
}

// The size of a string is its length in bytes.

var texts = &group{name: "string", data: "SET key {text}", count: "STRLEN key", rows: anyType("SET key {text}",
	"GET key",
	"SET key {text}",
	"GETSET key {text}",
	"STRLEN key",
	"DIGEST key",
	"GETRANGE key {half} -1",
	"SUBSTR key 2 7",
	"SETRANGE key 2 even; SETRANGE key 2 odds",
	"8* APPEND key suffix; SET key {text}",
)}

// LCS needs memory for the product of both lengths, so it has no large size.
var textPairs = &group{
	name: "strings", sizes: []int{small, medium}, count: "STRLEN key",
	data: "SET key {text}; SET other {text}; SETRANGE other {half} ---",
	rows: []string{"LCS key other", "LCS key other IDX -> 0"},
}

var bitmaps = &group{
	name: "bitmap", data: "SET key {text}; SET other {text}; SETRANGE sparse {size} x", count: "STRLEN key",
	rows: []string{
		"GETBIT key 1",
		"SETBIT key 8 1 -> 0; SETBIT key 8 0",
		"BITCOUNT key",
		"BITCOUNT key 3 -3 BIT",
		"BITPOS sparse 1",
		"BITOP AND out key other",
		"BITOP OR out key other sparse",
		"BITOP XOR out key other",
		"BITOP NOT out key",
		"BITFIELD key INCRBY u16 8 3 GET u8 0 -> 0",
		"BITFIELD_RO key GET u8 0 GET i16 8",
	},
}

var hyperLogLogs = &group{
	name: "hll", data: "PFADD key ... member:{e}; PFADD other ... member:{e+half}", count: "PFCOUNT key",
	rows: []string{
		"PFCOUNT key",
		"PFCOUNT key other",
		"PFADD key member:{i} -> 0",
		"SET out {get}; PFADD out a b c d e f g h i j k l m n o p",
		"SET out {get}; PFADD out a b c d e f g h i j k l m n o p; PFCOUNT out",
		"PFMERGE out key other; DEL out",
	},
}
