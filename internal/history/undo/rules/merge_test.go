package rules

import "testing"

// TestMergeValues: the changes of others are repeated on the former value.
func TestMergeValues(t *testing.T) {
	stories(t, map[string]string{
		"hash": `HSET u name Ada seen 0; bad HDEL u name; bad HSET u seen 9; HSET u seen 1;
			merge = edits u.name, overwritten u.seen; HMGET u name seen = Ada 1`,
		"drained set": `SADD s a b; bad DEL s; SADD s b c; SPOP s 5; SADD s d; merge = edits s.a, overwritten s.b;
			SCARD s = 2`,
		"scores": `ZADD z 10 a; bad DEL z; ZINCRBY z 1.5 a; ZADD z INCR 1 a; merge = edits z.a; ZSCORE z a = 12.5`,
		"counter": `SET n 100; bad DEL n; INCR n; INCRBY n 4; DECR n; merge = edits n, collision n counter;
			GET n = 104`,
		"countdown": `SET n -100; bad DEL n; DECR n; merge = edits n, collision n counter; GET n = -101`,
		"no number twice": `MSET up 1 down -1 stock 5; bad MSET up 9 down -9 stock 9; INCR up; DECR down; DECR stock;
			merge = edits down, edits stock, edits up; MGET up down stock = 2 -2 4`,
		"by chance":      `SET n 0; bad INCRBY n 5; DECRBY n 5; keep = nothing; merge; GET n = -5`,
		"a step of 0":    `SET n 5; bad DEL n; INCRBY n 0; merge = edits n; GET n = 5`,
		"floats":         `SET f 10.5; bad SET f 0; INCRBYFLOAT f 0.1; merge = edits f; GET f = 10.6`,
		"INCREX":         `SET f 1.5; bad SET f 0; INCREX f BYFLOAT 1; merge; GET f = 2.5`,
		"no integer":     `SET n 1.5; bad SET n 0; INCR n; merge = conflict n overflow`,
		"no float":       `SET f 1/3; bad SET f 0; INCRBYFLOAT f 1; merge = conflict f overflow`,
		"no score":       `ZADD z inf a; bad ZADD z 0 a; ZINCRBY z -inf a; merge = conflict z.a overflow`,
		"no HyperLogLog": `SET p text; bad DEL p; PFADD p a; merge = conflict key p overflow`,
		"overflow": `HSET h n 9223372036854775807 m 1; bad HSET h n 5 m 5; HINCRBY h n 1; HINCRBY h m 1;
			keep = conflict h.n overflow, mergeable h.m changed; merge = edits h.m, conflict h.n overflow`,
		"set after an overflow": `SET n x; bad SET n 0; INCR n; SET n 7; merge = overwritten n`,
		"append":                `SET s ab; bad SET s x; APPEND s c; SETRANGE s 0 A; merge = edits s; GET s = Abc`,
		"another type":          `HSET k a 1; bad DEL k; SET k v; merge = conflict key k type`,
		"stored over":           `SADD s a; SADD t b; bad DEL s; SUNIONSTORE s t; merge = conflict key s command`,
		"renamed onto it":       `SADD s a; SADD t b; bad DEL s; RENAME t s; merge = conflict key s command`,
		"no command":            `SET n 1; bad SET n 5; old INCR n; merge = conflict n unnamed`,
		"deleted after that":    `SET n 1; bad SET n 5; old INCR n; DEL n; merge = overwritten n`,
		"created twice": `HSET job:1 data old; bad DEL job:1; HSET job:1 data new;
			merge = overwritten job:1.data, collision key job:1 created-twice`,
	})
}

