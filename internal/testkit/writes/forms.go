package writes

import (
	"bytes"
	"strings"

	"github.com/kevydb/kevy/internal/command"
)

// allForms has the forms of every write command, separated by semicolons. Each form is picked
// equally often. The words in kinds and words are variables, and so is payload, a result of DUMP.
const allForms = `
SET s v; SET s v cond; SET s v ttl; SET s v cond ttl GET; SET s v KEEPTTL GET; SET s v IFEQ v ttl; SET s v IFNE v;
SETNX s v; SETEX s sec v; PSETEX s ms v; GETSET s v; GETDEL s; GETEX s ttl; GETEX s PERSIST; MSET s v s v;
MSETNX s v s v; MSETEX 2 s v s v cond ttl; MSETEX 1 s v KEEPTTL; DELEX s IFNE v; DELIFEQ s v; APPEND s v;
SETRANGE s n v; INCR s; DECR s; INCRBY s i; DECRBY s i; INCRBYFLOAT s x; INCREX s BYINT i UBOUND n SATURATE ttl;
INCREX s BYFLOAT x ttl ENX; INCREX s PERSIST; SETBIT s n 1; SETBIT s n 0; BITOP bitop s s s; BITOP NOT s s;
BITFIELD s OVERFLOW over INCRBY i5 n i SET u4 #1 i GET u8 0;
PFADD p; PFADD p m v; PFMERGE p; PFMERGE p p p; PFDEBUG TODENSE p;
DEL k k; UNLINK k; RENAME k k; RENAMENX k k; COPY k k; COPY k k REPLACE; COPY k k DB db REPLACE; MOVE k db;
EXPIRE k sec when; PEXPIRE k ms when; EXPIRE k -1; EXPIREAT k 1; PEXPIREAT k 99999999999999 when; PERSIST k;
RESTORE k ms payload REPLACE; RESTORE k 1 payload ABSTTL REPLACE; RESTORE k 0 payload IDLETIME 5;
SORT l ALPHA DESC LIMIT 0 n STORE l; SORT z BY nosort STORE l; SORT l BY s* GET # GET h*->a STORE l;
LPUSH l m m; RPUSH l m m m; LPUSHX l m; RPUSHX l m; LPOP l; RPOP l n; LSET l i m; LREM l i m; LTRIM l i i;
LINSERT l BEFORE m m; LMOVE l l end end; RPOPLPUSH l l; LMPOP 2 l l end COUNT n; BLPOP l l 0.001; BRPOP l 0.001;
BLMOVE l l end end 0.001; BRPOPLPUSH l l 0.001; BLMPOP 0.001 2 l l end COUNT n;
LMOVEM l l end end COUNT n BULK; BLMOVEM l l end end 0.001 COUNT n OBO;
SADD e m m n; SADD e n n; SREM e m n; SPOP e; SPOP e n; SMOVE e e m; SINTERSTORE e e e; SUNIONSTORE e e e;
SDIFFSTORE e e e;
ZADD z x m x m; ZADD z when CH x m; ZADD z INCR x m; ZINCRBY z x m; ZREM z m; ZPOPMIN z; ZPOPMAX z n;
ZMPOP 2 z z MIN COUNT n; BZPOPMIN z 0.001; BZPOPMAX z z 0.001; BZMPOP 0.001 1 z MAX COUNT n; ZREMRANGEBYRANK z i i;
ZREMRANGEBYSCORE z x x; ZREMRANGEBYLEX z - +; ZRANGESTORE z z i i REV; ZRANGESTORE z z x +inf BYSCORE LIMIT 0 n;
ZUNIONSTORE z 2 z e WEIGHTS x x AGGREGATE sum; ZINTERSTORE z 2 z z AGGREGATE sum; ZDIFFSTORE z 2 z z;
GEOADD geo n n m n n m; GEOADD geo cond CH n n m; GEORADIUS geo n n 500 km STORE z;
GEORADIUSBYMEMBER geo m 500 km STORE z; GEOSEARCHSTORE z geo FROMLONLAT n n BYBOX 900 900 km ASC;
HSET h m v m v; HMSET h m v; HSETNX h m v; HDEL h m; HINCRBY h m i; HINCRBYFLOAT h m x; HGETDEL h FIELDS 2 m m;
HEXPIRE h sec when FIELDS 2 m m; HPEXPIRE h ms FIELDS 2 m m; HPEXPIRE h FIELDS 2 m m ms; HEXPIREAT h 1 FIELDS 1 m;
HEXPIRE h sec FIELDS 2 m m when; HPEXPIREAT h 9999999999999 when FIELDS 3 m m m; HPERSIST h FIELDS 2 m m;
HGETEX h ttl FIELDS 2 m m; HGETEX h FIELDS 2 m m ttl; HGETEX h PERSIST FIELDS 2 m m; HSETEX h ttl FIELDS 2 m v m v;
HSETEX h FIELDS 1 m v ttl; HSETEX h fcond ttl FIELDS 1 m v; HSETEX h keycond KEEPTTL FIELDS 1 m v;
HSETEX h FIELDS 1 m v fcond; HSETEX h FIELDS 2 m v m v;
XADD t N f v; XADD t N f v; XADD t N f v; XADD t N f v; XADD t NOMKSTREAM N f v; XADD t trim N f v;
XADD t trim N f v; XADD t refs trim N f v; XADD t trim refs NOMKSTREAM N f v; XADD auto trim * f v;
XADD auto IDMP m m trim * f v; XADD auto trim IDMPAUTO m * f v; XCFGSET auto IDMP-MAXSIZE n; XTRIM t trim;
XTRIM t trim refs; XDEL t I I; XDELEX t refs IDS 2 I I; XSETID t I; XSETID t I ENTRIESADDED 900 MAXDELETEDID I;
XGROUP CREATE t g 0 MKSTREAM; XGROUP CREATE t g $ ENTRIESREAD n; XGROUP SETID t g I; XGROUP SETID t g $;
XGROUP SETID t g 0 ENTRIESREAD n; XGROUP CREATECONSUMER t g m; XGROUP DELCONSUMER t g m; XGROUP DESTROY t g2;
XREADGROUP GROUP g m COUNT n STREAMS t >; XREADGROUP GROUP g m STREAMS t >; XREADGROUP GROUP g m NOACK STREAMS t >;
XREADGROUP GROUP g m STREAMS t 0; XREADGROUP GROUP g m CLAIM 0 COUNT n STREAMS t >; XACK t g I I;
XACKDEL t g refs IDS 2 I I; XCLAIM t g m 0 I I; XCLAIM t g m 0 I I IDLE n RETRYCOUNT n FORCE JUSTID LASTID I;
XAUTOCLAIM t g m 0 0 COUNT n; XNACK t g nack IDS 2 I I; XNACK t g nack IDS 1 I RETRYCOUNT n FORCE;
XIDMPRECORD t m m I; RESTORE-ASKING k 0 payload REPLACE;
FLUSHALL; FLUSHDB; SWAPDB 0 db; SWAPDB db 1`

