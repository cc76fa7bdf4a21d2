package server

import (
	"fmt"
	"strings"
	"testing"
)

// TestUndoNewestInOneMillisecond: the plan and the undo choose the same command, also where the log
// has no order between the shards.
func TestUndoNewestInOneMillisecond(t *testing.T) {
	c := start(t, testOptions{set: map[string]string{"shards": "8"}}).client()
	for round := range 10 {
		var sets, deletions [][][]byte
		for i := range 8 {
			key := fmt.Appendf(nil, "k%d:%d", round, i)
			sets, deletions = append(sets, [][]byte{[]byte("SET"), key, key}), append(deletions, [][]byte{[]byte("DEL"), key})
		}
		if _, err := c.Pipeline(append(sets, deletions...)); err != nil {
			t.Fatal(err)
		}

		_, planned, _ := strings.Cut(c.do("PAST.UNDO COMMAND DEL DRYRUN"), " first-keys ")
		for range 10 {
			c.has("PAST.UNDO COMMAND DEL DRYRUN", " keys :1 ", planned)
		}
		c.has("PAST.UNDO COMMAND DEL", " keys :1 ", planned)
		c.has("PAST.UNDO COMMAND DEL", " keys :0 ")
	}
}

// TestUndoOverwriteComposes: two clients are undone one by one, in either order and with any
// policy for the newer one.
func TestUndoOverwriteComposes(t *testing.T) {
	const accident = `MSET p 1 a 1 b 1 c 1 gone 1; RPUSH q 1; HSET h f 1;
		p1 SET p 2; p1 MSET a 2 b 2; p1 RPUSH q 2; p1 HSET h f 2; p1 DEL gone;
		p2 SET p 3; p2 MSET b 3 c 3; p2 RPUSH q 3; p2 HSET h f 3 g 3; p2 SADD gone 3; `
	const check = `MGET p a b c gone = *[1 1 1 1 1]; LRANGE q 0 -1 = *[1]; HGETALL h = *[f 1];
		undo OVERWRITE CLIENT p? = keys :0 conflicts :0`
	stories := map[string]story{}
	for _, policy := range []string{"KEEP", "MERGE", "OVERWRITE"} {
		p1, p2 := "undo OVERWRITE CLIENT p1; ", "undo "+policy+" CLIENT p2 = conflicts :0; "
		stories["then "+policy], stories[policy+" first"] = story(accident+p1+p2+check), story(accident+p2+p1+check)
	}
	runStories(t, testOptions{}, stories)
}

// TestUndoAfterOverwrite: what OVERWRITE has discarded stays away, until that undo is taken back.
func TestUndoAfterOverwrite(t *testing.T) {
	runStories(t, testOptions{}, map[string]story{
		"increments": `SET n 1; p1 INCRBY n 10; mark; p2 INCRBY n 100; INCR n; undo OVERWRITE CLIENT p1 SINCE -1h;
			undo OVERWRITE CLIENT p2 = keys :0; GET n = 1`,
		"older client": `SET n 1; p1 INCRBY n 10; p2 INCRBY n 100; INCR n; undo OVERWRITE CLIENT p2; GET n = 11; INCR n;
			undo MERGE CLIENT p1 = conflicts :0; GET n = 2`,
		"list": `RPUSH q a; p1 RPUSH q x; p2 RPUSH q y; LPOP q; RPUSH q z; undo OVERWRITE CLIENT p2; LPOP q = a;
			RPUSH q b; undo MERGE CLIENT p1 = conflicts :0; LRANGE q 0 -1 = *[b]`,
		"deleted since": `HSET h a 1 b 1; PEXPIREAT h T; p1 HSET h a 2; p2 HSET h a 3; DEL h; undo OVERWRITE CLIENT p2;
			undo MERGE CLIENT p1; HGETALL h = *[a 1]; PEXPIRETIME h = :9000000000000`,
		"created again": `HSET h a 1; p1 HSET h a 2; p2 DEL h; RPUSH h x; undo OVERWRITE CLIENT p2;
			undo CLIENT p1 = conflicts :0; HGETALL h = *[a 1]`,
		"another type": `HSET h a 1 b 1; p1 HSET h a 2; p2 SET h x; undo OVERWRITE CLIENT p1; HGETALL h = *[a 1];
			undo CLIENT p2 = conflicts :0; HMGET h a b = *[1 1]`,
		"same value": `SET k 1; p1 DEL k; p2 SET k 1; undo OVERWRITE CLIENT p1 = keys :0; undo CLIENT p2; GET k = 1`,
		"put back": `SET k 1; p1 SET k 2; p2 SET k 3; undo OVERWRITE CLIENT p1; undo ID 1; GET k = 3; undo CLIENT p2;
			GET k = 2`,
	})
}

// TestUndoAfterExpiryOfNewKey: the TTL of a key that was created again ends no claim on the former
// key.
func TestUndoAfterExpiryOfNewKey(t *testing.T) {
	story(`SET s a; HSET h a 1; bad DEL s h; SET s b PX 5; HSET h b 1; PEXPIRE h 5; await EXISTS s h = :0;
		undo = keys :0 conflicts :2, cause created-again; undo MERGE DRYRUN = keys :0 conflicts :0, overwritten :2;
		undo OVERWRITE = keys :2; GET s = a; HGETALL h = *[a 1]; TTL s = :-1; undo = keys :0 conflicts :0`,
	).run(t, testOptions{})
}

// TestUndoMergesZAddIncr: ZADD with INCR is an increment, and is still found and shown as ZADD.
func TestUndoMergesZAddIncr(t *testing.T) {
	story(`ZADD z 1 a; bad DEL z; ZADD z INCR 5.5 a; undo MERGE = overwritten :0; ZSCORE z a = 6.5;
		ZADD y 1 a; ZADD y INCR 2 a; undo COMMAND ZADD = keys :1; ZSCORE y a = 1`).run(t, testOptions{})
}

// TestUndoAndMoves: no element is lost or doubled, and one that has left its key is reported.
func TestUndoAndMoves(t *testing.T) {
	const backAndForth = `SADD x m; SADD y n; bad SMOVE y x n; SMOVE x y n; bad SMOVE y x n; bad DEL x; `
	const escaped = `undo = keys :0 conflicts :1, cause moved; undo MERGE = keys :0 conflicts :1, cause moved`
	runStories(t, testOptions{}, map[string]story{
		"merged in one set": backAndForth + `undo MERGE = keys :1, cause transaction; SORT x ALPHA = *[m n];
			EXISTS y = :0; undo MERGE = keys :0`,
		"kept in one set": backAndForth + `undo = keys :1; SORT x ALPHA = *[m n]; EXISTS y = :0; undo = keys :0`,
		"renamed back and forth": `SET y 1; bad RENAME y x; RENAME x y; bad RENAME y x; bad DEL x; undo MERGE;
			MGET x y = *[1 nil]`,
		"member worked off": `SADD s m; SADD t z; bad SMOVE s t m; SREM t m; undo = keys :0 conflicts :1;
			undo MERGE = keys :0 conflicts :1, kept-transactions :1; EXISTS s = :0`,
		"member moved back": `SADD s m; bad SMOVE s t m; SMOVE t s m; undo MERGE = keys :0 conflicts :0`,
		"bad element":       `RPUSH l a; bad LPUSH l x; LMOVE l m LEFT LEFT; ` + escaped,
		"bad member":        `SADD s a; bad SADD s x; SMOVE s t x; ` + escaped,
		"bad key":           `bad SET k x; RENAME k j; ` + escaped,
	})
}
