package server

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

// story is a test of PAST.UNDO in few words. Its steps are separated by semicolons:
//
//	SET k v             a command of the application
//	bad SET k v         a command of the client "bad"; there are also "p1" and "p2"
//	GET k = v           a command with the reply that it must have
//	await GET k = v     the same, repeated until it has that reply
//	undo ... = a, b     PAST.UNDO with texts that its reply must have
//
// An undo selects the client "bad", unless it has CLIENT, COMMAND or ID. It may begin with KEEP,
// MERGE or OVERWRITE. "ID 1" stands for the ID of the story's first undo. The span of an undo
// begins at the step "mark", if there is one. T is a time in the far future.
type story string

var farFuture = regexp.MustCompile(`\bT\b`)

func (s story) run(t *testing.T, o testOptions) {
	srv := start(t, o)
	good := srv.client()
	clients := map[string]*client{}
	var ids []string
	mark := "-1h"
	for step := range strings.SplitSeq(farFuture.ReplaceAllString(string(s), "9000000000000"), ";") {
		line, want, checked := strings.Cut(strings.TrimSpace(step), " = ")
		switch who, rest, _ := strings.Cut(line, " "); {
		case who == "mark":
			mark = moment()
		case who == "undo":
			r, err := good.Do(undoArgs(rest, mark, ids)...)
			if err != nil || !r.IsAggregate() {
				t.Fatalf("%s: %s, %v", line, show(&r), err)
			}
			ids = append(ids, string(fieldsOf(&r)["id"].Str))
			for text := range strings.SplitSeq(want, ", ") {
				if got := show(&r); checked && !strings.Contains(got, " "+text) {
					t.Errorf("%s: the reply lacks %q: %s", line, text, got)
				}
			}
		case who == "bad" || who == "p1" || who == "p2":
			if clients[who] == nil {
				clients[who] = srv.client()
				clients[who].all("CLIENT SETNAME " + who)
			}
			clients[who].all(rest)
		case who == "await":
			wait.For(t, step, func() bool { return good.do(rest) == want })
		case checked:
			good.want(line, want)
		default:
			good.all(line)
		}
	}
}

// undoArgs returns the PAST.UNDO of a step of a story.
func undoArgs(step, mark string, ids []string) []string {
	words := strings.Fields(step)
	args := []string{"PAST.UNDO"}
	if len(words) > 0 && slices.Contains([]string{"KEEP", "MERGE", "OVERWRITE"}, words[0]) {
		args = append(args, "ONCONFLICT")
	}
	for i, word := range words {
		if n, err := strconv.Atoi(word); err == nil && words[i-1] == "ID" {
			word = ids[n-1]
		}
		args = append(args, word)
	}
	switch {
	case strings.Contains(step, "SINCE"):
		return args
	case strings.Contains(step, "CLIENT") || strings.Contains(step, "USER"):
		return append(args, "SINCE", mark)
	case strings.Contains(step, "COMMAND") || strings.Contains(step, "ID"):
		return args
	}
	return append(args, "SINCE", mark, "CLIENT", "bad")
}

func runStories(t *testing.T, o testOptions, stories map[string]story) {
	for name, s := range stories {
		t.Run(name, func(t *testing.T) { s.run(t, o) })
	}
}

