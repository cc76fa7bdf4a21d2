package rules

import (
	"fmt"
	"strings"
	"testing"
)

// stories runs each story in a new world. world.run explains the steps, and world.undo the reports.
func stories(t *testing.T, all map[string]string) {
	w := newWorld(t)
	for name, steps := range all {
		t.Run(name, func(t *testing.T) {
			w.t = t
			w.reset()
			w.run(steps)
		})
	}
}

// TestParts: a claimed part goes back, unless somebody else has touched it.
func TestParts(t *testing.T) {
	stories(t, map[string]string{
		"string":      `SET k old; bad SET k 1; bad APPEND k 2; keep = edits k {12 old old}; GET k = old; keep = nothing`,
		"created key": `bad SET k v PXAT 5000; bad SADD s a; keep = edits k, edits s.a; EXISTS k s = 0`,
		"fields": `HSET h a 1 b 1 c 1; bad HSET h a 2 b 2 d 2; HSET h b 3 c 3;
			keep = edits h.a {2 1 1}, edits h.d {2 nil nil}, mergeable h.b changed {3 1 3}; HGETALL h = a 1 b 3 c 3`,
		"members": `SADD s a b; ZADD z 1 a; bad SREM s a; bad SADD s c; bad ZADD z 2 a 2 b; keep;
			SMISMEMBER s a b c = 1 1 0; ZRANGE z 0 -1 WITHSCORES = a 1`,
		"many members": `SADD s a b c d e f g h i j k; bad SREM s a b c d e f g h i j; SADD s a j; SREM s a j; keep;
			SMISMEMBER s a b i j = 0 1 1 0`,
		"a list is one part": `RPUSH q a; bad RPUSH q x; RPUSH q b; keep = mergeable q changed {list:3 list:1 list:2}`,
		"order of a list":    `RPUSH q a b; bad LPOP q; bad RPUSH q a; keep = edits q; LRANGE q 0 -1 = a b`,
		"stream": `XADD s 1-1 f a; bad XADD s 2-1 f b; keep = edits s {stream:2 stream:1 stream:1};
			XLEN s = 1`,
		"written before":   `HSET h a 1 b 1; bad HSET h a 2; HSET h b 2; bad HSET h b 3; keep; HGETALL h = a 1 b 2`,
		"repaired by hand": `SET k old; bad SET k 1; SET k old; keep = nothing; merge = nothing`,
		"same bad value":   `SET k old; bad SET k 1; SET k 1; keep = mergeable k changed`,
		"deleted since":    `HSET h a 1; bad HSET h a 2; DEL h; keep = mergeable h.a changed; merge = overwritten h.a`,
		"created again": `HSET h a 1 b 1; bad DEL h; HSET h c 1;
			keep = mergeable key h created-again {hash:1 hash:2 hash:3}; HGETALL h = c 1`,
		"string created again": `SET k old; bad DEL k; SET k new; keep = mergeable key k created-again {new old new},
			collision key k created-twice {new old new}`,
		"created as it was":    `HSET h a 1; bad DEL h; HSET h a 1; keep = nothing`,
		"created by the bad":   `HSET h a 1; bad DEL h; bad HSET h b 1; HSET h c 1; keep; HMGET h a b c = 1 nil 1`,
		"emptied by another":   `SADD s a b; bad SREM s a; SREM s b; SADD s c; keep = edits s.a; SCARD s = 2`,
		"bad type":             `HSET k a 1; bad SET k v; keep = edits k.a, edits k; HGETALL k = a 1`,
		"bad type, extended":   `SET k v; bad DEL k; bad SADD k a; SADD k b; keep = conflict key k type {set:2 v set:1}`,
		"somebody else's type": `HSET k a 1 b 1; bad HDEL k a; HDEL k b; RPUSH k x; keep = conflict k.a type`,
		"evicted":              `SET k old; bad SET k 1; evict k; merge = conflict k evicted`,
		"deleted twice":        `HSET h a 1; bad DEL h; HSET h b 1; bad DEL h; merge = edits h.a, edits h.b`,
		"bad member moved on": `SADD s a; bad SADD s x; SMOVE s t x; keep = conflict s.x moved;
			merge = conflict s.x moved`,
		"bad key moved on": `bad SET k x; RENAME k j; keep = conflict k moved`,
		"moved back":       `SADD s m; SET k v; bad SMOVE s t m; SMOVE t s m; bad RENAME k j; RENAME j k; keep = 2 stay`,
	})
}

