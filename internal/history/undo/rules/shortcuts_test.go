package rules

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// pick returns n random steps.
func pick(seed, n int, choices ...string) (steps string) {
	r := rand.New(rand.NewPCG(uint64(seed), 2))
	for range n {
		steps += choices[r.IntN(len(choices))] + "; "
	}
	return steps
}

// sameResults checks that an undo leaves the same keys in two worlds, under each policy.
func sameResults(t *testing.T, plain, other *world, history string) {
	t.Helper()
	for _, policy := range []string{"keep", "merge", "overwrite"} {
		plain.reset()
		other.reset()
		if want, got := plain.run(history+policy), other.run(history+policy); plain.dump() != other.dump() {
			t.Fatalf("%s%s\n got: %s (%s)\nwant: %s (%s)", history, policy, other.dump(), got, plain.dump(), want)
		}
	}
}

// TestCondenseList: an undo gives the same list without the elements that have come and gone.
func TestCondenseList(t *testing.T) {
	plain, w := newWorld(t), newWorld(t)
	length := 0
	w.condense = func(k *Plan) []Change {
		former := Lookup(k.Keys.Former, k.Key)
		changes := CondenseList(former, CondenseList(former, k.Changes))
		length = len(changes)
		return changes
	}
	w.run("RPUSH q a; bad DEL q;" + strings.Repeat("LPUSH q x; RPOP q;", 50) + "merge")
	if length != 5 {
		t.Errorf("%d changes are left, want the DEL and two for each end of the traffic", length)
	}

	traffic := []string{
		"LPUSH q a", "RPUSH q b a", "LPUSH q c b", "RPUSH q c", "LPOP q", "RPOP q 2", "LREM q 2 a", "LREM q -1 b",
		"LREM q 0 c", "LTRIM q 1 -2", "LTRIM q 0 3",
	}
	others := []string{"bad DEL q", "bad LPUSH q a", "bad RPOP q", "bad LSET q 0 b", "LSET q 0 c", "old LPOP q", "DEL q"}
	for seed := range 300 {
		history := "RPUSH q a b c a; bad LPOP q; " + pick(seed, 20, slices.Concat(slices.Repeat(traffic, 4), others)...)
		sameResults(t, plain, w, history)
	}
}