// TestUndoMergesLists: lost elements return beside the new ones, and none returns twice.
func TestUndoMergesLists(t *testing.T) {
	runStories(t, testOptions{}, map[string]story{
		"flushed queue": `RPUSH q a b c; bad FLUSHALL; LPUSH q l; RPUSH q r;
			undo = keys :0 conflicts :1, mergeable :1, merged list of length 5 cause created-again;
			undo MERGE = keys :1 conflicts :0, resolved :1; LRANGE q 0 -1 = *[l a b c r];
			undo MERGE = keys :0 conflicts :0`,
		"drained meanwhile": `RPUSH q a b; bad DEL q; LPUSH q a; RPOP q; LPUSH q x y; LTRIM q 5 6; LPUSH q z;
			undo MERGE = conflicts :0; LRANGE q 0 -1 = *[z a b]`,
		"equal values": `RPUSH q x; bad RPUSH q x x; LPOP q; RPUSH q x; LREM q -2 x; undo MERGE; EXISTS q = :0`,
		"removed in the middle": `RPUSH q a b c d; bad LREM q 0 b; bad RPOP q; bad LSET q 0 A;
			bad LINSERT q AFTER c e;
			RPUSH q r; undo MERGE; LRANGE q 0 -1 = *[a b c d r]`,
		"own job moved": `RPUSH wait a; bad FLUSHALL; LPUSH wait n; RPOPLPUSH wait active; undo MERGE = conflicts :0;
			LRANGE wait 0 -1 = *[a]; LRANGE active 0 -1 = *[n]`,
		"rebuilt":       `RPUSH q a b; bad FLUSHALL; RPUSH q a b; undo MERGE = collisions :1, cause rebuilt`,
		"bad job moved": `bad RPUSH q x; RPUSH q y; LMOVE q doing LEFT LEFT; undo MERGE = conflicts :1, cause moved`,
		"LSET":          `RPUSH q a b; bad LPOP q; LSET q 0 B; undo MERGE = keys :0 conflicts :1, cause command`,
	})
}

// TestUndoMergesParts: hashes and sets get their lost parts back, and increments add up.
func TestUndoMergesParts(t *testing.T) {
	runStories(t, testOptions{}, map[string]story{
		"hash": `HSET u name Ada seen 0 n 5; bad FLUSHALL; HSET u seen 1; HINCRBY u n 2;
			undo MERGE = keys :1 conflicts :0, overwritten :1; HMGET u name seen n = *[Ada 1 7]`,
		"set": `SADD s a b; bad FLUSHALL; SADD s b c; SPOP s 5; SADD s d; undo MERGE; SORT s ALPHA = *[a d]`,
		"leaderboard": `ZADD z 10 a 20 b; bad FLUSHALL; ZINCRBY z 1.5 a; ZADD z 3 c; undo MERGE;
			ZRANGE z 0 -1 WITHSCORES = *[c 3 a 11.5 b 20]`,
		"counter": `SET inode 100; bad FLUSHALL; INCR inode; INCRBY inode 4;
			undo DRYRUN = collisions :1, merged 105 cause counter; undo MERGE; GET inode = 105`,
		"best score": `ZADD z 1000 a; bad FLUSHALL; ZADD z GT 42 a; undo MERGE; ZSCORE z a = 1000`,
		"quota":      `SET quota 500; bad FLUSHALL; SET quota 0 NX; INCRBY quota 1; undo MERGE; GET quota = 501`,
		"floats":     `SET f 10.5; bad SET f 0; INCRBYFLOAT f 0.1; undo MERGE; GET f = 10.6`,
		"by chance":  `SET n 0; bad INCRBY n 5; DECRBY n 5; undo = keys :0 conflicts :0; undo MERGE; GET n = -5`,
		"overflow": `HSET h n 9223372036854775807 m 1; bad HSET h n 0 m 0; HINCRBY h n 1; HINCRBY h m 1;
			undo MERGE = keys :1 conflicts :1, cause overflow; HMGET h n m = *[1 2]`,
		"no number": `SET n x; bad DEL n; INCR n; undo MERGE = keys :0 conflicts :1; GET n = 1`,
		"append":    `SET s ab; bad SET s x; APPEND s c; SETRANGE s 0 A; undo MERGE; GET s = Abc`,
		"bits": `SETBIT b 1 1; PFADD p a b; bad FLUSHALL; SETBIT b 9 1; PFADD p c; undo MERGE;
			BITCOUNT b = :2; PFCOUNT p = :3`,
		"deleted": `HSET h a 1; bad HDEL h a; HSET h b 1; DEL h;
			undo MERGE = keys :0 conflicts :0, overwritten :1`,
		"another type": `HSET k a 1; bad DEL k; SET k v; undo MERGE = keys :0 conflicts :1, mergeable :0, cause type`,
		"stored over": `SADD s a; SADD t b; bad DEL s; SUNIONSTORE s t;
			undo MERGE = keys :0 conflicts :1, cause command`,
		"renamed": `HSET h a 1; bad HSET h a 2; RENAME h g; undo MERGE = keys :0 conflicts :1, cause moved`,
		"created twice": `HSET job:1 data old; bad FLUSHALL; HSET job:1 data new;
			undo MERGE = collisions :1, cause created-twice; HGET job:1 data = new`,
		"overwrite": `SET s old; HSET h a 1; SET k old; bad SET s bad; bad DEL h k; SET s new; HSET h b 2; RPUSH k x;
			undo OVERWRITE = keys :3 conflicts :0, resolved :3; MGET s k = *[old old]; HGETALL h = *[a 1];
			undo OVERWRITE = keys :0 conflicts :0; undo ID 1; GET s = new; HGETALL h = *[b 2]`,
	})
}