// TestTTLs: a TTL is a part, and nothing outlives its former TTL.
func TestTTLs(t *testing.T) {
	stories(t, map[string]string{
		"set":         `SET k v; bad PEXPIREAT k 5000; keep = edits k.ttl {@5000 nil nil}; PTTL k = -1`,
		"removed":     `SET k v PXAT 5000; bad SET k x; keep = edits k, edits k.ttl; PEXPIRETIME k = 5000`,
		"deleted key": `RPUSH q a; PEXPIREAT q 5000; bad DEL q; keep = edits q, edits q.ttl; PEXPIRETIME q = 5000`,
		"not claimed": `RPUSH q a; bad RPUSH q x; PEXPIREAT q 5000; keep = edits q; PEXPIRETIME q = 5000`,
		"set again": `SET k v; bad PEXPIREAT k 5000; PEXPIREAT k 6000; keep = mergeable k.ttl changed; overwrite;
			PTTL k = -1`,
		"repaired": `SET k v; bad PEXPIREAT k 5000; PERSIST k; keep = nothing`,
		"SET touches": `SET k v PXAT 5000; bad PERSIST k; SET k w; keep = mergeable k.ttl changed;
			merge = overwritten k.ttl`,
		"INCR and KEEPTTL don't": `SET n 1 PXAT 5000; bad PERSIST n; INCR n; bad PEXPIREAT n 7000; SET n 9 KEEPTTL;
			keep = edits n.ttl; PEXPIRETIME n = 5000`,
		"KEEPTTL without a TTL does": `SET k v PXAT 5000; bad PERSIST k; SET k w KEEPTTL; merge = overwritten k.ttl;
			PTTL k = -1`,
		"bad SET claims none": `SET k v; bad SET k x; PEXPIREAT k 5000; keep = edits k; PEXPIRETIME k = 5000`,
		"bad DEL claims none": `SADD s a; bad DEL s; bad SADD s b; PEXPIREAT s 5000; keep = edits s.a, edits s.b;
			PEXPIRETIME s = 5000`,
		"expired by the bad": `HSET h a 1; bad PEXPIREAT h 2000; HSET h b 1; at 2000; keep = edits h.a, edits h.b;
			PTTL h = -1`,
		"and created again":  `SET n 5; bad PEXPIREAT n 2000; at 2000; INCR n; merge; GET n = 6`,
		"expired anyway":     `SET k v PXAT 2000; bad SET k x KEEPTTL; at 2000; SET k new; overwrite = nothing`,
		"expired by another": `SET k v; bad PEXPIREAT k 5000; PEXPIREAT k 2000; at 2000; overwrite = nothing`,
		"a bad key expires":  `bad SET k x; PEXPIREAT k 2000; at 2000; SET k new; overwrite = nothing`,
		"former TTL passed": `SET k v PXAT 2000; bad DEL k; at 2000; keep = nothing; merge = nothing;
			overwrite = nothing`,
		"kept alive": `SET k v PXAT 2000; bad PERSIST k; at 2000; keep = expires k; EXISTS k = 0`,
		"kept alive, written": `SET n 1 PXAT 2000; bad PERSIST n; INCR n; at 2000;
			keep = mergeable n.ttl changed {nil @2000 nil}; merge = expires n`,
		"kept alive, overwrite": `SET n 1 PXAT 2000; bad PERSIST n; INCR n; at 2000; overwrite = expires n`,
		"written before the claim": `SADD s a b; bad SREM s a; PEXPIREAT s 2000; bad PERSIST s; at 2000;
			keep = expires s`,
		"written after its time":  `SADD s a; PEXPIREAT s 2000; bad PERSIST s; at 2000; SADD s b; merge; SMEMBERS s = b`,
		"a new key is left alone": `SET k v PXAT 2000; bad DEL k; at 2000; RPUSH k x; overwrite = nothing`,
		"the new key expires": `SET k v; bad DEL k; SET k w PXAT 2000; at 2000; keep = mergeable key k created-again;
			overwrite; GET k = v; PTTL k = -1`,
		"both keys expire": `SET k v PXAT 1500; bad DEL k; SET k w PXAT 2000; at 2000; merge = nothing`,
		"returns with its last TTL": `SADD s a b; PEXPIREAT s 5000; bad SREM s a; SREM s b;
			keep = edits s.a, edits s.ttl; PEXPIRETIME s = 5000`,
		"unless that has passed": `SADD s a b; PEXPIREAT s 2000; bad SREM s a; SREM s b; at 2000; keep = nothing`,
		"ended with the last member": `SADD s a b; bad SREM s a; bad PEXPIREAT s 5000; SREM s b;
			keep = edits s.a, edits s.ttl, mergeable s.ttl changed; merge; PTTL s = -1`,
		"of a deleted key": `SET k v PXAT 5000; bad PERSIST k; DEL k; keep = mergeable k.ttl changed;
			overwrite = nothing`,
		"reported only once":   `SET k v PXAT 5000; bad SET k x; DEL k; keep = mergeable k changed`,
		"goes with a bad key":  `bad SET k x PXAT 5000; PEXPIREAT k 6000; keep = edits k`,
		"increment in a merge": `SET n 5 PXAT 5000; bad DEL n; INCR n; merge; PEXPIRETIME n = 5000`,
		"field": `HSET h a 1 b 1; HPEXPIREAT h 5000 FIELDS 1 a; bad HSET h a 2; bad HPEXPIREAT h 2000 FIELDS 1 b; at 2000;
			keep = edits h.a {2 1@5000 1@5000}, edits h.b {nil 1 1}; HPEXPIRETIME h FIELDS 2 a b = 5000 -1`,
		"former field passed": `HSET h a 1 b 1; HPEXPIREAT h 2000 FIELDS 1 a; bad DEL h; at 2000; keep; HGETALL h = b 1`,
		"fields in a merge": `HSET h a 1 b 1 c 1; HPEXPIREAT h 5000 FIELDS 2 a b; bad HSET h a 5 b 5 c 5 d 5;
			bad HPEXPIREAT h 9000 FIELDS 2 a b; HINCRBY h a 1; HPERSIST h FIELDS 1 b; HPEXPIREAT h 7000 FIELDS 2 c d;
			merge = edits h.a, edits h.b, edits h.c, edits h.d; HGETALL h = a 2 b 1 c 1;
			HPEXPIRETIME h FIELDS 3 a b c = 5000 -1 7000`,
		"Redis expires with DEL": `SET k v; bad PEXPIREAT k 2000; late 2000; DEL k; keep = edits k`,
	})
}

