package writes

import (
	"bytes"
	"strings"
	"sync"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/command/rdb"
)

// table has a row for each write command: an example, and after each bar a form of its arguments.
// An indented line continues the row.
//
// The example must change something. It finds the keys of exampleKeys, and no others.
//
// Each form is picked equally often. The words in kinds and words are variables, and so is payload,
// a result of DUMP.
const table = `
SET text 2 | s v | s v cond | s v ttl | s v cond ttl GET | s v KEEPTTL GET | s v IFEQ v ttl | s v IFNE v
SETNX new 1 | s v
SETEX text 9000 2 | s sec v
PSETEX text 9000 2 | s ms v
GETSET text 2 | s v
GETDEL text | s
GETEX text EX 99 | s ttl | s PERSIST
MSET text 2 | s v s v
MSETNX new 1 | s v s v
MSETEX 2 text 2 new 3 | 2 s v s v cond ttl | 1 s v KEEPTTL
DELEX text IFNE 2 | s IFNE v
DELIFEQ text 1 | s v
APPEND text 2 | s v
SETRANGE text 1 2 | s n v
INCR text | s
DECR text | s
INCRBY text 2 | s i
DECRBY text 2 | s i
INCRBYFLOAT text 0.5 | s x
INCREX text BYINT 2 | s BYINT i UBOUND n SATURATE ttl | s BYFLOAT x ttl ENX | s PERSIST
SETBIT text 0 1 | s n 1 | s n 0
BITOP NOT new text | bitop s s s | NOT s s
BITFIELD text SET u8 0 7 | s OVERFLOW over INCRBY i5 n i SET u4 #1 i GET u8 0

PFADD hll b | p | p m v
PFMERGE new hll | p | p p p
PFDEBUG TODENSE hll | TODENSE p

DEL text | k k
UNLINK text | k
RENAME list new | k k
RENAMENX list new | k k
COPY list new | k k | k k REPLACE | k k DB db REPLACE
MOVE text 1 | k db
EXPIRE list 9000 | k sec when | k negative
PEXPIRE list 9000 | k ms when
EXPIREAT list 9999999999 | k past
PEXPIREAT list 9999999999999 | k 99999999999999 when
PERSIST text | k
RESTORE new 0 payload | k ms payload REPLACE | k 1 payload ABSTTL REPLACE | k 0 payload IDLETIME 5
SORT list ALPHA STORE new | l ALPHA DESC LIMIT 0 n STORE l | z BY nosort STORE l | l BY s* GET # GET h*->a STORE l

LPUSH list d | l m m
RPUSH list d | l m m m
LPUSHX list d | l m
RPUSHX list d | l m
LPOP list | l
RPOP list | l n
LSET list 0 d | l i m
LREM list 1 b | l i m
LTRIM list 1 1 | l i i
LINSERT list BEFORE b d | l BEFORE m m
LMOVE list new LEFT RIGHT | l l end end
RPOPLPUSH list new | l l
LMPOP 1 list LEFT | 2 l l end COUNT n
BLPOP list 0 | l l 0.001
BRPOP list 0 | l 0.001
BLMOVE list new LEFT RIGHT 0 | l l end end 0.001
BRPOPLPUSH list new 0 | l l 0.001
BLMPOP 0 1 list LEFT | 0.001 2 l l end COUNT n
LMOVEM list new LEFT RIGHT COUNT 2 BULK | l l end end COUNT n BULK
BLMOVEM list new LEFT RIGHT 0 COUNT 2 OBO | l l end end 0.001 COUNT n OBO

SADD set c | e m m n | e n n
SREM set a | e m n
SPOP set 2 | e | e n
SMOVE set new a | e e m
SINTERSTORE new set | e e e
SUNIONSTORE new set | e e e
SDIFFSTORE new set | e e e

ZADD zset 3 a | z x m x m | z when CH x m | z INCR x m
ZINCRBY zset 3 a | z x m
ZREM zset a | z m
ZPOPMIN zset | z
ZPOPMAX zset | z n
ZMPOP 1 zset MIN | 2 z z MIN COUNT n
BZPOPMIN zset 0 | z 0.001
BZPOPMAX zset 0 | z z 0.001
BZMPOP 0 1 zset MAX | 0.001 1 z MAX COUNT n
ZREMRANGEBYRANK zset 1 1 | z i i
ZREMRANGEBYSCORE zset 1 1 | z x x
ZREMRANGEBYLEX zset - + | z - +
ZRANGESTORE new zset 0 0 | z z i i REV | z z x +inf BYSCORE LIMIT 0 n
ZUNIONSTORE new 1 zset | z 2 z e WEIGHTS x x AGGREGATE sum
ZINTERSTORE new 1 zset | z 2 z z AGGREGATE sum
ZDIFFSTORE new 1 zset | z 2 z z

GEOADD places 2 2 b | geo n n m n n m | geo cond CH n n m
GEORADIUS places 1 1 5 km STORE new | geo n n 500 km STORE z
GEORADIUSBYMEMBER places a 5 km STORE new | geo m 500 km STORE z
GEOSEARCHSTORE new places FROMMEMBER a BYRADIUS 5 km | z geo FROMLONLAT n n BYBOX 900 900 km ASC

HSET hash c 3 | h m v m v
HMSET hash c 3 | h m v
HSETNX hash c 3 | h m v
HDEL hash a | h m
HINCRBY hash c 3 | h m i
HINCRBYFLOAT hash c 3 | h m x
HGETDEL hash FIELDS 1 a | h FIELDS 2 m m
HEXPIRE hash 99 FIELDS 1 a | h sec when FIELDS 2 m m | h sec FIELDS 2 m m when
HPEXPIRE hash 99 FIELDS 1 a | h ms FIELDS 2 m m | h FIELDS 2 m m ms
HEXPIREAT hash 9999999999 FIELDS 1 a | h past FIELDS 1 m
HPEXPIREAT hash 9999999999999 FIELDS 1 a | h 9999999999999 when FIELDS 3 m m m
HPERSIST hash FIELDS 1 a | h FIELDS 2 m m
HGETEX hash EX 99 FIELDS 1 a | h ttl FIELDS 2 m m | h FIELDS 2 m m ttl | h PERSIST FIELDS 2 m m
HSETEX hash EX 99 FIELDS 1 c 3 | h ttl FIELDS 2 m v m v | h FIELDS 1 m v ttl | h fcond ttl FIELDS 1 m v
    | h keycond KEEPTTL FIELDS 1 m v | h FIELDS 1 m v fcond | h FIELDS 2 m v m v

XADD stream 3-0 a 1 | t N f v | t N f v | t N f v | t N f v | t NOMKSTREAM N f v | t trim N f v | t trim N f v
    | t refs trim N f v | t trim refs NOMKSTREAM N f v | auto trim * f v | auto IDMP m m trim * f v
    | auto trim IDMPAUTO m * f v
XCFGSET stream IDMP-MAXSIZE 7 | auto IDMP-MAXSIZE n
XTRIM stream MAXLEN 1 | t trim | t trim refs
XDEL stream 2-0 | t I I
XDELEX stream IDS 1 2-0 | t refs IDS 2 I I
XSETID stream 9-0 | t I | t I ENTRIESADDED 900 MAXDELETEDID I
XGROUP CREATE stream others 0 | t g 0 MKSTREAM | t g $ ENTRIESREAD n
XGROUP SETID stream group 0 | t g I | t g $ | t g 0 ENTRIESREAD n
XGROUP CREATECONSUMER stream group b | t g m
XGROUP DELCONSUMER stream group a | t g m
XGROUP DESTROY stream group | t g2
XREADGROUP GROUP group a STREAMS stream > | GROUP g m COUNT n STREAMS t > | GROUP g m STREAMS t >
    | GROUP g m NOACK STREAMS t > | GROUP g m STREAMS t 0 | GROUP g m CLAIM 0 COUNT n STREAMS t >
XACK stream group 1-0 | t g I I
XACKDEL stream group IDS 1 1-0 | t g refs IDS 2 I I
XCLAIM stream group b 0 1-0 | t g m 0 I I | t g m 0 I I IDLE n RETRYCOUNT n FORCE JUSTID LASTID I
XAUTOCLAIM stream group b 0 1-0 | t g m 0 0 COUNT n
XNACK stream group FAIL IDS 1 1-0 | t g nack IDS 2 I I | t g nack IDS 1 I RETRYCOUNT n FORCE
XIDMPRECORD stream a b 1-0 | t m m I
RESTORE-ASKING new 0 payload | k 0 payload REPLACE

FLUSHALL |
FLUSHDB |
SWAPDB 0 1 | 0 db | db 1
`