// TestUndoDoesNotMergeEvicted: a key that was evicted after the accident stays away.
func TestUndoDoesNotMergeEvicted(t *testing.T) {
	story(`SET k old; bad SET k bad; CONFIG SET maxmemory-policy allkeys-lru maxmemory 1; await EXISTS k = :0;
		CONFIG SET maxmemory 0; undo MERGE = keys :0 conflicts :1, cause evicted`).run(t, testOptions{})
}

// TestUndoMergesTTLs: an increment leaves the former TTL alone, and a new TTL replaces it.
func TestUndoMergesTTLs(t *testing.T) {
	runStories(t, testOptions{}, map[string]story{
		"increment": `SET n 5 PXAT T; bad DEL n; INCR n; undo MERGE; GET n = 6; PEXPIRETIME n = :9000000000000`,
		"set":       `SET k a PXAT T; bad DEL k; SET k b; undo MERGE = keys :0; TTL k = :-1`,
		"replaced": `HSET h a 1; EXPIRE h 100; bad DEL h; HSET h b 1; PEXPIREAT h T; undo MERGE; HLEN h = :2;
			PEXPIRETIME h = :9000000000000`,
		"field": `HSET h n 1; HPEXPIREAT h T FIELDS 1 n; bad DEL h; HINCRBY h n 1; undo MERGE; HGET h n = 2;
			HPEXPIRETIME h FIELDS 1 n = *[:9000000000000]`,
		"passed": `MULTI; SET early 5 PX 300; SET late 5 PX 300; SET clock 1 PX 301; EXEC; bad DEL early late;
			INCR early;
			await EXISTS clock = :0; INCR late; undo MERGE = conflicts :0; MGET early late = *[nil 1]`,
		"counted": `MULTI; SET k v PX 300; PERSIST k; SET clock 1 PX 301; EXEC; await EXISTS clock = :0;
			undo COMMAND PERSIST = keys :1, expired :1, cut-transactions :1; EXISTS k = :0`,
	})
}