// TestOverwrite: the former values win, and what is discarded stays away for later undos.
func TestOverwrite(t *testing.T) {
	stories(t, map[string]string{
		"field": `HSET h a 1; bad HSET h a 2; HSET h a 3 b 3; overwrite = edits h.a; HGETALL h = a 1 b 3`,
		"created again": `HSET h a 1; PEXPIREAT h 5000; bad DEL h; HSET h b 1; overwrite = edits key h;
			HGETALL h = a 1; PTTL h = 4000`,
		"the first key returns": `HSET k a 1; bad DEL k; HSET k b 1; PEXPIREAT k 5000; bad DEL k; SADD k x; bad DEL k;
			overwrite = edits k.a; HGETALL k = a 1; PTTL k = -1`,
		"the first with a value": `bad SET k x; DEL k; SADD k a; bad DEL k; SET k y; overwrite; SMEMBERS k = a`,
		"none had a value":       `bad SET k x; bad DEL k; SET k y; overwrite; EXISTS k = 0`,
		"refilled by the bad": `SADD k a; bad DEL k; bad SADD k x; SADD k b; bad DEL k; SET k y; overwrite;
			SMISMEMBER k a b x = 1 1 0`,
		"a new key after a bad one": `p SADD k x; p DEL k; q SADD k x y; overwrite p; EXISTS k = 0; SADD k y;
			keep q = nothing`,
		"same value":   `SET k 1; p DEL k; q SET k 1; overwrite p = nothing; keep q = nothing`,
		"increments":   `SET n 1; p INCRBY n 10; q INCRBY n 100; INCR n; overwrite p; overwrite q = nothing; GET n = 1`,
		"older client": `SET n 1; p INCRBY n 10; INCR n; q INCRBY n 100; INCR n; overwrite q; INCR n; merge p; GET n = 3`,
		"one of two fields": `HSET h a 1 b 1; p HSET h a 2; q HSET h a 3 b 3; overwrite p; keep q = edits h.b;
			HGETALL h = a 1 b 1`,
		"each field from its claim": `HSET h a 0 b 0; p HSET h a 9; q HINCRBY h b 1; p HSET h b 9; HSET h a 5 b 5;
			overwrite p;
			keep q = edits h.b; HGETALL h = a 0 b 0`,
		"the TTL stays": `SET k 1; p SET k 2; q SET k 3 PXAT 5000; overwrite p; PTTL k = 4000;
			keep q = edits k.ttl`,
		"the TTL is discarded": `SET k 1; p PEXPIREAT k 5000; q PEXPIREAT k 6000; overwrite p; overwrite q = nothing`,
		"list": `RPUSH l a; p RPUSH l x; q RPUSH l y; LPOP l; RPUSH l z; overwrite q; LPOP l = a; RPUSH l b; merge p;
			LRANGE l 0 -1 = b`,
		"deleted since": `HSET h a 1 b 1; PEXPIREAT h 5000; p HSET h a 2; q HSET h a 3; DEL h; overwrite q; merge p;
			HGETALL h = a 1; PEXPIRETIME h = 5000`,
		"the rest of a DEL": `HSET h a 1 b 1; p HSET h a 2; q DEL h; overwrite p; HGETALL h = a 1;
			keep q = edits h.b`,
		"the rest of a DEL stays": `HSET h a 1 b 1; q HSET h b 2; p HSET h a 2; DEL h; overwrite p;
			merge q = overwritten h.b`,
		"deleted string":           `SET k 1; p SET k 2; q SET k 3; DEL k; overwrite q; keep p = edits k; GET k = 1`,
		"nothing before the claim": `SET k 1; q SET k 2; p SET k 3; SET k 4; overwrite p; GET k = 2; keep q; GET k = 1`,
		"discarded new key":        `HSET h a 1; p HSET h a 2; q DEL h; RPUSH h x; overwrite q; keep p = edits h.a`,
		"SET on a hash": `HSET h a 1 b 1; p HSET h a 2; q SET h x; overwrite p; HGETALL h = a 1;
			keep q = edits h.b`,
		"put back": `SET k 1; p SET k 2; q SET k 3; overwrite p; keep undo1; GET k = 3; keep q; GET k = 2`,
	})
}