// TestMergeConditions: GT and LT are judged again, and so is an NX that begins a counter.
func TestMergeConditions(t *testing.T) {
	stories(t, map[string]string{
		"GT":           `ZADD z 1000 a 5 b; bad DEL z; ZADD z GT 42 a 42 b 42 c; merge; ZMSCORE z a b c = 1000 42 42`,
		"LT":           `ZADD z 1000 a 5 b; bad DEL z; ZADD z LT 42 a 42 b; merge; ZMSCORE z a b = 42 5`,
		"equal scores": `ZADD z 5 a 5 b; bad ZREM z a b & SET k 1; ZADD z GT 5 a; ZADD z LT 5 b; merge = edits k`,
		"GT touches":   `ZADD z 9 a; bad ZADD z 1 a; ZADD z GT 2 a; keep = mergeable z.a changed; merge = edits z.a`,
		"GT with INCR": `ZADD z 9 a; bad DEL z; ZADD z GT INCR 2 a; merge; ZSCORE z a = 11`,
		"quota": `SET n 500; bad DEL n; SET n 0 NX; INCRBY n 1; INCR n; merge = edits n, collision n counter;
			GET n = 502`,
		"field and score": `HSET h n 5; ZADD z 5 a; bad DEL h z; HSETNX h n 0; HINCRBY h n 1; ZADD z NX 0 a;
			ZINCRBY z 1 a;
			merge; HGET h n = 6; ZSCORE z a = 6`,
		"field with a TTL": `HSET h n 5; bad DEL h; HSETEX h FNX PXAT 5000 FIELDS 1 n 0; HINCRBY h n 1; merge;
			HGET h n = 6; HPTTL h FIELDS 1 n = -1`,
		"lock":            `SET k one; bad DEL k; SET k two NX; merge; GET k = two`,
		"no increment":    `SET k 5; bad DEL k; SETNX k 1; APPEND k 0; INCR k; merge; GET k = 11`,
		"plain SET":       `SET n 5; bad DEL n; SET n 0; INCR n; merge; GET n = 1`,
		"deleted between": `SET n 5; bad DEL n; SET n 0 NX; DEL n; INCR n; merge; GET n = 1`,
		"window": `SET n 5 PXAT 2000; bad DEL n; SET n 0 NX PXAT 3000; INCR n; merge; GET n = 6;
			PEXPIRETIME n = 2000`,
		"later EXPIRE": `SET n 5 PXAT 2000; bad DEL n; SETNX n 0; PEXPIREAT n 3000; INCR n; merge;
			PEXPIRETIME n = 3000`,
		"no window without NX": `bad SET n 5; PEXPIREAT n 5000; INCR n; merge; GET n = 1; PTTL n = -1`,
		"window has ended":     `SET n 5 PXAT 2000; bad DEL n; SET n 0 NX PXAT 3000; at 2000; INCR n; merge; GET n = 1`,
		"next window": `SET n 5 PXAT 2000; bad DEL n; SET n 0 NX PXAT 3000; INCR n; at 2000; INCR n; merge;
			GET n = 1; PEXPIRETIME n = 3000; merge = nothing`,
		"next window has ended": `SET n 5 PXAT 2000; bad DEL n; SET n 0 NX PXAT 3000; INCR n; at 2000; INCR n; at 3000;
			SET n 0 NX PXAT 4000; INCR n; merge; GET n = 1; PEXPIRETIME n = 4000`,
	})
}

// TestMergeLists: lost elements return beside the new ones.
func TestMergeLists(t *testing.T) {
	stories(t, map[string]string{
		"deleted queue": `RPUSH q a b c; bad DEL q; LPUSH q l; RPUSH q r;
			keep = mergeable key q created-again {list:2 list:3 list:5}; merge = edits q; LRANGE q 0 -1 = l a b c r`,
		"drained": `RPUSH q a b; bad DEL q; LPUSH q a; RPOP q; LPUSH q x y; LTRIM q 5 6; LPUSH q z; merge = edits q;
			LRANGE q 0 -1 = z a b`,
		"trimmed":      `RPUSH q a b c d e; bad LPOP q; LTRIM q 1 -2; LTRIM q 0 0; merge; LRANGE q 0 -1 = a c`,
		"pops":         `RPUSH q a b c d e f; bad RPOP q; LPOP q 2; RPOP q 2; merge; LRANGE q 0 -1 = c f`,
		"equal values": `RPUSH q x; bad RPUSH q x x; LPOP q; RPUSH q x; LREM q -2 x; merge; EXISTS q = 0`,
		"LREM":         `RPUSH q x a x b x y y; bad LPOP q; LREM q 1 x; LREM q 0 y; merge; LRANGE q 0 -1 = x a b x`,
		"bad LSET":     `RPUSH q a b c d e; bad LSET q 1 X; bad LSET q -2 X; LREM q 0 X; merge; LRANGE q 0 -1 = a c e`,
		"bad LINSERT": `RPUSH q a b; bad LINSERT q BEFORE a x; bad LINSERT q AFTER b y; LPOP q; RPOP q; RPUSH q c; merge;
			LRANGE q 0 -1 = a b c`,
		"bad list":            `bad RPUSH q x; RPUSH q a; merge = edits q; LRANGE q 0 -1 = a`,
		"bad list, deleted":   `bad RPUSH q x; bad DEL q; RPUSH q a b; LPOP q; merge; LRANGE q 0 -1 = b`,
		"only a bad TTL":      `RPUSH q a; bad PEXPIREAT q 5000; LSET q 0 b; merge = edits q.ttl`,
		"former list expired": `RPUSH q a; PEXPIREAT q 2000; bad PERSIST q; at 2000; RPUSH q b; merge; LRANGE q 0 -1 = b`,
		"own job moved":       `RPUSH q a; bad DEL q; LPUSH q n; RPOPLPUSH q doing; merge = edits q; LRANGE q 0 -1 = a`,
		"bad job moved":       `bad RPUSH q x; RPUSH q y; LMOVE q doing LEFT LEFT; merge = conflict q moved`,
		"LSET":                `RPUSH q a b; bad LPOP q; LSET q 0 B; merge = conflict q command`,
		"LINSERT":             `RPUSH q a b; bad LPOP q; LINSERT q AFTER b c; merge = conflict q command`,
		"rebuilt cache":       `RPUSH q a b; bad DEL q; RPUSH q b c; merge = edits q, collision q rebuilt`,
		"rebuilt, no merge":   `RPUSH q a b; bad DEL q; RPUSH q b c; LSET q 1 d; merge = conflict key q command`,
		"job sent twice":      `RPUSH q a b; bad LPOP q; RPUSH q a; merge = edits q`,
	})
}

