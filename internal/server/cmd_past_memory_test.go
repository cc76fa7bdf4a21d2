package server

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
)

// accidentKeys is the number of keys of each type in startAccident.
const accidentKeys = 600

// accident is a server on which the client "bad" has changed all keys after the time then.
type accident struct {
	*client
	server *testServer
	then   string
	good   string // the digest of that time
}

// startAccident gives jobs so much room, or with 0 what the machine has. The keys take about 500
// KB.
func startAccident(t *testing.T, room int64, shards string) *accident {
	seed := rand.New(rand.NewPCG(1, 2)) // so that all servers have their keys in the same order
	s := start(t, testOptions{room: room, random: seed.Uint64, set: map[string]string{"shards": shards}})
	a := &accident{client: s.client(), server: s}
	text := strings.Repeat("x", 300)
	a.each("SET s:# "+text, "HSET h:# f "+text, "RPUSH l:# a b #", "EXPIREAT h:# 9000000000")
	a.want("SAVE", "+OK")
	a.good, a.then = a.do("DEBUG DIGEST"), moment()

	a.want("CLIENT SETNAME bad", "+OK")
	a.each("SET s:# bad"+text, "DEL h:#", "LPOP l:#")
	moment() // shards have no order within a millisecond
	a.all("UNLINK s:0", "CLIENT SETNAME admin")
	return a
}

// each runs some lines for each number of a key, which # stands for.
func (a *accident) each(lines ...string) {
	for i := range accidentKeys {
		for _, line := range lines {
			a.send(strings.ReplaceAll(line, "#", fmt.Sprint(i)))
		}
	}
	for range accidentKeys * len(lines) {
		if reply := a.read(); strings.HasPrefix(reply, "-") {
			a.t.Fatal(reply)
		}
	}
}

func (a *accident) isUndone() bool { return a.do("DEBUG DIGEST") == a.good }

// TestPastInPasses asks the same with and without enough memory.
func TestPastInPasses(t *testing.T) {
	tier.Long(t)
	for _, shards := range []string{"1", "3"} {
		a, ample := startAccident(t, 100<<10, shards), startAccident(t, 0, shards)
		for _, line := range []string{
			"PAST.AT THEN DBSIZE", "PAST.AT latest DBSIZE", "PAST.AT before:UNLINK DBSIZE", "PAST.AT THEN PREFIX.STATS h:",
			"PAST.AT THEN PREFIX.DIGEST s:", "PAST.AT THEN KEYS *:1*", "PAST.AT THEN SCAN x",
			"PAST.AT THEN SCAN 0 MATCH *7 COUNT 5000", "PAST.AT THEN SCAN 0 TYPE list COUNT 5000",
			"PAST.DIFF THEN latest COUNT 150 PARTS 2", "PAST.DIFF THEN latest PREFIX s:1",
			"PAST.RESTORE THEN PREFIX s:2 DRYRUN",
		} {
			a.want(strings.ReplaceAll(line, "THEN", a.then), ample.do(strings.ReplaceAll(line, "THEN", ample.then)))
		}

		var seen []string
		for cursor := ""; cursor != "0"; {
			reply, err := a.Must("PAST.AT", a.then, "SCAN", cmp.Or(cursor, "0"), "COUNT", "170")
			if err != nil {
				t.Fatal(err)
			}
			cursor = reply.Elems[0].Text()
			for _, key := range reply.Elems[1].Elems {
				seen = append(seen, key.Text())
			}
		}
		if all := len(seen); all != 3*accidentKeys || len(slices.Compact(slices.Sorted(slices.Values(seen)))) != all {
			t.Errorf("a scan has returned %d keys, or some twice", all)
		}
	}
}