// TestManyDiscards: a later undo reads the record of an Overwrite of many parts, unless the key was
// also deleted too often. The writes of that Overwrite then count as somebody else's.
func TestManyDiscards(t *testing.T) {
	const many = 1025 // its square is just above maxDiscards
	var fields strings.Builder
	for i := range many {
		fmt.Fprintf(&fields, " f%d 3", i)
	}
	history := func(step string) string {
		return fmt.Sprintf("HSET h f0 1; q HSET h f0 2; p HSET h %[1]s; HSET h %[1]s; %s overwrite p; ",
			fields.String(), strings.Repeat(step, many))
	}
	stories(t, map[string]string{
		"increments": history("HINCRBY h f0 1;") + `keep q = edits h.f0`,
		"deletions":  history("DEL h; HSET h f0 5;") + `keep q = conflict h.f0 command`,
	})
}

// TestEarlierUndos: a history is read without what earlier undos have written and taken back.
func TestEarlierUndos(t *testing.T) {
	const prices = `SET k 0; p SET k 1; q SET k 2; `
	stories(t, map[string]string{
		"newest first":               prices + `keep q; keep p = edits k; GET k = 0`,
		"oldest first":               prices + `keep p = mergeable k changed; keep q; GET k = 1; keep p; GET k = 0`,
		"only a record":              prices + `merge p = overwritten k; keep q; GET k = 0`,
		"put back":                   prices + `merge p; keep undo1 = nothing; keep q; GET k = 1`,
		"crosswise":                  prices + `keep q; keep p; keep undo1; GET k = 2; keep q; GET k = 0`,
		"undo of an undo of an undo": prices + `keep q; keep undo1; keep undo2; GET k = 1; keep p = edits k`,
		"record of a missing key":    `SET k 0; p SET k 1; q DEL k; merge p; keep q; GET k = 0`,
		"record of a key with a TTL": `SET k 0; p SET k 1; SET k 2 PXAT 5000; merge p; PTTL k = 4000; PERSIST k;
			keep undo1 = nothing`,
		"long ago":               `SET n 0; p INCRBY n 5; keep p; INCR n; q INCRBY n 7; keep q; GET n = 1`,
		"an NX on another field": `HSET h n 5 a 1; bad HSET h a 2; p HDEL h n; HSETNX h n 0; merge p; keep = edits h.a`,
		"an NX before the claim": `HSET h n 5 a 1; bad HSET h a 2; p HDEL h n; HSETNX h n 0; merge p;
			bad HSET h n 9; keep = edits h.a, edits h.n`,
		"merge after keep": `HSET h a 1 b 1; bad HSET h a 5 b 5; HINCRBY h b 1; keep = edits h.a, mergeable h.b changed;
			HINCRBY h a 1; merge = edits h.b; HGETALL h = a 2 b 2; merge = nothing`,
		"expired by an undo": `SET k v; bad PEXPIREAT k 2000 & INCR n; bad SET k x; at 2000; INCR n; keep; EXISTS k = 0;
			merge = edits k, edits n; GET k = v; PTTL k = -1`,
		"and by two undos": `SET k v; p PEXPIREAT k 2000; q PERSIST k; at 2000; keep q = expires k; keep p = edits k;
			GET k = v`,
		"an undo's DEL is no expiry": `RPUSH l a; bad PEXPIREAT l 2000; PERSIST l; at 2000; q RPUSH l x; keep q;
			RPUSH l b; keep = nothing`,
		"a DEL claims the merged TTL": `SADD s a; PEXPIREAT s 5000; p PERSIST s; bad DEL s; merge p; bad SADD s b;
			keep; SMEMBERS s = a; PEXPIRETIME s = 5000`,
		"a TTL is left to the merge": `bad HSET h a 1; PEXPIREAT h 5000; HSET h b 1; keep = edits h.a;
			merge = edits h.ttl`,
		"queue": `RPUSH l a b c; p RPUSH l x; q LPOP l; RPUSH l d; merge q; LPOP l = a; RPOP l; merge p;
			LRANGE l 0 -1 = b c`,
		"equal elements": `RPUSH l a; p RPUSH l z; q RPUSH l x; RPUSH l x; merge q; RPOP l; merge p; LRANGE l 0 -1 = a`,
		"undo of a merge": `RPUSH l a; bad DEL l; RPUSH l b c; merge; RPOP l; merge undo1; LRANGE l 0 -1 = b; merge;
			LRANGE l 0 -1 = a b`,
	})
}