// TestMergeStreams: entries return by their IDs, and no group misses one.
func TestMergeStreams(t *testing.T) {
	const (
		read    = `XREADGROUP GROUP g c STREAMS s >`
		noAck   = `XREADGROUP GROUP g c NOACK STREAMS s >; `
		backlog = `XADD s 1-1 f a; XADD s 2-1 f b; XADD s 3-1 f c; XGROUP CREATE s g 1-1; `
		flush   = backlog + `bad DEL s; XGROUP CREATE s g $ MKSTREAM; XADD s 4-1 f d; `
		unread  = `XREADGROUP GROUP g kevy-undo STREAMS s 0`
	)
	stories(t, map[string]string{
		"deleted": `XADD s 1-1 f a; bad DEL s; XADD s 3-1 f c; XADD s 4-1 f d; XDEL s 3-1; merge;
			XRANGE s - + = 1-1 f a 4-1 f d`,
		"added":   `bad XADD s 1-1 f a; XADD s 2-1 f b; merge = edits s; XRANGE s - + = 2-1 f b`,
		"trimmed": backlog + `bad XADD s 4-1 f x; XTRIM s MINID 3-1; merge; XRANGE s - + = 3-1 f c`,
		"same ID": `XADD s 1-1 f a; bad DEL s; XADD s 1-1 f b; merge = conflict key s command`,
		"last ID set back": `XADD s 5-1 f a; bad XTRIM s MAXLEN 0; XSETID s 1-1; XADD s 2-1 f b;
			merge = conflict s command`,
		"nobody has read on": flush + `merge = edits s;` + read + ` = s 2-1 f b 3-1 f c 4-1 f d`,
		"a live group": flush + read + `; XACK s g 4-1; merge = edits s, collision s unread; merge = nothing;` +
			read + ` = nil; XAUTOCLAIM s g c 1000 0 JUSTID = 0-0 2-1 3-1`,
		"the advice": flush + noAck + `merge = edits s {stream:1 stream:3 stream:4}, collision s unread {stream:1 stream:3
			stream:4} (the group has passed 2 of the entries unread. A merge makes them pending for the consumer kevy-undo.
			If the application claims no pending entries, this delivers them after the merge, and all later ones again:
			XGROUP SETID s g 2-0); XGROUP SETID s g 2-0;` + read + ` = s 2-1 f b 3-1 f c 4-1 f d`,
		"added before the new group": backlog + `bad DEL s; XADD s 4-1 f d; XGROUP CREATE s g $;
			XADD s 5-1 f e;` + noAck +
			`merge;` + unread + ` = s 2-1 f b 3-1 f c 4-1 f d`,
		"flushed twice": flush + noAck + `bad DEL s; XGROUP CREATE s g 0 MKSTREAM; XADD s 5-1 f e;` + noAck +
			`merge;` + unread + ` = s 2-1 f b 3-1 f c`,
		"no merge, none pending": flush + noAck + `XSETID s 9-9; merge = conflict key s command`,
		"bad XDEL":               backlog + `bad XDEL s 2-1;` + noAck + `merge;` + unread + ` = s 2-1 f b`,
		"bad XTRIM":              backlog + `bad XTRIM s MAXLEN 1;` + noAck + `merge;` + unread + ` = s 2-1 f b`,
		"bad SETID":              backlog + `bad XGROUP SETID s g 2-1;` + noAck + `merge;` + unread + ` = s 2-1 f b`,
		"bad DESTROY": backlog + `bad XGROUP DESTROY s g; XGROUP CREATE s g $;
			merge;` + read + ` = s 2-1 f b 3-1 f c`,
		"read after an undo": backlog + `p XADD s 4-1 f x; q DEL s; keep q;` + noAck + `merge p = edits s, overwritten s`,
		"claimed since": backlog + `p XADD s 4-1 f x; q XDEL s 2-1;` + noAck + `merge q; XACK s g 2-1;
			merge p = edits s, overwritten s`,
		"a new group": `XADD s 1-1 f a; bad DEL s; XADD s 2-1 f b;
			XGROUP CREATE s g 0;` + noAck + `merge;` + unread + ` = s 1-1 f a`,
		"a bad stream loses nothing": `bad XADD s 1-1 f x; bad XDEL s 1-1; bad DEL s; XADD s 1-1 f a;
			XGROUP CREATE s g 0;` + noAck + `merge;` + unread + ` = s`,
		"a bad group":  `XADD s 1-1 f a; bad XGROUP CREATE s g 0;` + noAck + `merge = conflict s consumer-group`,
		"a bad stream": `bad XADD s 1-1 f a; XGROUP CREATE s g 0; merge = conflict s consumer-group`,
		"MKSTREAM":     `bad XADD s 1-1 f a; bad DEL s; XGROUP CREATE s g 0 MKSTREAM; merge; EXISTS s = 1`,
	})
}

