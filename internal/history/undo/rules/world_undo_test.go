package rules

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/jsonfield"
)

// testUndo is one undo in a world.
type testUndo struct {
	*world
	policy  Policy
	clients []string // whose changes match
	values  bool     // the report shows values
	plans   map[string]*Plan
	read    map[string]int // how many bytes of each key's changes its plan has
	report  []string
}

// undo takes back the changes of some clients. It returns the report, or "nothing":
//
//	edits h.f                  the field f of h changes; also "h.ttl", "h" for a value, "key h"
//	expires k                  k is deleted, because its former TTL has passed
//	conflict h.f overflow      with its cause; it begins with "mergeable" if Merge resolves it
//	overwritten k, collision k counter
//	2 stay                     transactions
//
// With values, each part is followed by {found former merged}.
func (w *world) undo(policy Policy, clients []string, values bool) string {
	u := w.newUndo(policy, clients...)
	u.values = values
	keysOf := map[int][]string{} // by transaction
	for _, key := range w.names() {
		for _, c := range u.update(key).Changes {
			if c.Transaction != 0 && c.IsOpen() {
				keysOf[c.Transaction] = append(keysOf[c.Transaction], key)
			}
		}
	}
	staying := u.takeBackTransactions(keysOf)
	for _, key := range slices.Sorted(maps.Keys(u.plans)) {
		u.plans[key].Decide(policy)
		u.write(u.plans[key], 0)
	}
	if staying > 0 {
		u.report = append(u.report, fmt.Sprint(staying, " stay"))
	}
	return cmp.Or(strings.Join(u.report, ", "), "nothing")
}

// undoOnly is undo for some paths.
func (w *world) undoOnly(paths []string, values bool) string {
	defer func() { w.only, w.byField = nil, false }()
	for _, text := range paths {
		path, err := jsonfield.ParsePath(text)
		w.must(err)
		w.only, w.byField = append(w.only, &OnlyPath{Path: path}), true
	}

	// The paths first see all keys.
	first := w.newUndo(Merge, "bad")
	for _, key := range w.names() {
		w.must(first.update(key).Release())
	}
	w.undos--
	return w.undo(Merge, []string{"bad"}, values)
}

func (w *world) newUndo(policy Policy, clients ...string) *testUndo {
	w.undos++
	w.repairable = 0
	w.memory.Reset()
	return &testUndo{world: w, policy: policy, clients: clients, plans: map[string]*Plan{}, read: map[string]int{}}
}

// unpack returns the plan of a key with all its changes, of which it has not run the new ones.
func (u *testUndo) unpack(key string) *Plan {
	k := cmp.Or(u.plans[key], &Plan{Key: []byte(key), Keys: &u.keys, Memory: &u.memory, ByField: u.byField})
	k.Only = u.only
	for rest := u.changes[key][u.read[key]:]; len(rest) > 0; {
		var c Change
		rest = c.Unpack(rest, k.Key, &u.memory.Args)
		if from := u.frames[c.ID.Offset]; slices.Contains(u.clients, from.client) && c.Role == Other && !c.copyAdds {
			c.Role = Matching
			if u.only == nil {
				c.Transaction = from.transaction
			}
		}
		k.Changes = append(k.Changes, c)
	}
	if u.condense != nil && u.read[key] == 0 {
		k.Changes = u.condense(k)
	}
	return k
}

// update returns the plan of a key, which is up to date.
func (u *testUndo) update(key string) *Plan {
	k := u.unpack(key)
	if u.read[key] == 0 && !u.byField && u.policy != Overwrite && MayCarryDamage(k.Changes) {
		u.probe(k)
	}
	u.plans[key], u.read[key] = k, len(u.changes[key])
	u.must(k.Update(u.now))
	return k
}

// probe counts the key of a new plan if it is repairable. It leaves the plan as it is.
func (u *testUndo) probe(k *Plan) {
	defer func(was bool) { u.keys.InPlace = was }(u.keys.InPlace)
	u.keys.InPlace = false
	probe := Plan{Key: k.Key, Keys: k.Keys, Memory: k.Memory, Changes: slices.Clone(k.Changes)}
	repairable, err := probe.Repairable(u.now)
	if u.must(err); repairable {
		u.repairable++
	}
}

// takeBackTransactions writes the batches, and returns how many transactions stay.
func (u *testUndo) takeBackTransactions(keysOf map[int][]string) (staying int) {
	all, newestFirst := make([]Transaction, u.groups+1), slices.Sorted(maps.Keys(keysOf))
	slices.Reverse(newestFirst)
	for numbers := range slices.Chunk(newestFirst, cmp.Or(u.batchSize, len(all))) {
		b := &Batch{All: all, Numbers: numbers}
		for _, key := range u.names() {
			if slices.ContainsFunc(numbers, func(n int) bool { return slices.Contains(keysOf[n], key) }) {
				b.Plans = append(b.Plans, u.update(key))
			}
		}
		u.must(b.Decide(u.policy))
		staying += b.Close(u.policy)
		u.groups++
		for _, k := range b.Plans {
			k.Bundle = 1
			u.write(k, u.groups)
		}
	}
	return staying
}

// write reports a key that is decided, and applies its effects.
func (u *testUndo) write(k *Plan, transaction int) {
	effects, pieces := k.Writes(true)
	if k.ChangesKey() && k.Expired() {
		u.report = append(u.report, "expires "+string(k.Key))
	} else if k.ChangesKey() {
		u.describe("edits", k, slices.Collect(k.Edits))
	}
	if k.Waiting() == 0 {
		r := k.Review(u.policy)
		u.describe("conflict", k, r.Conflicts)
		u.describe("overwritten", k, r.Overwritten)
		u.describe("collision", k, r.Collisions)
	}
	if k.Waiting() > 0 && u.continues {
		k.Continue()
	} else {
		u.must(k.Release())
		delete(u.plans, string(k.Key))
		delete(u.read, string(k.Key))
	}

	id := u.newFrame(fmt.Sprint("undo", u.undos))
	u.frames[id.Offset].transaction = transaction
	for i, e := range effects {
		c := Change{ID: id, Command: UndoCommand, Effect: e}
		if i < len(pieces) {
			c.Record = pieces[i]
		}
		u.observe(c)
	}
}

// describe adds findings of one kind to the report.
func (u *testUndo) describe(kind string, k *Plan, findings []Finding) {
	for _, f := range findings {
		words := []string{kind, string(k.Key)}
		if f.Mergeable {
			words[0] = "mergeable"
		}
		switch id := f.Part(); {
		case id == nil:
			words[1] = "key " + words[1]
		case *id == TTLPart:
			words[1] += ".ttl"
		case id.Name != "":
			words[1] += "." + id.Name
		}
		words[1] += f.Path()
		if f.Cause != "" {
			words = append(words, string(f.Cause))
		}
		if u.values {
			found, former, merged := f.Values()
			words = append(words, fmt.Sprintf("{%s %s %s}", show(found), show(former), show(merged)))
		}
		if u.values && f.Reason != nil {
			words = append(words, "("+f.Detail()+")")
		}
		u.report = append(u.report, strings.Join(words, " "))
	}
}

// show returns a value in one word, such as "Ada", "list:3", or "@2000" for a TTL.
func show(v Value) string {
	switch {
	case !v.Exists:
		return "nil"
	case v.Collection != nil:
		return fmt.Sprint(v.Collection.Type, ":", v.Collection.Len)
	case v.TTL != 0:
		return fmt.Sprint(v.Text, "@", v.TTL)
	}
	return v.Text
}