// TestTransactions: a transaction is undone whole or not at all.
func TestTransactions(t *testing.T) {
	const transfer = `MSET a 100 b 100 c 100 d 100; bad DECRBY a 50 & INCRBY b 50; `
	stories(t, map[string]string{
		"untouched": transfer + `keep = edits a, edits b`,
		"changed": transfer + `INCR b; keep = mergeable a transaction {50 100 100} (its transaction also changed the key "b",
			which somebody else has changed since), mergeable b changed {151 100 101}, 1 stay; merge; MGET a b = 100 101`,
		"overwritten": transfer + `SET b 7; keep = conflict a transaction, mergeable b changed, 1 stay;
			merge = conflict a transaction, overwritten b, 1 stay; overwrite = edits a, edits b`,
		"repaired by hand":         transfer + `SET b 100; keep = edits a`,
		"repaired, in a merge":     transfer + `SET b 100; merge = edits a`,
		"former value by chance":   transfer + `DECRBY b 50; keep = mergeable a transaction, 1 stay`,
		"set by a transaction":     transfer + `MSET b 100 c 150; merge = conflict a transaction, 1 stay`,
		"repaired with NX":         `ZADD z 5 a; bad ZREM z a & SET k 1; ZADD z NX 5 a; keep = edits k`,
		"deleted by hand":          `bad MSET a 1 b 1; DEL b; keep = edits a`,
		"deleted in a transaction": `bad MSET a 1 b 1; DEL b & SET c 1; keep = conflict key a transaction, 1 stay`,
		"deleted before the claim": `HSET h a 1; bad HSET h a 2; DEL h & SET x 1; bad HSET h b 1 & SET k 1; HDEL h b;
			keep = mergeable h.a changed, edits k`,
		"created again by hand": `SET a 1; bad RENAME a b; SET a 1; keep = edits b`,
		"newest first": transfer + `bad MSET b 1 c 1; bad MSET b 2 d 2; INCR c; keep; MGET a b c d = 50 1 2 100;
			merge; MGET a b c d = 100 100 101 100`,
		"an increment is no barrier": transfer + `bad INCR b & SET c 1; SET c 2; merge; MGET a b c = 100 101 2`,
		"a SET is one":               transfer + `bad MSET b 1 c 1; SET c 2; merge; MGET a b c = 50 1 2`,
		"command before one that stays": `HSET h a 0 b 0; bad HSET h a 1 b 1; bad HSET h a 2 & SET k 1; INCR k;
			keep = edits h.b, mergeable h.a transaction, mergeable k changed, 1 stay; HGETALL h = a 2 b 0`,
		"one that stays would overflow": `SET n 9223372036854775807; bad SET n 0 & SET a 1; bad INCR n & SET b 1; SET b 2;
			merge; MGET n a b = 1 1 2`,
		"one that stays has created the key": `HSET h a 1; bad DEL h; bad HSET h b 1 & SET k 1; INCR k;
			keep = mergeable h.a transaction, mergeable h.b transaction, mergeable k changed, 1 stay`,
		"and so an older one stays": `HSET h a 1; bad DEL h & SET j 1; bad HSET h b 1 & SET k 1; INCR k; keep; GET j = 1`,
		"one that stays has moved a bad element": `bad RPUSH l a; bad LMOVE l m LEFT RIGHT; RPOP m; bad RPUSH l b; merge;
			EXISTS l = 0`,
		"a new key stays whole": `SADD s a; bad DEL s & SET k 1; SADD s b; bad SADD s x & SET j 1; bad SREM s x; keep;
			SMEMBERS s = b`,
		"a new list stays": `bad RPUSH q x & SET k 1; INCR k; keep = mergeable k changed {2 nil 1},
			mergeable key q transaction {list:1 nil nil} (its transaction also changed the key "k",
			which somebody else has changed since), 1 stay`,
		"the same merge again": `bad ZADD z0 1 b 2 d; bad UNLINK z0 & ZADD z1 1 c; ZADD z0 8 b; merge; merge;
			ZCARD z1 = 1`,
		"TTL moved on": `SET k v; bad PEXPIREAT k 5000 & SET a 1; RENAME k j; bad SADD k x;
			keep = conflict key a transaction, edits k.x, 1 stay; overwrite = edits a`,
		"job moved": `RPUSH todo j; bad LMOVE todo doing LEFT LEFT; RPUSH todo k; merge; LRANGE todo 0 -1 = j k`,
		"job done": `RPUSH todo j; bad LMOVE todo doing LEFT LEFT; LREM doing 1 j;
			merge = conflict key todo transaction, 1 stay`,
		"member done":     `SADD s m n; SADD t z; bad SMOVE s t m; SREM t m; merge = conflict s.m transaction, 1 stay`,
		"member put back": `SADD s m n; bad SMOVE s t m; SADD s m; keep = edits t.m`,
		"member lost":     `SADD s m n; bad SMOVE s t m; bad DEL t; SADD t z; keep = edits s.m`,
		"entry delivered": `XGROUP CREATE s g 0 MKSTREAM; bad XADD s 1-1 f v & SET k 1; XREADGROUP GROUP g c STREAMS s >;
			merge; GET k = 1`,
		"entry delivered with NOACK": `XGROUP CREATE s g 0 MKSTREAM; bad XADD s 1-1 f v & SET k 1;
			XREADGROUP GROUP g c NOACK STREAMS s >; merge; GET k = 1`,
		"entry skipped": `XGROUP CREATE s g 0 MKSTREAM; bad XADD s 1-1 f v & SET k 1; XGROUP SETID s g $;
			merge; EXISTS k = 0`,
		"other entry deleted": `XADD s 1-1 f v; bad XADD s 2-1 f v & SET k 1; XDEL s 1-1; merge = edits k, edits s`,
		"back and forth": `SADD x m; SADD y n; bad SMOVE y x n; SMOVE x y n; bad SMOVE y x n; bad DEL x; keep;
			SMISMEMBER x m n = 1 1; EXISTS y = 0`,
		"undo of the undo": transfer + `keep; INCR a; keep undo1; MGET a b = 101 100; merge undo1; MGET a b = 51 150`,
	})
}
