package rules

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
)

func TestByField(t *testing.T) {
	const accident = `SET k {"p":450,"s":10}; bad SET k {"p":0,"s":10}; SET k {"p":0,"s":9};`
	const pair = `MSET a {"p":1,"s":1} b {"p":1,"s":1}; bad MSET a {"p":0,"s":1} b {"p":0,"s":1};`
	stories(t, map[string]string{
		"JSON": accident + `fields = edits k.p {0 450 450}; GET k = {"p":450,"s":9};
			fields = nothing; merge = nothing`,
		"hash":           `HSET h p 450 s 10; bad HSET h p 0 s 10; HSET h p 0 s 9; fields = edits h.p; HGETALL h = p 450 s 9`,
		"JSON in a hash": `HSET h f {"p":1}; bad HSET h f {"p":0}; HSET h f {"p":0,"s":9}; fields = edits h.f.p`,
		"after a merge":  accident + `merge = overwritten k; SET k {"p":0,"s":8}; fields; GET k = {"p":450,"s":8}`,
		"taken back": accident + `fields; SET k {"p":450,"s":8}; fields undo1; GET k = {"p":0,"s":8};
			fields; GET k = {"p":450,"s":8}`,
		"a later plain undo keeps the repair": accident + `worse SET k {"p":0,"s":9,"x":1}; fields;
			merge worse = overwritten k; GET k = {"p":450,"s":9,"x":1}; fields worse; GET k = {"p":450,"s":9}`,
		"a later plain undo still counts": `HSET h p 1 n 0; bad HSET h p 0; worse HINCRBY h n 5; bad HINCRBY h n 2;
			HSET h p 0; fields; merge worse; HGETALL h = p 1 n 0`,
		"really changed": `SET k {"a":{"p":1,"q":1}}; bad SET k {"a":{"p":0,"q":0}}; SET k {"a":{"p":7,"q":0}};
			fields = edits k.a.q {0 1 1}, overwritten k.a.p {7 1 7}`,
		"changed and back":       accident + `SET k {"p":5,"s":9}; SET k {"p":0,"s":9}; fields = overwritten k.p still-bad`,
		"overlapping requests":   accident + `SET k {"p":450,"s":9}; SET k {"p":0,"s":8}; fields = overwritten k.p still-bad`,
		"changed after a repair": accident + `SET k {"p":450,"s":9}; SET k {"p":470,"s":8}; fields = nothing`,
		"a new hash": `bad HSET o item tea status new; HSET o item tea status paid; merge; fields;
			HGETALL o = item tea status paid`,
		"a new hash, saved in part": `bad HSET o item tea status new; bad PEXPIREAT o 5000; HINCRBY o seen 1;
			HSET o status paid; bad HSET o item x; fields; HMGET o item status seen = tea paid 1; PEXPIRETIME o = 5000`,
		"a counter in a new hash": `bad HSET h at x; bad HINCRBY h n 100; bad HINCRBY h own 2; HINCRBY h n 1; HSET h at y;
			HINCRBY h n 1; fields; HMGET h at n own = y 2 2`,
		"a new hash that nobody has saved": `bad HSET o item tea; fields; EXISTS o = 0`,
		"a new counter":                    `bad HINCRBY h n 100; HSET h at 1; fields; HGETALL h = at 1`,
		"a new object, saved as it was":    `bad SET k {"a":1}; SET k {"a":1}; fields = overwritten k no-former-value`,
		"a hash that outlives its TTL": `HSET h u 7 p 1; PEXPIREAT h 2000; bad HSET h p 0; bad PEXPIREAT h 6000; at 3000;
			PEXPIREAT h 7000; HSET h s 1; fields = overwritten h.p outlived; HMGET h u s = 7 1; PEXPIRETIME h = 7000`,
		"repaired by hand":      accident + `SET k {"p":450,"s":9}; fields = nothing`,
		"the present text":      `SET k {"p":1.50,"s":1}; bad SET k {"s":1,"p":0}; fields; GET k = {"s":1,"p":1.50}`,
		"no object":             `SET k [1,1]; bad SET k [0,1]; SET k [0,2]; fields = overwritten k`,
		"broken since":          accident + `SET k {"p":0; fields = overwritten k`,
		"one value saved again": `SET k old; bad SET k 1; SET k 1; fields = edits k; GET k = old`,
		"counted and saved":     `HSET h n 10; bad HSET h n 0; HINCRBY h n 1; HSET h n 1; fields; HGET h n = 11`,
		"named twice":           `HSET h p 1; bad HSET h p 0; HSET h p 5 p 0; fields = overwritten h.p still-bad`,
		"deleted since":         accident + `DEL k; fields = overwritten k; EXISTS k = 0`,
		"an obstacle":           accident + `old SET k {"p":0,"s":8}; fields = conflict k unnamed`,
		"a renewed session": `SET k {"p":1} PXAT 5000; bad SET k {"p":0} PXAT 6000; SET k {"p":0,"s":1} PXAT 7000;
			fields = edits k.p; PEXPIRETIME k = 7000`,
		"a session that outlives its TTL": `SET k {"p":1} PXAT 2000; bad SET k {"p":0} PXAT 6000; at 3000;
			SET k {"p":0} PXAT 7000; fields = overwritten k outlived; EXISTS k = 1`,
		"a field's TTL": `HSET h p 1; HPEXPIREAT h 4000 FIELDS 1 p; bad HSETEX h PXAT 5000 FIELDS 1 p 0;
			HSETEX h PXAT 6000 FIELDS 1 p 0; fields; HGET h p = 1; HPEXPIRETIME h FIELDS 1 p = 6000`,
		"a transaction":       pair + `SET b {"p":0,"s":2}; fields = edits a.p, edits b.p`,
		"a transaction stays": pair + `SET b {"p":7,"s":1}; fields; MGET a b = {"p":0,"s":1} {"p":7,"s":1}`,
		"only that transaction stays": pair + `bad MSET a {"p":0,"s":0} b {"p":0,"s":0}; SET b {"p":0,"s":7};
			fields; MGET a b = {"p":1,"s":0} {"p":1,"s":7}`,
	})
}