// TestEndsOfTraffic: the first and the last change of a stretch of traffic stay as they were
// logged.
func TestEndsOfTraffic(t *testing.T) {
	const traffic = "bad RPUSH k x; RPUSH k a; RPUSH k b; RPUSH k c; "
	for last, want := range map[string][]int{
		"RPUSH k d":     {2, 3},
		"bad RPUSH k d": {2},
		"LSET k 0 d":    {2},
		"DEL k":         {2},
	} {
		var got []int
		for i, c := range CondenseList(Key{}, newWorld(t).decided(traffic+last, Merge).Changes) {
			if c.condensed {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("before %s, the changes %v are condensed, want %v", last, got, want)
		}
	}
}

// condenseAll returns the changes with all neighbours joined that Condense can join.
func condenseAll(all []Change, byField bool) (changes []Change) {
	hadTTL := false
	for i, c := range all {
		hadTTL = hadTTL || c.FoundTTL()
		if i > 0 {
			if both, ok := Condense(&changes[len(changes)-1], &c, hadTTL, byField); ok {
				changes, c = changes[:len(changes)-1], both
			}
		}
		changes = append(changes, c)
	}
	return changes
}

// TestCondense: an undo gives the same string if writes that follow each other become one.
func TestCondense(t *testing.T) {
	plain, w := newWorld(t), newWorld(t)
	length := 0
	w.condense = func(k *Plan) []Change {
		changes := condenseAll(k.Changes, false)
		length = len(changes)
		return changes
	}
	w.run("SET n 5; bad DEL n; INCR n; INCR n; INCR n; SET n 1; SET n 2; merge")
	if length != 3 {
		t.Errorf("%d changes are left, want 3", length)
	}

	sameResults(t, plain, w, "SET n 5 PXAT 2000; bad DEL n; INCR n; at 2000; INCR n;")
	sameResults(t, plain, w, "MSET n 5 m 5; bad MSET n 1 m 1; SET n 2 & SET k 1; SET n 5;")
	for seed := range 200 {
		steps := pick(seed, 8, "INCR n", "INCR n", "SET n 3", "SET n 0 NX", "APPEND n 1", "bad INCR n", "bad DEL n")
		sameResults(t, plain, w, "SET n 5; bad DEL n;"+steps)
	}
}

// TestBatches: transactions that share keys give the same result in many batches as in one.
func TestBatches(t *testing.T) {
	plain, w := newWorld(t), newWorld(t)
	w.batchSize, w.continues = 2, true
	for _, between := range []string{"INCRBY n 100", "APPEND n 1", "p INCRBY n 7", "PEXPIREAT n 5000"} {
		round := "bad INCR n & INCR a; INCRBY n 10; " + between + "; INCRBY n 20; "
		sameResults(t, plain, w, "SET n 5; "+strings.Repeat(round, 5)+"merge p; ")
	}

	for seed := range 300 {
		w.batchSize, w.continues = 1+seed%3, seed%2 == 0
		history := "MSET n 0 a 0 b 0 c 0; bad SET b 1; " + pick(seed, 9,
			"bad INCR n & INCR a", "bad INCR n & SET b 7", "bad INCR c & RPUSH q x", "bad INCR n & HINCRBY h f 1",
			"bad MSET a 20 c 20", "bad INCR n", "INCRBY n 100", "SET b 50", "RPUSH q y", "p INCRBY n 1000")
		sameResults(t, plain, w, history+"merge p; ")
	}
}

// TestRewrite: what others do while a long stream is built is added to it, or needs a new verdict.
func TestRewrite(t *testing.T) {
	w := newWorld(t)
	for _, c := range []struct {
		policy          Policy
		meanwhile, want string
	}{
		{Keep, "", "PEXPIREAT"},
		{Keep, "XADD s 3-1 f c", ""},
		{Keep, "late 5000", ""},
		{Merge, "XADD s 3-1 f c; PERSIST s; at 5000", "XADD PERSIST"},
		{Merge, "XSETID s 9-9", ""},
		{Merge, "DEL s", ""},
	} {
		w.reset()
		w.run("XADD s 1-1 f a; XADD s 2-1 f b; PEXPIREAT s 5000; bad XDEL s 1-1")
		u := w.newUndo(c.policy, "bad")
		k := u.update("s")
		if k.Decide(c.policy); k.StreamLen() != 2 {
			t.Fatalf("the stream gets %d entries", k.StreamLen())
		}
		rewrite := k.BeginRewrite()
		w.run(c.meanwhile)
		u.update("s")

		var ops []string
		effects, _, ok := rewrite.Finish(w.now)
		for i := 0; ok && i < len(effects); i++ {
			ops = append(ops, effects[i].Op.String())
		}
		if got := strings.Join(ops, " "); got != c.want {
			t.Errorf("policy %d, %q: got %q, want %q", c.policy, c.meanwhile, got, c.want)
		}
	}
}

// TestStatesBetweenBatches: after each batch, the keys are as the older transactions have left
// them. An undo may be interrupted there.
func TestStatesBetweenBatches(t *testing.T) {
	w := newWorld(t)
	w.batchSize = 1
	for _, w.continues = range []bool{false, true} {
		w.reset()
		w.run(strings.Repeat("bad INCR n & RPUSH q x; INCRBY n 10; INCRBY n 10;", 4) + `merge =
			edits n {84 63 83}, edits q {list:4 list:3 list:3}, edits n {83 42 82}, edits q {list:3 list:2 list:2},
			edits n {82 21 81}, edits q {list:2 list:1 list:1}, edits n {81 nil 80}, edits q {list:1 nil nil}`)
		w.reset()
		w.run("p INCRBY n 100;" + strings.Repeat("bad INCR n & INCR n;", 3) + `merge p; merge =
			edits n {6 4 4}, edits n {4 2 2}, edits n {2 nil nil}`)
	}
}

// TestExpiryBetweenIncrements: batches don't sum increments between which the merged key expires.
func TestExpiryBetweenIncrements(t *testing.T) {
	w := newWorld(t)
	w.batchSize, w.continues = 1, true
	w.run(`SET n 5 PXAT 2000; bad PERSIST n & INCR a; bad INCR n & INCR a; INCRBY n 10; at 2000; INCRBY n 20;
		merge; GET n = 20`)
}

// TestDecideAgain: under the lock, a second trial goes on where it was, unless further transactions
// have to stay.
func TestDecideAgain(t *testing.T) {
	w := newWorld(t)
	w.run("bad INCR k & SET a 1; bad INCR k & SET b 1; bad INCR k; SET a 2")
	u := w.newUndo(Merge, "bad")
	b := Batch{All: make([]Transaction, 3), Numbers: []int{2, 1}}
	decide := func(meanwhile, want string) *trial {
		w.run(meanwhile)
		b.Plans = []*Plan{u.update("k"), u.update("a"), u.update("b")}
		w.must(b.Decide(Merge))
		if effects, _ := b.Plans[0].Writes(false); string(effects[0].Args[1]) != want {
			t.Errorf("after %q, k becomes %s, want %s", meanwhile, effects[0].Args[1], want)
		}
		return b.Plans[0].second
	}
	if decide("", "1") != decide("INCRBY k 10", "11") {
		t.Error("the second trial has begun again")
	}
	decide("SET b 2", "12")
}

// TestSummedIncrements: only others' increments of a string that exists without a TTL are summed.
// A row has the indexes of the changes whose amounts a later change adds.
func TestSummedIncrements(t *testing.T) {
	w := newWorld(t)
	for steps, want := range map[string][]int{
		"bad SET k 0; INCR k; bad INCR k; INCR k":      {1},
		"bad SET k 0; INCR k; bad SET k 5; INCR k":     nil,
		"bad SET k 0; INCR k; INCRBYFLOAT k 0.5":       nil,
		"bad SET k 0 PXAT 5000; INCR k; INCR k":        nil,
		"bad SET k 0; DEL k; INCR k; INCR k; INCR k":   {3},
		"bad HSET k 1 0; HINCRBY k 1 1; HINCRBY k 1 1": nil,
	} {
		changes := w.decided(steps, Merge).Changes
		sumIncrements(changes)
		var got []int
		for i, c := range changes {
			if c.undone.all {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", steps, got, want)
		}
	}
}

// TestSkippedIncrements: a batch does not run the increments that earlier batches have dealt with.
func TestSkippedIncrements(t *testing.T) {
	changes := newWorld(t).decided("bad SET k 0; INCR k; INCR k; INCR k; APPEND k 0; INCR k", Merge).Changes
	sumIncrements(changes)
	markSkips(changes, 1, len(changes))
	var skips []int
	for _, c := range changes {
		skips = append(skips, c.skipTo)
	}
	if !slices.Equal(skips, []int{0, 3, 3, 0, 0, 0}) || string(changes[3].numberBefore) != "0" {
		t.Errorf("the jumps are %v, and the sum begins at %s", skips, changes[3].numberBefore)
	}
}