// TestRefusalsForMemory follows the advice of each refusal.
func TestRefusalsForMemory(t *testing.T) {
	tier.Long(t)
	refused := func(a *accident, line, advice string) {
		t.Helper()
		before := a.do("DEBUG DIGEST")
		if got := a.do(line); !strings.HasPrefix(got, "-OOM") || !strings.Contains(got, advice) {
			t.Errorf("%s replies %.300s, want OOM with %s", line, got, advice)
		}
		a.want("DEBUG DIGEST", before)
	}
	start := func() (a *accident, undo string) {
		a = startAccident(t, 500<<10, "2")
		return a, "PAST.UNDO SINCE " + a.then + " CLIENT bad"
	}
	repaired := func(a *accident, line string) {
		t.Helper()
		if got := a.do(line); !a.isUndone() {
			t.Errorf("%s replies %.300s, and the keys are not as they were", line, got)
		}
	}

	a, _ := start()
	refused(a, "PAST.DIFF "+a.then+" latest", "COUNT")
	if _, err := a.Must("PAST.RESTORE", a.then, "PREFIX", ""); err == nil || !strings.Contains(err.Error(), "INPARTS") {
		t.Errorf("a restore as one transaction gets %v", err)
	}
	if reply, err := a.Must("PAST.RESTORE", a.then, "PREFIX", "", "INPARTS"); err != nil || !a.isUndone() ||
		reply.Text() != fmt.Sprint(3*accidentKeys) {
		t.Errorf("a restore in parts replies %s, %v", reply.Text(), err)
	}

	// One counter ties all transactions together. Without it they fit in passes.
	for _, counter := range []string{"n:#", "n"} {
		a, undo := start()
		a.want("CLIENT SETNAME bad", "+OK")
		a.each("MSET s:# worse " + counter + " #")
		if counter == "n" {
			refused(a, undo, "PARTIAL")
			undo += " PARTIAL"
		}
		repaired(a, undo)
	}

	a, undo := start()
	a.all("CLIENT SETNAME bad", "SETBIT huge 8000000 1", "CLIENT SETNAME admin")
	refused(a, undo, `the key "huge" needs`)
	a.want("DEL huge", ":1")
	repaired(a, undo+" EXCEPT huge")
}

// TestQueuesComeBackLast: also over several passes, no list is written before a string or a hash.
func TestQueuesComeBackLast(t *testing.T) {
	a := startAccident(t, 300<<10, "2")
	listener := a.server.client()
	a.want("CONFIG SET notify-keyspace-events KA", "+OK")
	listener.do("PSUBSCRIBE __keyspace@0__:*")
	if reply := a.do("PAST.UNDO SINCE " + a.then + " CLIENT bad"); !a.isUndone() {
		t.Fatal(reply)
	}

	a.want("SET end 1", "+OK")
	lists := 0
	for event := listener.read(); !strings.Contains(event, ":end"); event = listener.read() {
		if strings.Contains(event, ":l:") {
			lists++
		} else if lists > 0 {
			t.Fatalf("%s follows %d changes of lists", event, lists)
		}
	}
	if lists < accidentKeys {
		t.Errorf("%d changes of lists", lists)
	}
}

// TestSilentBucketHoldsUpNoRepair: queries that wait for the archive leave their places to others.
func TestSilentBucketHoldsUpNoRepair(t *testing.T) {
	var asked atomic.Int64
	bucket := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		<-r.Context().Done()
	}))
	t.Cleanup(bucket.Close) // after the server, whose requests it waits for
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")

	// Only the archive can have a state from before a restore.
	url := "file://" + t.TempDir()
	first := startArchived(t, url, vfs.NewMem())
	first.all("SET k old")
	long := moment()
	first.all("SET k good")
	first.pass()
	s := start(t, testOptions{
		fs: restoreFrom(t, url), set: map[string]string{"archive-url": "s3://bucket/p?region=x&endpoint=" + bucket.URL},
	})
	for range 10 {
		s.client().send("PAST.AT " + long + " GET k")
	}
	wait.For(t, "six queries to ask the bucket", func() bool { return asked.Load() >= 6 })

	c, then := s.client(), moment()
	c.all("SET k bad")
	c.want("PAST.AT "+then+" GET k", "good")
	c.want("PAST.RESTORE "+then+" KEY k", ":1")
}

// TestFieldOfALargeHash: the undo of one field needs a few copies of its key, and that of a list's
// element many more. The hash seed decides which of the two gets the first pass.
func TestFieldOfALargeHash(t *testing.T) {
	a := &accident{client: start(t, testOptions{room: 3600 << 10}).client()}
	text := strings.Repeat("x", 1000)
	a.each("HSET h # "+text, "RPUSH l "+text)
	undo := "PAST.UNDO SINCE " + moment()
	a.all("HSET h 1 bad", "LPOP l")
	a.want(undo, `-OOM the key "l" needs*`)
	a.do(undo + " EXCEPT l")
	a.want("HGET h 1", text)
}