// kinds has the variables for keys. The streams of the kind "events" take their IDs from the clock.
var kinds = map[string]string{
	"s": "string", "l": "list", "e": "set", "z": "zset", "h": "hash", "t": "stream",
	"p": "hll", "geo": "geo", "auto": "events",
}

// words has the alternatives for the other variables, separated by commas. k is a key of any type,
// m a member or field, and v a value. N is a new stream ID, and I one that a stream may have.
var words = map[string]string{
	"k": "s,l,e,z,h,t", "g": "g1,g1,g2", "db": "0,1", "m": "a,b,c,d", "v": "1,7,abc,2.5",
	"N": "1-*", "I": "1-0,1-1,1-2,1-3,1-5,1-8", "sec": "9000",
	"n": "1,2,3,5,9", "i": "-3,-1,0,1,2", "x": "0.1,-2,1e3,3", "ms": "1,3,90000000,90000000", "end": "LEFT,RIGHT",
	"ttl":  "EX 9000,PX 2,PX 9000000,EXAT 9999999999,PXAT 1,EX 999999999999999",
	"cond": "NX,XX", "keycond": "NX,XX", "fcond": "FNX,FXX", "when": "NX,XX,GT,LT",
	"bitop": "AND,OR,XOR,DIFF,ONE", "over": "WRAP,SAT,FAIL", "sum": "SUM,MIN,MAX,COUNT",
	"refs": "KEEPREF,DELREF,ACKED", "nack": "SILENT,FAIL,FATAL",
	"trim": "MAXLEN 9,MAXLEN = n,MAXLEN ~ n,MAXLEN ~ n LIMIT n,LIMIT 100 MAXLEN ~ 0,MAXLEN ~ n LIMIT 0,MINID I," +
		"MINID ~ I,MINID ~ I LIMIT n",
}

func formsByCommand() map[*command.Command][]string {
	byCommand := map[*command.Command][]string{}
	for form := range strings.SplitSeq(allForms, ";") {
		c, _ := command.Resolve(bytes.Fields([]byte(form)))
		byCommand[c] = append(byCommand[c], form)
	}
	return byCommand
}