// TestUndoMergesStreams: entries return by their IDs, and those that a group has passed are
// pending.
func TestUndoMergesStreams(t *testing.T) {
	runStories(t, testOptions{}, map[string]story{
		"deleted": `XADD s 1-1 f a; XADD s 2-1 f b; bad DEL s; XADD s 3-1 f c; XADD s 4-1 f d; XDEL s 3-1; undo MERGE;
			XRANGE s - + = *[*[1-1 *[f a]] *[2-1 *[f b]] *[4-1 *[f d]]]`,
		"added": `XADD s 1-1 f a; bad XADD s 2-1 f b; bad XTRIM s MAXLEN 1; XADD s 3-1 f c; undo MERGE;
			XRANGE s - + = *[*[1-1 *[f a]] *[3-1 *[f c]]]`,
		"group has passed": `XADD s 1-1 f a; XADD s 2-1 f b; XGROUP CREATE s g 0; bad XDEL s 1-1;
			XREADGROUP GROUP g c STREAMS s >;
			undo MERGE = keys :1 conflicts :0, cause unread, XGROUP SETID s g 1-0;
			XPENDING s g = *[:2 1-1 2-1 *[*[c 1] *[kevy-undo 1]]]`,
		"group is behind": `XADD s 1-1 f a; XADD s 2-1 f b; XGROUP CREATE s g 0; bad XDEL s 2-1;
			XREADGROUP GROUP g c STREAMS s >;
			undo MERGE = keys :1 conflicts :0; XREADGROUP GROUP g c STREAMS s > = *[*[s *[*[2-1 *[f b]]]]]`,
		"same ID": `XADD s 1-1 f a; bad DEL s; XADD s 1-1 f b; undo MERGE = keys :0 conflicts :1`,
	})
}

// TestUndoTransactions: a command or transaction is undone whole or not at all.
func TestUndoTransactions(t *testing.T) {
	const transfer = `MSET a 100 b 100 c 100 d 100; bad MULTI; bad DECRBY a 50; bad INCRBY b 50; bad EXEC; `
	runStories(t, testOptions{databases: 2}, map[string]story{
		"LMOVE": `RPUSH todo job; bad LMOVE todo doing LEFT LEFT; RPUSH todo next;
			undo = keys :0 conflicts :2, mergeable :2, kept-transactions :1, cause transaction, changed the key "todo";
			undo MERGE = keys :2 conflicts :0; LRANGE todo 0 -1 = *[job next]; EXISTS doing = :0`,
		"LMOVE, job done": `RPUSH todo job; bad LMOVE todo doing LEFT LEFT; LREM doing 1 job; undo MERGE = keys :0;
			EXISTS todo = :0`,
		"SMOVE": `SADD s m; bad SMOVE s t m; SREM t m; SADD t m; undo = keys :0; undo MERGE = keys :0;
			EXISTS s = :0`,
		"RENAME": `HSET user name Ada; bad RENAME user old; HSET user seen 1; undo = keys :0 conflicts :2;
			HGET old name = Ada;
			undo MERGE = keys :2; HMGET user name seen = *[Ada 1]; EXISTS old = :0`,
		"MOVE":     `SET k v; bad MOVE k 1; SET k new; undo = keys :0 conflicts :2; SELECT 1; GET k = v`,
		"transfer": transfer + `INCR b; undo = keys :0 conflicts :2; undo MERGE; MGET a b = *[100 101]`,
		"partial":  transfer + `INCR b; undo PARTIAL = keys :1 conflicts :1; MGET a b = *[100 151]`,
		"overwritten": transfer + `SET b 7; undo MERGE = keys :0 conflicts :1, overwritten :1, has overwritten;
			undo OVERWRITE; MGET a b = *[100 100]`,
		"repaired by hand":          transfer + `SET b 100; undo = keys :1 conflicts :0; GET a = 100`,
		"overwritten, then deleted": `bad MSET a 1 b 1; SET b 2; bad DEL b; undo; undo MERGE; MGET a b = *[1 2]`,
		"newest first": transfer + `bad MSET b 1 c 1; bad MSET b 2 d 2; INCR c; undo = kept-transactions :2;
			MGET a b c d = *[50 1 2 100]; undo = keys :0; undo MERGE; MGET a b c d = *[100 100 101 100]`,
		"undo of the undo": transfer +
			`undo = keys :2; INCR a; undo ID 1 = keys :0 conflicts :2; undo MERGE ID 1; MGET a b = *[51 150]`,
		"one key": `HSET h a 9 b 0; bad MULTI; bad HINCRBY h a -5; bad HINCRBY h b 5; bad EXEC; HINCRBY h b 1;
			undo = keys :0`,
		"one command": `HSET h a 1 b 1; bad HSET h a 2 b 2; HSET h b 3; undo = keys :1 conflicts :1`,
		"only deletes": `MSET a 1 b 1; bad MULTI; bad DEL a; bad DEL b; bad EXEC; SET b 2;
			undo = keys :1 conflicts :1`,
		"cut": transfer + `INCR b; undo KEY a = keys :1 conflicts :0, cut-transactions :1; undo MERGE;
			MGET a b = *[100 101]`,
		"with a flush": `MSET a 1 b 1; bad MULTI; bad FLUSHALL; bad SET c 1; bad EXEC; INCR c;
			undo = keys :0 conflicts :3;
			undo MERGE; MGET a b c = *[1 1 1]`,
	})
}

