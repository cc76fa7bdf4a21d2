package server

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
)

// modelKey is a key as clients see it. It maps "ttl", and "type/name" for the other parts, to their
// values.
type modelKey map[string]string

// typ returns the key's type, or "" if there is no key.
func (k modelKey) typ() string {
	for part := range k {
		if typ, _, ok := strings.Cut(part, "/"); ok {
			return typ
		}
	}
	return ""
}

// observe reads a key with ordinary commands.
func (c *client) observe(key string) modelKey {
	k := modelKey{}
	list := func(line string) []string { return strings.Fields(strings.Trim(c.do(line), "*[]")) }
	switch typ := c.do("TYPE " + key)[1:]; typ {
	case "none":
		return k
	case "hash":
		for pair := range slices.Chunk(list("HGETALL "+key), 2) {
			k["hash/"+pair[0]] = pair[1] + c.do("HPEXPIRETIME "+key+" FIELDS 1 "+pair[0])
		}
	case "zset":
		for pair := range slices.Chunk(list("ZRANGE "+key+" 0 -1 WITHSCORES"), 2) {
			k["zset/"+pair[0]] = pair[1]
		}
	case "set":
		for _, member := range list("SMEMBERS " + key) {
			k["set/"+member] = "in"
		}
	default:
		read := map[string]string{"string": "GET %s", "list": "LRANGE %s 0 -1", "stream": "XRANGE %s - +"}
		k[typ+"/"] = c.do(fmt.Sprintf(read[typ], key))
	}
	if ttl := c.do("PEXPIRETIME " + key); ttl != ":-1" {
		k["ttl"] = ttl
	}
	return k
}

// modelChange is what one command has done to one key.
type modelChange struct {
	undone        bool // its client is the one whose changes are undone
	verb          string
	before, after modelKey
}

// wipes reports whether the change deletes the key, perhaps to create it again.
func (ch *modelChange) wipes() bool {
	return ch.before.typ() != "" && (slices.Contains([]string{"DEL", "RENAME", "FLUSHDB"}, ch.verb) ||
		ch.after.typ() != "" && ch.after.typ() != ch.before.typ())
}

func (ch *modelChange) creates() bool {
	return ch.after.typ() != "" && (ch.before.typ() == "" || ch.wipes())
}

// touches reports whether the change touches a part.
func (ch *modelChange) touches(part string) bool {
	switch {
	case ch.before[part] != ch.after[part] || ch.wipes() && ch.before[part] != "":
		return true
	case ch.undone:
		return false
	case part == "ttl":
		return ch.wipes() || ch.after.typ() == "" || ch.verb == "SET" && ch.after["ttl"] == ""
	}
	return ch.wipes() || ch.creates() && !strings.HasPrefix(part, ch.after.typ()+"/")
}

// modelUndo applies the rules of PAST.UNDO to the changes of a key, one part at a time. It returns
// the key afterwards, and whether it has a conflict.
func modelUndo(changes []modelChange) (want modelKey, conflict bool) {
	now := changes[len(changes)-1].after
	parts, recreated, lastTTL := modelKey{}, false, ""
	for i, ch := range changes {
		maps.Copy(parts, ch.before)
		maps.Copy(parts, ch.after)
		recreated = recreated || i > 0 && changes[i-1].undone && ch.before.typ() == "" && !ch.undone
		if ch.after.typ() == "" {
			lastTTL = ch.before["ttl"]
		}
	}

	want = maps.Clone(now)
	if now.typ() == "" {
		want["ttl"] = lastTTL
	}
	for part := range parts {
		first := slices.IndexFunc(changes, func(ch modelChange) bool { return ch.undone && ch.touches(part) })
		if first < 0 {
			continue
		}
		former := changes[first].before[part]
		if !slices.ContainsFunc(changes[first:], func(ch modelChange) bool { return !ch.undone && ch.touches(part) }) {
			want[part] = former
		} else if former != now[part] && part != "ttl" {
			conflict = true
		}
	}

	maps.DeleteFunc(want, func(_, value string) bool { return value == "" })
	if want.typ() == "" {
		clear(want)
	}
	typ := want.typ()
	mixed := slices.ContainsFunc(slices.Collect(maps.Keys(want)), func(part string) bool {
		return part != "ttl" && !strings.HasPrefix(part, typ+"/")
	})
	if recreated || mixed {
		return now, conflict || !maps.Equal(want, now)
	}
	return want, conflict
}

// modelCommands has K and J for keys, M for a field or member, and N, I and T for a new number,
// stream ID and time. The commands of one type are together.
var modelCommands = [][]string{
	{"SET K N", "SET K N PXAT T", "SET K N KEEPTTL", "INCRBY K 1000000", "APPEND K 1"},
	{"HSET K M N", "HSET K M N M N", "HDEL K M", "HPEXPIREAT K T FIELDS 1 M", "HPERSIST K FIELDS 1 M"},
	{"SADD K M", "SADD K M", "SREM K M"},
	{"ZADD K N M", "ZADD K N M N M", "ZREM K M"},
	{"RPUSH K N", "LPUSH K N N", "LPOP K"},
	{"XADD K I f v"},
	{"DEL K", "PEXPIREAT K T", "PEXPIREAT K T", "PERSIST K", "RENAME J K", "DEL K J"},
}

