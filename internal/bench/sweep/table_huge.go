package sweep

// The sizes of huge keys: the bytes of a string or an element, and the elements of a collection.
const (
	hugeBytes    = 10_000_000
	hugeElements = 1_000_000
)

// hugeGroups measure small commands on huge keys. The groups "whole/" have the commands that log
// their whole result, which are not small.
var hugeGroups = []*group{
	hugeString, hugeElement, hugeHash, hugeList, hugeSet, hugeIntegerSet, hugeSortedSet, hugeNames, hugePlaces,
	hugeStream,
	{
		name: "whole/hash", sizes: []int{large}, data: fillHash, count: "HLEN key", huge: true,
		rows: inAllModes("RENAME key out; RENAME out key"),
	},
	{
		name: "whole/set", sizes: []int{large}, data: fillSet + "; SADD few member:{middle}", count: "SCARD key",
		huge: true, rows: inAllModes("SUNIONSTORE key key few"),
	},
}

// hugeGroup returns a group that has each row in each mode.
func hugeGroup(name string, size int, data, count string, rows ...string) *group {
	return &group{
		name: "huge/" + name, sizes: []int{size}, data: data, count: count, huge: true, rows: inAllModes(rows...),
	}
}

var hugeString = hugeGroup("string", hugeBytes, "SET key {text}; SET log {text}", "STRLEN key",
	"STRLEN key",
	"GETRANGE key 2 7",
	"GETBIT key 1",
	"BITCOUNT key 2 7",
	"BITPOS key 1",
	"BITFIELD_RO key GET u8 0",
	"EXISTS key; TYPE key; OBJECT ENCODING key; MEMORY USAGE key",
	"SETNX key x -> 0; EXPIRE key 3600; TTL key; PERSIST key",
	"SUBSTR key 2 7; TOUCH key; OBJECT IDLETIME key -> 0; OBJECT REFCOUNT key",
	"MSETNX key x -> 0; PEXPIRE key 3600000; PTTL key; PERSIST key",
	"EXPIREAT key 9000000000; EXPIRETIME key; PEXPIREAT key 9{n}; PEXPIRETIME key; PERSIST key",
	"SETBIT key 8 1 -> 0; SETBIT key 8 0",
	"SETRANGE key {half} even; SETRANGE key {half} odds",
	"BITFIELD key INCRBY u16 8 3 -> 0",
	"APPEND log suffix",
)

// Each key of this group has one huge element, and a small one.
var hugeElement = hugeGroup("element", hugeBytes,
	"HSET key huge {text} f 1; RPUSH list {text} a; SADD set {text} a; ZADD zset 1 {text} 2 a; "+
		"XADD stream 1-1 f {text}; XADD stream 2-1 f a; XGROUP CREATE stream group 0",
	"HSTRLEN key huge",
	"HSTRLEN key huge; HEXISTS key huge; HKEYS key",
	"HINCRBY key f 1",
	"HEXPIRE key 3600 FIELDS 1 huge; HTTL key FIELDS 1 huge; HPERSIST key FIELDS 1 huge",
	"LINDEX list 1; LPOS list a",
	"LPUSH list b; LPOP list",
	"LSET list 1 b; LSET list 1 a",
	"LINSERT list BEFORE a b; LREM list 1 b",
	"SADD set b; SISMEMBER set b; SREM set b",
	"ZADD zset 1 b; ZRANK zset a; ZREM zset b",
	"XRANGE stream 2 2",
	"XCLAIM stream group reader 0 1-1 FORCE JUSTID; XACK stream group 1-1",
	"XADD stream * f a",
)