// exampleKeys has the commands that make each key of the examples.
var exampleKeys = map[string][]string{
	"text":   {"SET text 1 EX 9000"},
	"hll":    {"PFADD hll a"},
	"list":   {"RPUSH list a b c"},
	"set":    {"SADD set a b"},
	"zset":   {"ZADD zset 1 a 2 b"},
	"places": {"GEOADD places 1 1 a"},
	"hash":   {"HSET hash a 1 b 2", "HEXPIRE hash 9000 FIELDS 1 a"},
	"stream": {
		"XADD stream 1-0 a 1", "XGROUP CREATE stream group 0", "XREADGROUP GROUP group a STREAMS stream >",
		"XADD stream 2-0 a 1",
	},
}

// kinds has the variables for keys. The streams of the kind "events" take their IDs from the clock.
var kinds = map[string]string{
	"s": "string", "l": "list", "e": "set", "z": "zset", "h": "hash", "t": "stream",
	"p": "hll", "geo": "geo", "auto": "events",
}

// words has the alternatives for the other variables, separated by commas. k is a key of any type,
// m a member or field, and v a value. N is a new stream ID, and I one that a stream may have.
var words = map[string]string{
	"k": "s,l,e,z,h,t", "g": "g1,g1,g2", "db": "0,1", "m": "a,b,c,d", "v": "1,7,abc,2.5",
	"N": "1-*", "I": "1-0,1-1,1-2,1-3,1-5,1-8", "sec": "9000", "past": "1", "negative": "-1",
	"n": "1,2,3,5,9", "i": "-3,-1,0,1,2", "x": "0.1,-2,1e3,3", "ms": "1,3,90000000,90000000", "end": "LEFT,RIGHT",
	"ttl":  "EX 9000,PX 2,PX 9000000,EXAT 9999999999,PXAT 1,EX 999999999999999",
	"cond": "NX,XX", "keycond": "NX,XX", "fcond": "FNX,FXX", "when": "NX,XX,GT,LT",
	"bitop": "AND,OR,XOR,DIFF,ONE", "over": "WRAP,SAT,FAIL", "sum": "SUM,MIN,MAX,COUNT",
	"refs": "KEEPREF,DELREF,ACKED", "nack": "SILENT,FAIL,FATAL",
	"trim": "MAXLEN 9,MAXLEN = n,MAXLEN ~ n,MAXLEN ~ n LIMIT n,LIMIT 100 MAXLEN ~ 0,MAXLEN ~ n LIMIT 0,MINID I," +
		"MINID ~ I,MINID ~ I LIMIT n",
}