// TestCopies: of a full copy, only the removals are taken back.
func TestCopies(t *testing.T) {
	const stream = `XADD s 1-1 f a; XADD s 2-1 f b; XGROUP CREATE s g 0; copy DEL s; `
	stories(t, map[string]string{
		"keys": `MSET gone 1 k 1; copy DEL gone; copy SET k 2; copy SET new 2;
			keep copy = edits gone, mergeable k changed;
			merge copy = overwritten k; merge copy = overwritten k; MGET gone k new = 1 2 2;
			overwrite copy = edits k; MGET gone k new = 1 1 2; overwrite copy = nothing`,
		"overwrite": `SET k 1; copy SET k 2; copy SET new 2; overwrite copy = edits k; MGET k new = 1 2`,
		"strings in pieces": `SET k old; copy SET k a; copy SETRANGE k 1 b; copy SET new c; copy SETRANGE new 1 d;
			merge copy = overwritten k; MGET k new = ab cd`,
		"overwrite pieces": `SET k old; copy SET k a; copy SETRANGE k 1 b; copy SET new c; copy SETRANGE new 1 d;
			overwrite copy = edits k; MGET k new = old cd`,
		"fields": `HSET h a 1 b 1; copy HSET h b 2; copy HSET h c 2; copy HDEL h a; copy PEXPIREAT h 5000;
			merge copy = edits h.a, overwritten h.b; HMGET h a b c = 1 2 2; PTTL h = 4000`,
		"scores": `ZADD z 1 a 1 b; copy ZADD z 2 b; copy ZREM z a; merge copy = edits z.a, overwritten z.b`,
		"Redis came back empty": `LPUSH q old1 old2; copy DEL q; copy RPUSH q new2 new1; LPUSH q new3; RPOP q = new1;
			merge copy = edits q; LRANGE q 0 -1 = new3 old2 old1 new2; merge copy = nothing`,
		"nothing is doubled": `RPUSH q a b b c d; copy DEL q; copy RPUSH q n b; copy RPUSH q d m; LREM q 1 d;
			merge copy = edits q; LRANGE q 0 -1 = a n b b c m`,
		"a bad element is copied": `RPUSH q a; bad RPUSH q x; copy DEL q; copy RPUSH q n x; merge bad copy;
			LRANGE q 0 -1 = a n`,
		"stream": stream + `copy XADD s 2-1 f b; copy XADD s 3-1 f c; copy XSETID s 3-1; copy XGROUP CREATE s g 3-1;
			merge copy = edits s, collision s unread; XLEN s = 3; XREADGROUP GROUP g kevy-undo STREAMS s 0 = s 1-1 f a`,
		"placeholders": stream + `copy XADD s 0-1 x y; copy XADD s 5-1 x y; copy XADD s 6-1 f c; copy XADD s 7-1 x y;
			copy XTRIM s MINID 6-1; copy XDEL s 7-1; merge copy; XRANGE s - + = 1-1 f a 2-1 f b 6-1 f c`,
		"another entry with that ID": stream + `copy XADD s 2-1 f z; merge copy = conflict key s command`,
		"and with more fields":       stream + `copy XADD s 2-1 f b g c; merge copy = conflict key s command`,
		"not selected":               `SET n 5; bad DEL n; copy SET n 5; INCR n; merge; GET n = 6`,
		"an obstacle":                `SADD s a; bad DEL s; copy SADD s b; merge = conflict key s unnamed`,
		"its writes stay":            `SET k 0; bad SET k 1; copy SET k 2; merge copy; merge = conflict k unnamed; GET k = 2`,
	})
}

func TestQuote(t *testing.T) {
	for name, want := range map[string]string{"jobs:{a}": "jobs:{a}", "": `""`, "a \"\n": `"a\x20\x22\x0a"`} {
		if got := quote([]byte(name)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