var hugeHash = hugeGroup("hash", hugeElements, fillHash, "HLEN key",
	"HGET key field:{i}",
	"HMGET key field:{j} field:{j} field:{j}",
	"HLEN key; HEXISTS key field:{j}; HSTRLEN key field:{j}",
	"HRANDFIELD key 5 WITHVALUES",
	"HSCAN key 0 COUNT 10",
	"MEMORY USAGE key; EXPIRE key 3600; PERSIST key",
	"HINCRBY key field:{i} 7",
	"HINCRBYFLOAT key field:{i} 0.25",
	"HSET key field:{i} {n} -> 0",
	"HMSET key field:{j} {n} field:{j} {n}",
	"HDEL key field:{i}; HSETNX key field:{i} {n}",
	"HGETDEL key FIELDS 1 field:{i}; HSET key field:{i} {n}",
	"HEXPIRE key 3600 FIELDS 1 field:{i}; HTTL key FIELDS 1 field:{i}; HPERSIST key FIELDS 1 field:{i}",
	"HSETEX key EX 3600 FIELDS 1 field:{i} {n}; HGETEX key PERSIST FIELDS 1 field:{i}",
	"HPEXPIRE key 36000000 FIELDS 1 field:{i}; HPTTL key FIELDS 1 field:{i}",
	"HEXPIREAT key 9000000000 FIELDS 1 field:{i}; HEXPIRETIME key FIELDS 1 field:{i}; HPERSIST key FIELDS 1 field:{i}",
	"HPEXPIREAT key 9{n} FIELDS 1 field:{i}; HPEXPIRETIME key FIELDS 1 field:{i}",
)

var hugeList = hugeGroup("list", hugeElements, fillList, "LLEN key",
	"LLEN key",
	"LINDEX key {half}",
	"LRANGE key 0 9",
	"LPOS key element:000000000003",
	"LINSERT key BEFORE element:000000000003 new; LREM key 1 new",
	"LSET key {half} element:{n}",
	"LPUSH key element:{n}; RPOP key",
	"RPUSH key element:{n}; BLPOP key 1",
	"RPUSH key a b c d e; LMPOP 1 key LEFT COUNT 5",
	"LPUSH key element:{n}; LTRIM key 0 -2",
	"LMOVE key key LEFT RIGHT",
	"LPUSHX key element:{n}; BRPOP key 1",
	"RPUSHX key a b; LPOP key; BLMPOP 1 1 key LEFT",
	"RPOPLPUSH key key; BRPOPLPUSH key key 1; BLMOVE key key RIGHT LEFT 1",
	"LMOVEM key key LEFT RIGHT COUNT 3 BULK; BLMOVEM key key LEFT RIGHT 1 COUNT 3 BULK",
	"SORT key BY nosort LIMIT 0 10; SORT_RO key BY nosort LIMIT {half} 10",
)

var hugeSet = hugeGroup("set", hugeElements,
	sets.data+"; SADD few a b member:{middle}", "SCARD key",
	"SCARD key; SISMEMBER key member:{i}",
	"SMISMEMBER key member:{j} member:{j} member:{j}",
	"SRANDMEMBER key 5",
	"SSCAN key 0 COUNT 10",
	"SINTER key few",
	"SDIFF few key",
	"SINTERCARD 2 key other LIMIT 5",
	"SUNIONCARD 2 key other LIMIT 5; SDIFFCARD 2 few key",
	"SINTERSTORE out key few; SDIFFSTORE out few key",
	"SREM key member:{i}; SADD key member:{i}",
	"SMOVE key few member:000000000003; SMOVE few key member:000000000003",
	"SADD other new:{n} -> 0; SPOP other -> any",
)

var hugeIntegerSet = hugeGroup("intset", hugeElements, "SADD key ... 1{e}; SADD few 1 2 1{middle}", "SCARD key",
	"SISMEMBER key 1{i}",
	"SRANDMEMBER key",
	"SINTER key few",
	"SREM key 1{i}; SADD key 1{i}",
)

