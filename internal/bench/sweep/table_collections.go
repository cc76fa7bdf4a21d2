package sweep

// Where a group has the key "other", that key shares half of its elements with "key".

const fillHash = "HSET key ... field:{e} 1{e}"

var hashes = &group{name: "hash", data: fillHash, count: "HLEN key", rows: anyType(fillHash,
	"RENAMENX key out; RENAMENX out key",
	"MOVE key 1; SELECT 1; MOVE key 0; SELECT 0",
	"RESTORE-ASKING out 0 {dump} REPLACE",
	"MIGRATE 127.0.0.1 {spare} key 0 60000 COPY REPLACE",
	"UNLINK key; "+fillHash,
	"HGET key field:{i}",
	"HMGET key field:{j} field:{j} field:{j} field:{j} field:{j}",
	"HEXISTS key field:{i}",
	"HSTRLEN key field:{i}",
	"HLEN key",
	"HGETALL key",
	"HKEYS key",
	"HVALS key",
	"HRANDFIELD key",
	"HRANDFIELD key 5 WITHVALUES",
	"HSCAN key 0 COUNT 100",
	"HSET key field:{i} {n} -> 0",
	"HMSET key field:{j} {n} field:{j} {n} field:{j} {n}",
	"HINCRBY key field:{i} 7",
	"HINCRBYFLOAT key field:{i} 0.25",
	"HDEL key field:{i}; HSETNX key field:{i} {n}",
	"HGETDEL key FIELDS 1 field:{i}; HSET key field:{i} {n}",
)}

var expiringFields = &group{
	name: "hash-ttl", data: fillHash + "; HEXPIRE key 3600 FIELDS 1 field:{e}", count: "HLEN key",
	rows: []string{
		"HGET key field:{i}",
		"HGETALL key",
		"HTTL key FIELDS 1 field:{i}",
		"HPTTL key FIELDS 1 field:{i}",
		"HEXPIRETIME key FIELDS 1 field:{i}",
		"HPEXPIRETIME key FIELDS 1 field:{i}",
		"HEXPIRE key 7200 FIELDS 1 field:{i}",
		"HPEXPIRE key 7200000 FIELDS 1 field:{i}",
		"HEXPIREAT key 9000000000 FIELDS 1 field:{i}; HPERSIST key FIELDS 1 field:{i}",
		"HPEXPIREAT key 9{n} FIELDS 1 field:{i}",
		"HGETEX key EX 7200 FIELDS 1 field:{i}",
		"HSETEX key EX 7200 FIELDS 1 field:{i} {n}",
	},
}

const fillList = "RPUSH key ... element:{e}"

var lists = &group{name: "list", data: fillList, count: "LLEN key", rows: anyType(fillList,
	"LLEN key",
	"LINDEX key {half}",
	"LRANGE key 0 9",
	"LRANGE key 0 -1",
	"LPOS key element:{middle}",
	"LSET key {half} element:{n}",
	"LPUSH key element:{n}; RPOP key",
	"RPUSH key element:{n}; LPOP key",
	"LPUSHX key element:{n}; BRPOP key 1",
	"RPUSHX key element:{n}; BLPOP key 1",
	"RPUSH key a b c d e; LPOP key 5",
	"RPUSH key a b c d e; LMPOP 1 key LEFT COUNT 5",
	"RPUSH key a b c d e; BLMPOP 1 1 key LEFT COUNT 5",
	"LPUSH key element:{n}; LTRIM key 0 -2",
	"LINSERT key BEFORE element:{middle} new; LREM key 1 new",
	"RPUSH key new; LREM key 0 new",
	"LMOVE key key LEFT RIGHT",
	"BLMOVE key out LEFT RIGHT 1; BLMOVE out key LEFT RIGHT 1",
	"RPOPLPUSH key key",
	"BRPOPLPUSH key key 1",
	"LMOVEM key key LEFT RIGHT COUNT 5 BULK",
	"BLMOVEM key key LEFT RIGHT 1 COUNT 5 BULK",
	"SORT_RO key ALPHA DESC LIMIT 0 10",
	"SORT key ALPHA DESC STORE out",
)}