// dumpedList is the payload of the examples.
var dumpedList = string(rdb.Append(nil, &rdb.Value{Kind: rdb.List, Items: [][]byte{[]byte("a")}}, rdb.Redis, true))

// Row is what the table has for a command.
type Row struct {
	Example [][]string // requests for an empty store; the last one is of the command
	Forms   []string
}

// Rows returns the table. Callers must not change it.
var Rows = sync.OnceValue(func() map[*command.Command]Row {
	rows := map[*command.Command]Row{}
	for line := range strings.Lines(strings.ReplaceAll(table, "\n ", " ")) {
		example, forms, found := strings.Cut(line, "|")
		if !found {
			continue
		}
		c, bad := command.Resolve(bytes.Fields([]byte(example)))
		if bad != "" {
			panic("internal/testkit/writes/forms.go: " + example + ": " + bad)
		}
		row, name := Row{Example: withKeys(example)}, strings.ToUpper(strings.ReplaceAll(c.Name, "|", " "))
		for form := range strings.SplitSeq(forms, "|") {
			row.Forms = append(row.Forms, name+" "+strings.TrimSpace(form))
		}
		rows[c] = row
	}
	return rows
})

// withKeys returns the requests that make the keys of an example, and then the example.
func withKeys(example string) (requests [][]string) {
	args := strings.Fields(example)
	for i, word := range args {
		for _, line := range exampleKeys[word] {
			requests = append(requests, strings.Fields(line))
		}
		if word == "payload" {
			args[i] = dumpedList
		}
	}
	return append(requests, args)
}