// modelPaths are the fields of the model's objects.
var modelPaths = []string{"a", "b", "n.a", "n.b", "n.m.a", "n.m.b"}

// modelValues are few, so that clients often write a value that the field has had. "" removes it.
var modelValues = []string{"", "0", "1.50", "9007199254740993", "9007199254740992", `"\u00e9"`, "null", `[1,{"a":2}]`}

// object has the values of modelPaths.
type object map[string]string

// text returns the members below a prefix as JSON.
func (o object) text(prefix string) string {
	members := map[string]json.RawMessage{}
	for _, path := range modelPaths {
		rest, below := strings.CutPrefix(path, prefix)
		if name, _, nested := strings.Cut(rest, "."); below && nested && members[name] == nil {
			members[name] = []byte(o.text(prefix + name + "."))
		} else if below && !nested && o[path] != "" {
			members[name] = []byte(o[path])
		}
	}

	// A fixed member before each one leaves only one place for a member that returns.
	var parts []string
	for _, name := range []string{"a", "n", "m", "b"} {
		parts = append(parts, `"_`+name+`":0`)
		if value := members[name]; value != nil {
			parts = append(parts, `"`+name+`":`+string(value))
		}
	}
	return "{" + strings.Join(parts, ",") + "}"
}

// layout is a way to store an object: a command that saves it, one that loads it, and its reply.
type layout func(o object) (save, load, reply string)

var layouts = []layout{
	func(o object) (save, load, reply string) { return "SET k " + o.text(""), "GET k", o.text("") },
	func(o object) (save, load, reply string) {
		a, b := "v"+o["a"], "v"+o["b"]
		return fmt.Sprint("HSET k a ", a, " b ", b, " n ", o.text("n.")), "HMGET k a b n", a + " " + b + " " + o.text("n.")
	},
}