// modelRun writes at random, and records the changes.
type modelRun struct {
	rnd     *rand.Rand
	keys    []string
	state   map[string]modelKey
	changes map[string][]modelChange
	number  int
}

// write runs one command. A key mostly gets the commands of one type.
func (m *modelRun) write(c *client, undone, record bool) {
	k := m.rnd.IntN(len(m.keys))
	family := k % len(modelCommands)
	if m.rnd.IntN(4) == 0 {
		family = min(m.rnd.IntN(2*len(modelCommands)), len(modelCommands)-1)
	}
	words := strings.Fields(modelCommands[family][m.rnd.IntN(len(modelCommands[family]))])
	if m.rnd.IntN(150) == 0 {
		words = []string{"FLUSHDB"}
	}
	for i, w := range words[1:] {
		m.number++
		if text, ok := map[string]string{
			"K": m.keys[k], "J": m.keys[(k+1)%len(m.keys)], "M": "m" + strconv.Itoa(m.rnd.IntN(3)),
			"N": strconv.Itoa(m.number), "I": strconv.Itoa(m.number) + "-1",
			"T": strconv.Itoa(9_000_000_000_000 + m.number),
		}[w]; ok {
			words[i+1] = text
		}
	}
	if strings.HasPrefix(c.words(words...), "-") {
		return
	}

	for _, key := range m.keys {
		if words[0] != "FLUSHDB" && !slices.Contains(words, key) {
			continue
		}
		ch := modelChange{undone, words[0], m.state[key], c.observe(key)}
		if m.state[key] = ch.after; record && (ch.wipes() || !maps.Equal(ch.before, ch.after)) {
			m.changes[key] = append(m.changes[key], ch)
		}
	}
}

// TestUndoAgainstModel: three clients write at random to all types, and one of them is undone part
// by part. The result is that of a model which knows only what the clients have seen.
func TestUndoAgainstModel(t *testing.T) {
	tier.Long(t)
	s := start(t, testOptions{databases: 2})
	clients := []*client{s.client(), s.client(), s.client()}
	changed, conflicts := 0, 0
	for seed := range 100 {
		m := modelRun{rnd: rand.New(rand.NewPCG(uint64(seed), 1)), state: map[string]modelKey{}}
		m.changes = map[string][]modelChange{}
		for i := range 6 {
			m.keys = append(m.keys, fmt.Sprintf("k%d:%d", seed, i))
		}
		name := "client" + strconv.Itoa(seed)
		for _, c := range clients {
			c.all("SELECT " + strconv.Itoa(seed%2))
		}
		c := clients[0]
		clients[2].all("CLIENT SETNAME " + name)
		for n := range 20 + 10*(1+seed%4) {
			who := m.rnd.IntN(len(clients))
			if n < 20 {
				who = 0
			}
			m.write(clients[who], who == 2, n >= 20)
		}

		digest := c.do("DEBUG DIGEST")
		r, err := c.Do("PAST.UNDO", "SINCE", "-1h", "CLIENT", name, "PARTIAL", "COUNT", "0")
		if err != nil || !r.IsAggregate() {
			t.Fatal(show(&r), err)
		}
		reply, keys := fieldsOf(&r), 0
		for key, changes := range m.changes {
			want, conflict := modelUndo(changes)
			if got := c.observe(key); !maps.Equal(got, want) {
				t.Fatalf("seed %d: %s is %v, want %v, after %v", seed, key, got, want, changes)
			}
			if conflict && !strings.Contains(show(reply["first-conflicts"]), key) {
				t.Fatalf("seed %d: no conflict of %s is reported, after %v", seed, key, changes)
			}
			keys, conflicts = keys+bit(!maps.Equal(want, m.state[key])), conflicts+bit(conflict)
		}
		if changed += keys; show(reply["keys"]) != ":"+strconv.Itoa(keys) {
			t.Fatalf("seed %d: %d keys have changed, but the reply is %s", seed, keys, show(&r))
		}

		// The same command has nothing left to do, and the undo can be undone.
		c.has("PAST.UNDO PARTIAL SINCE -1h CLIENT "+name, " keys :0 ")
		if keys > 0 {
			c.undo(keys, 0, "ID", string(reply["id"].Str))
		}
		c.want("DEBUG DIGEST", digest)
		c.all("DEL " + strings.Join(m.keys, " "))
	}
	if changed < 100 || conflicts < 100 {
		t.Errorf("only %d keys were changed and %d had conflicts", changed, conflicts)
	}
}