// TestUndoByFamily: COMMAND selects what was typed, and not what has the same effect.
func TestUndoByFamily(t *testing.T) {
	runStories(t, testOptions{}, map[string]story{
		"DEL": `SET user:1 a; ZADD top 1 old; ZADD fresh 1 new; UNLINK user:1; ZUNIONSTORE top 1 fresh;
			undo COMMAND DEL = keys :1; GET user:1 = a; ZRANGE top 0 -1 = *[new]`,
		"INCRBY": `INCRBY hits 1000; SET name Ada; undo COMMAND INCRBY = keys :1; MGET hits name = *[nil Ada]`,
		"in a transaction": `SET a 1; MULTI; INCR a; SET a 7; SET b 1; EXEC;
			undo COMMAND SET = keys :2, cut-transactions :1; MGET a b = *[2 nil]`,
	})
}

// TestUndosCompose: an undo reads the history without what earlier undos have taken back.
func TestUndosCompose(t *testing.T) {
	const prices = `SET price 0; p1 SET price 1; mark; p2 SET price 2; `
	const early = `SET price 0; p1 SET price 1; p2 SET price 2; `
	runStories(t, testOptions{}, map[string]story{
		"newest first": early + `undo CLIENT p2; undo CLIENT p1 = keys :1 conflicts :0; GET price = 0`,
		"oldest first": early + `undo CLIENT p1 = conflicts :1; undo CLIENT p2; GET price = 1; undo CLIENT p1;
			GET price = 0`,
		"merged first": early + `undo MERGE CLIENT p1 = keys :0, overwritten :1; undo CLIENT p2; GET price = 0`,
		"put back":     early + `undo MERGE CLIENT p1; undo ID 1 = keys :0; undo CLIENT p2; GET price = 1`,
		"crosswise": early + `undo CLIENT p2; undo CLIENT p1; undo ID 1; GET price = 2; undo CLIENT p2;
			GET price = 0`,
		"both names": early + `undo CLIENT p1 CLIENT p2 = keys :1 conflicts :0, unknown-names *[]; GET price = 0`,
		"glob":       early + `undo CLIENT p? USER nobody USER def* = keys :1; GET price = 0`,
		"unknown name": prices + `undo CLIENT p3 = keys :0, unknown-names *[p3] ` +
			`writers *[*[user default client p2 changes :1 address`,
		"before the span": `SET n 0; p1 INCRBY n 100; p1 SET k 1; mark; p2 INCRBY n 10; p2 SET k 2; INCR n;
			undo MERGE CLIENT p1 SINCE -1h; undo MERGE CLIENT p2 = keys :2 conflicts :0; MGET n k = *[1 nil]`,
		"merge after keep": `HSET h a 1 b 1; bad HSET h a 5 b 5; HINCRBY h b 1; undo = keys :1 conflicts :1;
			HINCRBY h a 1;
			undo MERGE = keys :1 conflicts :0; HMGET h a b = *[2 2]; undo MERGE = keys :0`,
		"queue": `RPUSH q a b c; p1 RPUSH q x; p2 LPOP q; RPUSH q d; undo MERGE CLIENT p2; LPOP q = a; RPOP q;
			undo MERGE CLIENT p1; LRANGE q 0 -1 = *[b c]`,
		"undo of a merge": `RPUSH q a; bad DEL q; RPUSH q b c; undo MERGE; RPOP q; undo MERGE ID 1;
			LRANGE q 0 -1 = *[b];
			undo MERGE; LRANGE q 0 -1 = *[a b]`,
	})
}