// objectHistory lets clients load, change and save an object. want has for each field the last
// value that a good client has given it.
func objectHistory(r *rand.Rand, in layout) (history string, want object) {
	stored := object{}
	for _, path := range modelPaths {
		stored[path] = modelValues[r.IntN(len(modelValues))]
	}
	want = maps.Clone(stored)
	history, _, _ = in(stored)
	for range 2 + r.IntN(8) {
		client := []string{"bad", "shop", "admin"}[r.IntN(3)]
		for _, i := range r.Perm(len(modelPaths))[:r.IntN(4)] {
			path, value := modelPaths[i], modelValues[r.IntN(len(modelValues))]
			if client != "bad" && stored[path] != value {
				want[path] = value
			}
			stored[path] = value
		}
		save, _, _ := in(stored)
		history += "; " + client + " " + save
	}
	return history, want
}

// TestObjectModel compares an undo by field with a model, byte for byte, and checks its laws.
func TestObjectModel(t *testing.T) {
	w, count := newWorld(t), cmp.Or(*histories, 1000)
	if *histories == 0 && tier.InFull(t) {
		count = 100_000
	}
	for seed := 0; seed < count && !t.Failed(); seed++ {
		in := layouts[seed%len(layouts)]
		history, repaired := objectHistory(rand.New(rand.NewPCG(uint64(seed), 2)), in)
		_, load, want := in(repaired)
		expect := func(steps, want string) {
			if got := w.run(steps + ";" + load); got != want {
				t.Errorf("seed %d: %s\nafter %s\n got: %s\nwant: %s", seed, history, steps, got, want)
			}
		}

		w.reset()
		damaged := w.run(history + ";" + load)
		expect("fields", want)
		expect("fields", want)
		expect("merge", want)
		expect([]string{"keep", "merge", "fields"}[seed%3]+" undo1", damaged)
		expect("fields", want)

		w.reset()
		w.run(history + "; merge")
		if offered := w.repairable > 0; offered != (w.run(load) != want) {
			t.Errorf("seed %d: %s\nthe merge offers an undo by field: %t", seed, history, offered)
		}
		expect("fields", want)
	}
}

// TestLawsByField: also among all other commands, a second undo by field changes nothing, and
// taking it back gives the keys that it has found.
func TestLawsByField(t *testing.T) {
	w := newWorld(t)
	breaks := func(steps []string) bool {
		w.reset()
		w.run(strings.Join(steps, "; "))
		found := w.dump()
		w.run("fields")
		undone := w.dump()
		w.run("fields")
		again := w.dump()
		w.run("keep undo1 undo2")
		return again != undone || w.dump() != found
	}
	for seed := range cmp.Or(*histories, 1000) {
		if steps := randomHistory(seed); breaks(steps) {
			t.Errorf("seed %d: %s", seed, strings.Join(shrink(steps, breaks), "; "))
		}
	}
}

// TestTransactionsByField: the undo of MSETs of objects gives the same result however the
// batches are cut, and also after a plain merge.
func TestTransactionsByField(t *testing.T) {
	w, count := newWorld(t), cmp.Or(*histories, map[bool]int{false: 100, true: 500}[tier.All(t)])
	for seed := 0; seed < count && !t.Failed(); seed++ {
		r, stored := rand.New(rand.NewPCG(uint64(seed), 3)), [2]object{{}, {}}
		history := "MSET k0 " + stored[0].text("") + " k1 " + stored[1].text("")
		for i := range 2 + r.IntN(6) {
			path, k := modelPaths[r.IntN(3)], r.IntN(4)
			if k < len(stored) {
				stored[k][path] = fmt.Sprint(i)
				history += fmt.Sprintf("; SET k%d %s", k, stored[k].text(""))
				continue
			}
			stored[0][path], stored[1][path] = fmt.Sprint(-1-i), fmt.Sprint(-1-i)
			history += "; bad MSET k0 " + stored[0].text("") + " k1 " + stored[1].text("")
		}

		var results []string
		for i, undos := range []string{"fields", "fields", "fields", "fields; fields", "merge; fields"} {
			w.reset()
			w.batchSize, w.continues = i%3, i == 2
			results = append(results, w.run(history+";"+undos+"; MGET k0 k1"))
		}
		if len(slices.Compact(slices.Clone(results))) > 1 {
			t.Errorf("seed %d: %s\n%s", seed, history, strings.Join(results, "\n"))
		}
	}
}