var hugeSortedSet = hugeGroup("zset", hugeElements,
	sortedSets.data+"; ZADD few 1 a 2 b 3 member:{middle}", "ZCARD key",
	"ZCARD key; ZSCORE key member:{i}",
	"ZMSCORE key member:{j} member:{j} member:{j}",
	"ZRANK key member:{i} -> 0",
	"ZCOUNT key {i} +inf",
	"ZRANDMEMBER key 5",
	"ZSCAN key 0 COUNT 10",
	"ZREVRANGE key 0 9 WITHSCORES",
	"ZRANGEBYSCORE key {i} +inf LIMIT 0 10",
	"ZINTER 2 key few",
	"ZDIFF 2 few key",
	"ZINTERCARD 2 key other LIMIT 5",
	"ZRANGE key 0 9; ZREVRANGEBYSCORE key {i} -inf LIMIT 0 10; ZREVRANK key member:{i} -> 0",
	"ZINTERSTORE out 2 key few; ZDIFFSTORE out 2 few key",
	"ZRANGESTORE out key 0 9",
	"ZREM key member:{i}; ZADD key {i} member:{i}",
	"ZREMRANGEBYSCORE key {i} {i}; ZADD key {i} member:{i}",
	"ZADD key -1 new; ZREMRANGEBYRANK key 0 0",
	"ZADD key -1 new; ZPOPMIN key",
	"ZADD key inf a inf b; ZPOPMAX key; BZPOPMAX key 1",
	"ZADD key -1 a -1 b -1 c; BZPOPMIN key 1; ZMPOP 1 key MIN; BZMPOP 1 1 key MIN",
	"ZINCRBY key 2.5 member:{i}",
)

var hugeNames = hugeGroup("zset-lex", hugeElements, sortedNames.data, sortedNames.count, sortedNames.rows...)

var hugePlaces = hugeGroup("geo", hugeElements, places.data, places.count,
	"GEOPOS key member:{j}; GEOHASH key member:{j}; GEODIST key member:{j} member:{j}",
	"GEOSEARCH key FROMMEMBER member:{i} BYRADIUS 100 m ASC",
	"GEORADIUS_RO key 13 52 100 m; GEORADIUSBYMEMBER_RO key member:{i} 100 m",
	"GEORADIUS key 13 52 100 m STORE out; GEORADIUSBYMEMBER key member:{middle} 100 m STORE out",
	"GEOSEARCHSTORE out key FROMLONLAT 13 52 BYRADIUS 100 m",
	"GEOADD key 13.1 52.1 new; ZREM key new",
)

var hugeStream = hugeGroup("stream", hugeElements, streams.data, streams.count,
	"XLEN key; XINFO STREAM key -> any",
	"XRANGE key 1{i} + COUNT 10",
	"XREVRANGE key + - COUNT 10",
	"XREAD COUNT 10 STREAMS key 1{i}-0",
	"XCLAIM key group reader 0 1{i}-1 FORCE; XPENDING key group; XACK key group 1{i}-1",
	"XCLAIM key group reader 0 1{i}-1 FORCE; XAUTOCLAIM key group other 0 0 -> any; XACK key group 1{i}-1",
	"XCLAIM key group reader 0 1{i}-1 FORCE; XNACK key group FAIL IDS 1 1{i}-1; XACK key group 1{i}-1",
	"XGROUP CREATE key new 0; XINFO GROUPS key -> any; XGROUP DESTROY key new",
	"XGROUP CREATECONSUMER key group c; XINFO CONSUMERS key group -> any; XGROUP DELCONSUMER key group c -> 0",
	"XCFGSET key IDMP-MAXSIZE 200; XCFGSET key IDMP-MAXSIZE 100",
	"XIDMPRECORD key producer {row}{n} 1{i}-1",
	"XGROUP SETID key group 1{i}-0; XREADGROUP GROUP group reader COUNT 1 STREAMS key >; XACK key group 1{i}-1",
	"XADD key MAXLEN {size} * field value",
	"XADD key * field value; XTRIM key MAXLEN {size}",
	"XADD key 9{row}-{n} field value; XDEL key 9{row}-{n}",
	"XADD key 9{row}-{n} field value; XDELEX key IDS 1 9{row}-{n}",
	"XADD key 9{row}-{n} f v; XCLAIM key group reader 0 9{row}-{n} FORCE; XACKDEL key group IDS 1 9{row}-{n}",
	"XSETID key 9{row}-{n}",
)