// TestUndoReport: the reply counts by prefix, and COUNT says how long its lists are.
func TestUndoReport(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.fill("a:", 50, 1)
	c.all("SET b:1 v", "SET plain v", "FLUSHALL")
	c.fill("a:", 45, 2)
	c.has("PAST.UNDO COMMAND FLUSHALL DRYRUN", "keys :7 conflicts :45",
		"prefixes *[*[prefix  keys :1 conflicts :0] *[prefix a: keys :5 conflicts :45] *[prefix b: keys :1 conflicts :0]]")
	for count, want := range map[string]int{"3": 3, "0": 45, "100": 45} {
		r, err := c.Must("PAST.UNDO", "COMMAND", "FLUSHALL", "DRYRUN", "COUNT", count)
		if list := fieldsOf(&r)["first-conflicts"]; err != nil || len(list.Elems) != want ||
			!strings.Contains(show(&list.Elems[2]), "key a:10 ") {
			t.Errorf("COUNT %s: %s, %v", count, show(&r), err)
		}
	}
}

// TestUndoInOldFormat: a frame without a command is not merged, and transactions are still whole.
func TestUndoInOldFormat(t *testing.T) {
	runStories(t, testOptions{set: map[string]string{"data-format": "4"}}, map[string]story{
		"counter": `SET n 5; SET k v; bad FLUSHALL; INCR n; undo MERGE = keys :1 conflicts :1, cause unnamed;
			undo MERGE = keys :0`,
		"transfer": `MSET a 1 b 1; bad MSET a 0 b 2; INCR b; undo = keys :0 conflicts :2`,
	})
}

// TestUndoPlanOnReplica: a replica answers a dry run, and refuses the undo itself.
func TestUndoPlanOnReplica(t *testing.T) {
	primary, replica := start(t, testOptions{}), start(t, testOptions{})
	c, r := primary.client(), replica.client()
	r.want("REPLICAOF 127.0.0.1 "+primary.port(), "+OK")
	wait.For(t, "the replica is connected", func() bool { return r.field("replication", "master_link_status") == "up" })
	c.all("MSET n 5 k v", "DEL n k", "INCR n")
	wait.For(t, "the replica has the changes", func() bool { return r.do("GET n") == "1" })
	r.has("PAST.UNDO COMMAND DEL DRYRUN", "keys :1 conflicts :1", "merged 6")
	r.want("PAST.UNDO COMMAND DEL", "-READONLY*")
	r.want("PAST.UNDO COMMAND DEL PREFIX DRYRUN", "-READONLY*")
}

// TestUndoWakesWorkers: a client that waits for a job gets one that an undo brings back.
func TestUndoWakesWorkers(t *testing.T) {
	s := start(t, testOptions{})
	c, worker := s.client(), s.client()
	c.all("RPUSH q lost", "DEL q", "RPUSH q new", "LPOP q")
	got := make(chan string)
	go func() { got <- worker.do("BLPOP q 20") }()
	wait.For(t, "the worker waits", func() bool { return c.field("clients", "blocked_clients") == "1" })
	c.undo(1, 0, "COMMAND", "DEL", "ONCONFLICT", "MERGE")
	if job := <-got; job != "*[q lost]" {
		t.Error(job)
	}
	c.undo(0, 0, "COMMAND", "DEL", "ONCONFLICT", "MERGE")
}