const fillSet = "SADD key ... member:{e}"

var sets = &group{
	name: "set", data: fillSet + "; SADD other ... member:{e+half}", count: "SCARD key",
	rows: anyType(fillSet,
		"SCARD key",
		"SISMEMBER key member:{i}",
		"SMISMEMBER key member:{j} member:{j} member:{j} member:{j} member:{j}",
		"SMEMBERS key",
		"SRANDMEMBER key",
		"SRANDMEMBER key 5",
		"SSCAN key 0 COUNT 100",
		"SREM key member:{i}; SADD key member:{i}",
		"SPOP key; SADD key new:{n}",
		"SPOP key 3; SADD key a:{n} b:{n} c:{n}",
		"SMOVE key out member:{i}; SMOVE out key member:{i}",
		"SINTER key other",
		"SUNION key other",
		"SDIFF key other",
		"SINTERCARD 2 key other",
		"SUNIONCARD 2 key other",
		"SDIFFCARD 2 key other",
		"SINTERSTORE out key other",
		"SUNIONSTORE out key other",
		"SDIFFSTORE out key other",
	),
}

var integerSets = &group{
	name: "intset", data: "SADD key ... 1{e}; SADD other ... 1{e+half}", count: "SCARD key",
	rows: []string{
		"SISMEMBER key 1{i}",
		"SMEMBERS key",
		"SRANDMEMBER key",
		"SSCAN key 0 COUNT 100",
		"SREM key 1{i}; SADD key 1{i}",
		"SPOP key; SADD key 2{n}",
		"SINTER key other",
		"SUNIONSTORE out key other",
		"SORT_RO key DESC",
	},
}

const fillSorted = "ZADD key ... {e} member:{e}"

var sortedSets = &group{
	name: "zset", data: fillSorted + "; ZADD other ... {e} member:{e+half}", count: "ZCARD key",
	rows: anyType(fillSorted,
		"ZCARD key",
		"ZSCORE key member:{i}",
		"ZMSCORE key member:{j} member:{j} member:{j} member:{j} member:{j}",
		"ZRANK key member:{i} -> 0",
		"ZREVRANK key member:{i} -> 0",
		"ZCOUNT key {i} +inf",
		"ZRANDMEMBER key",
		"ZRANDMEMBER key 5 WITHSCORES",
		"ZSCAN key 0 COUNT 100",
		"ZRANGE key 0 -1",
		"ZRANGE key 0 -1 WITHSCORES",
		"ZREVRANGE key 0 9 WITHSCORES",
		"ZRANGEBYSCORE key {i} +inf LIMIT 0 10",
		"ZRANGEBYSCORE key -inf +inf LIMIT {half} 10",
		"ZREVRANGEBYSCORE key {i} -inf LIMIT 0 10",
		"ZADD key CH 1{n} member:{i}",
		"ZINCRBY key 2.5 member:{i}",
		"ZREM key member:{i}; ZADD key {i} member:{i}",
		"ZREMRANGEBYSCORE key {i} {i}; ZADD key {i} member:{i}",
		"ZREMRANGEBYRANK key 0 0; ZADD key 1{n} new:{n}",
		"ZPOPMIN key; ZADD key 1{n} new:{n}",
		"ZPOPMAX key; ZADD key -{n} new:{n}",
		"BZPOPMIN key 1; ZADD key 1{n} new:{n}",
		"BZPOPMAX key 1; ZADD key -{n} new:{n}",
		"ZMPOP 1 key MIN; ZADD key 1{n} new:{n}",
		"BZMPOP 1 1 key MIN; ZADD key 1{n} new:{n}",
		"ZUNION 2 key other",
		"ZINTER 2 key other WITHSCORES",
		"ZDIFF 2 key other",
		"ZINTERCARD 2 key other",
		"ZUNIONSTORE out 2 key other",
		"ZINTERSTORE out 2 key other",
		"ZDIFFSTORE out 2 key other",
		"ZRANGESTORE out key 0 -1",
	),
}

var sortedNames = &group{name: "zset-lex", data: "ZADD key ... 0 member:{e}", count: "ZCARD key", rows: []string{
	"ZLEXCOUNT key [member:{i} +",
	"ZRANGEBYLEX key [member:{i} + LIMIT 0 10",
	"ZREVRANGEBYLEX key [member:{i} - LIMIT 0 10",
	"ZREMRANGEBYLEX key [member:{i} [member:{i}; ZADD key 0 member:{i}",
}}

var places = &group{name: "geo", data: "GEOADD key ... {place} member:{e}", count: "ZCARD key", rows: []string{
	"GEOPOS key member:{i}",
	"GEOHASH key member:{i}",
	"GEODIST key member:{j} member:{j}",
	"GEOADD key 13.1 52.1 new; ZREM key new",
	"GEOSEARCH key FROMMEMBER member:{i} BYRADIUS 500 m ASC WITHDIST WITHCOORD",
	"GEOSEARCH key FROMLONLAT 13 52 BYBOX 100 100 km ASC COUNT 10",
	"GEOSEARCHSTORE out key FROMLONLAT 13 52 BYRADIUS 1 km",
	"GEORADIUS_RO key 13 52 1 km",
	"GEORADIUS key 13 52 1 km STORE out",
	"GEORADIUSBYMEMBER_RO key member:{i} 500 m",
	"GEORADIUSBYMEMBER key member:{middle} 500 m STORE out",
}}

const (
	fillStream = "XADD key 1{e}-1 field value:{e}"
	addEntry   = "XADD key 2{n}-1 field value"
	readEntry  = "XREADGROUP GROUP group reader STREAMS key >"
)

var streams = &group{
	name: "stream", data: fillStream + "; XGROUP CREATE key group $", count: "XLEN key",
	rows: anyType(fillStream,
		"XLEN key",
		"XRANGE key - +",
		"XRANGE key 1{i} + COUNT 10",
		"XREVRANGE key + - COUNT 10",
		"XREAD COUNT 10 STREAMS key 1{i}-0",
		"XINFO STREAM key -> any",
		"XADD key MAXLEN {size} * field value",
		addEntry+"; XTRIM key MAXLEN {size}",
		addEntry+"; XDEL key 2{n}-1",
		addEntry+"; XDELEX key IDS 1 2{n}-1",
		addEntry+"; "+readEntry+"; XACKDEL key group IDS 1 2{n}-1",
		"XADD key MAXLEN {size} 2{n}-1 field value; "+readEntry+"; XACK key group 2{n}-1",
		"XSETID key 2{n}-1",
		"XCFGSET key IDMP-MAXSIZE 100; XCFGSET key IDMP-MAXSIZE 200",
		"XIDMPRECORD key producer {n} 1{i}-1",
		"XGROUP CREATE key new 0; XGROUP DESTROY key new",
		"XGROUP CREATECONSUMER key group new; XGROUP DELCONSUMER key group new -> 0",
		"XGROUP SETID key group 1{i}-0; XREADGROUP GROUP group reader COUNT 10 NOACK STREAMS key >",
	),
}

// All entries of this stream are pending.
var pendingEntries = &group{
	name: "pending", data: fillStream + "; XGROUP CREATE key group 0; " + readEntry, count: "XLEN key",
	rows: []string{
		"XPENDING key group",
		"XPENDING key group 1{i} + 10 -> 0",
		"XINFO GROUPS key -> 0",
		"XINFO CONSUMERS key group -> 0",
		"XREADGROUP GROUP group reader COUNT 10 STREAMS key 1{i}-0",
		"XCLAIM key group other 0 1{i}-1",
		"XAUTOCLAIM key group other 0 1{i} COUNT 10 -> any",
		"XNACK key group FAIL IDS 1 1{i}-1; XCLAIM key group reader 0 1{i}-1 JUSTID",
	},
}
