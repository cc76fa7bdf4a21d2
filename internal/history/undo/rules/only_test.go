package rules

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
)

func TestOnlyPaths(t *testing.T) {
	const deploy = `SET k {"p":450,"d":5,"s":10}; bad SET k {"p":0,"d":0,"s":9};`
	const hash = `HSET h p 450 s 10; bad HSET h p 0 s 9;`
	stories(t, map[string]string{
		"one after the other": deploy + `only .p = edits k.p {0 450 450}; GET k = {"p":450,"d":0,"s":9}; only .p = nothing;
			only d; GET k = {"p":450,"d":5,"s":9}; fields = edits k.s; GET k = {"p":450,"d":5,"s":10}`,
		"both at once": deploy + `only .p .d; GET k = {"p":450,"d":5,"s":9}`,
		"taken back":   deploy + `only .p; keep undo1; GET k = {"p":0,"d":0,"s":9}; only .p = edits k.p`,
		"a later undo keeps the repair": deploy + `worse SET k {"p":0,"d":0,"s":1}; only .p; fields worse;
			GET k = {"p":450,"d":0,"s":9}`,
		"a plain undo keeps it too": deploy + `only .p; keep = mergeable k changed`,
		"what another undo has left": deploy + `SET k {"p":7,"d":0,"s":9}; SET k {"p":0,"d":0,"s":9}; fields;
			only .p = overwritten k.p still-bad {0 450 0}`,
		"a change that was undone": deploy + `worse SET k {"p":7,"d":0,"s":9}; keep worse;
			only .p = overwritten k.p still-bad`,
		"overlapping requests": deploy + `SET k {"p":450,"d":0,"s":9}; SET k {"p":0,"d":0,"s":8};
			only .p = overwritten k.p still-bad`,
		"spoiled again": deploy + `SET k {"p":500}; bad SET k {"p":0};
			only .p = edits k.p {0 500 500}, overwritten k.p changed {0 450 500}`,
		"below the path": `SET k {"a":{"x":1.50,"y":1}}; bad SET k {"a":{"y":0,"x":0},"b":1}; SET k {"a":{"y":7,"x":0},"b":1};
			only .a = edits k.a.x, overwritten k.a.y changed; GET k = {"a":{"y":7,"x":1.50},"b":1}`,
		"removed":       `SET k {"a":1,"p":2,"z":3}; bad SET k {"a":0,"z":3}; only .p; GET k = {"a":0,"p":2,"z":3}`,
		"added":         `SET k {"a":1}; bad SET k {"p":1,"a":0}; only .p; GET k = {"a":0}`,
		"a new object":  `SET k {}; bad SET k {"a":{"p":0}}; only .a.p = overwritten k.a.p no-former-value`,
		"a new key":     `bad SET k {"p":0}; bad SET j {"q":0}; only .p = overwritten k.p no-former-value`,
		"a deleted key": deploy + `bad DEL k; only .p = nothing`,
		"a renamed key": deploy + `RENAME k j; only .p = overwritten k.p moved`,
		"no JSON": `SET k p|i:1; bad SET k p|i:0; bad INCR n; bad RPUSH l x;
			only .p = overwritten k not-json {p|i:0 nil p|i:0}`,
		"an array": `SET k {"a":[1]}; bad SET k {"a":[0]}; only .a.p = overwritten k.a not-json;
			only .a = edits k.a`,
		"a field": hash + `HSET h p 0 s 8; only .p = edits h.p {0 450 450}; HGETALL h = p 450 s 8;
			fields = overwritten h.s`,
		"a counted field": hash + `HINCRBY h p 2; only .p; HGET h p = 452; only .p = nothing;
			fields = edits h.s, collision h.p counter`,
		"JSON in a field":   `HSET h f {"p":1,"s":1}; bad HSET h f {"p":0,"s":0}; only .f.p; HGET h f = {"p":1,"s":0}`,
		"the last field":    `HSET h a 1; bad HSET h p 0; HDEL h a; only .p = overwritten h.p no-former-value`,
		"deleted and saved": hash + `DEL h & HSET h s 8 & HSET h p 0; only .p; HMGET h p s = 450 8`,
		"a transaction": `MSET a {"p":1,"s":1} b {"p":1,"s":1}; bad MSET a {"p":0,"s":0} b {"p":0,"s":0}; only .p;
			fields; MGET a b = {"p":1,"s":1} {"p":1,"s":1}`,
		"past its former TTL": `SET k {"p":1} PXAT 2000; bad SET k {"p":0} PXAT 6000; at 3000; SET k {"p":0,"s":1} PXAT 7000;
			only .p; GET k = {"p":1,"s":1}; PEXPIRETIME k = 7000`,
		"a removed TTL": `SET k {"p":1} PXAT 2000; bad SET k {"p":0}; only .p; PEXPIRETIME k = -1; fields;
			PEXPIRETIME k = 2000`,
		"a field's TTL": `HSET h p 1; bad HSETEX h PXAT 5000 FIELDS 1 p 0; only .p; HGET h p = 1;
			HPEXPIRETIME h FIELDS 1 p = 5000`,
	})
}

// shop is an application that loads, changes and saves objects. The same random numbers make two
// shops do the same, whatever their prices are.
type shop struct {
	*world
	rng       *rand.Rand
	wrongLine func(o shopRecord) // of the deploy; may be nil
	history   []string

	// What the contract exempts, by key and field.
	noFormer, spoiled, changedSince map[string]bool
	removedSeen                     map[bool]bool // the deploy has removed .price, or for true .data.price
}

// shopRecord is an object of the shop.
type shopRecord map[string]int64

var (
	shopKeys   = []string{"json:1", "json:2", "hash:1", "hash:2", "field:1", "orm:1", "php:1"}
	shopFields = []string{"price", "discount"} // that the wrong line spoils
	wrongLines = []func(o shopRecord){
		func(o shopRecord) { o["price"], o["discount"] = 0, 0 },
		func(o shopRecord) { delete(o, "price") },
		func(o shopRecord) { o["price"], o["discount"] = -o["at"], -1 },
	}
)

func kindOf(key string) string { return key[:strings.IndexByte(key, ':')] }

// load returns nil for a missing key.
func (s *shop) load(key string) (o shopRecord) {
	var text string
	switch k := Lookup(s.keys.Logged, []byte(key)); {
	case !k.Exists:
		return nil
	case kindOf(key) == "hash" || kindOf(key) == "orm":
		o = shopRecord{}
		for _, id := range k.appendParts(nil) {
			o[id.Name], _ = strconv.ParseInt(k.read(id).Text, 10, 64)
		}
		return o
	case kindOf(key) == "field":
		text = k.read(Part{k.Type(), "data"}).Text
	default:
		text = strings.TrimPrefix(k.Summary().Text, "php")
	}
	s.must(json.Unmarshal([]byte(text), &o))
	return o
}

// save returns the commands that store an object, with a TTL unless that is 0.
func save(key string, o shopRecord, ttl int64) string {
	text, _ := json.Marshal(o)
	var pairs, gone []string
	for _, name := range slices.Sorted(maps.Keys(o)) {
		pairs = append(pairs, fmt.Sprint(name, " ", o[name]))
	}
	if _, has := o["price"]; !has {
		gone = []string{"HDEL " + key + " price"}
	}
	commands := map[string][]string{
		"json": {"SET " + key + " " + string(text)}, "php": {"SET " + key + " php" + string(text)},
		"field": {"HSET " + key + " data " + string(text)},
		"hash":  append([]string{"HSET " + key + " " + strings.Join(pairs, " ")}, gone...),
		"orm":   {"DEL " + key, "HSET " + key + " " + strings.Join(pairs, " ")},
	}[kindOf(key)]
	if ttl != 0 {
		commands = append(commands, fmt.Sprint("PEXPIREAT ", key, " ", ttl))
	}
	return strings.Join(commands, " & ")
}

func (s *shop) do(line string) {
	s.history = append(s.history, line)
	s.run(line)
}

// serve is one request of a client.
func (s *shop) serve(client, key string) {
	action, ttl := s.rng.IntN(10), int64(s.rng.IntN(2))*(s.now+s.rng.Int64N(60)+1)
	loaded := s.load(key)
	o := maps.Clone(loaded)
	switch {
	case o == nil:
		o = shopRecord{"price": 1000 * s.now, "discount": s.now, "stock": 100}
		for _, field := range shopFields {
			s.noFormer[key+field], s.spoiled[key+field] = client == "bad", false
			s.changedSince[key+field] = false
		}
	case action == 0:
		s.do(client + " DEL " + key)
		return
	case action == 1 && kindOf(key) == "hash" && client != "bad":
		s.do(client + " HINCRBY " + key + " price 3")
		return
	case action < 4 && client != "bad":
		field := shopFields[action%2]
		o[field] = 1000 * s.now
		s.changedSince[key+field] = s.changedSince[key+field] || s.spoiled[key+field]
	default:
		o["stock"]--
	}

	if o["at"] = s.now; client == "bad" && s.wrongLine != nil {
		s.wrongLine(o)
		_, had := loaded["price"]
		if _, has := o["price"]; !has && had && kindOf(key) != "php" {
			s.removedSeen[kindOf(key) == "field"] = true
		}
		for _, field := range shopFields {
			s.spoiled[key+field] = true
		}
	}
	s.do(strings.TrimSpace(client + " " + save(key, o, ttl)))
}

// open runs a whole history.
func (s *shop) open(seed int) {
	s.reset()
	s.rng, s.history = rand.New(rand.NewPCG(uint64(seed), 4)), nil
	s.noFormer = map[string]bool{}
	s.spoiled = map[string]bool{}
	s.changedSince = map[string]bool{}
	s.removedSeen = map[bool]bool{}
	keys := []string{shopKeys[s.rng.IntN(len(shopKeys))], shopKeys[s.rng.IntN(len(shopKeys))]}
	for _, key := range keys {
		s.serve("", key)
	}
	for range 2 + s.rng.IntN(14) {
		s.do(fmt.Sprint("at ", s.now+1+s.rng.Int64N(10)))
		s.serve([]string{"bad", "shop"}[s.rng.IntN(2)], keys[s.rng.IntN(2)])
	}
}

// state returns a key with its TTL. It leaves some fields out.
func (s *shop) state(key string, without ...string) string {
	o := s.load(key)
	for _, field := range without {
		delete(o, field)
	}
	return fmt.Sprint(o == nil, o, Lookup(s.keys.Logged, []byte(key)).TTL())
}

var listedKey = regexp.MustCompile(`overwritten (\w+:\d)`)

// repair undoes one field, and returns the keys that the result lists.
func (s *shop) repair(field string) (listed map[string]bool, report string) {
	report, listed = s.run("only ."+field+" .data."+field), map[string]bool{}
	for _, match := range listedKey.FindAllStringSubmatch(report, -1) {
		listed[match[1]] = true
	}
	return listed, report
}

// TestDeployModel compares the undo of a deploy's wrong line with the run of a deploy without it.
func TestDeployModel(t *testing.T) {
	got, want := &shop{world: newWorld(t)}, &shop{world: newWorld(t)}
	count := cmp.Or(*histories, map[bool]int{false: 200, true: 1000}[tier.All(t)])
	if *histories == 0 && tier.InFull(t) {
		count = 100_000
	}
	for seed := 0; seed < count && !t.Failed(); seed++ {
		got.wrongLine = wrongLines[seed%len(wrongLines)]
		got.open(seed)
		want.open(seed)
		fail := func(format string, args ...any) {
			t.Errorf("seed %d: %s\n%s", seed, fmt.Sprintf(format, args...), strings.Join(got.history, "\n"))
		}

		// The undo is taken back, and runs again.
		damaged := got.dump()
		_, first := got.repair("price")
		if got.run("keep undo1"); got.dump() != damaged {
			fail("the undo of %q is not taken back", first)
		}

		exempt := map[string]bool{}
		for i, field := range shopFields {
			before := got.states(field)
			listed, report := got.repair(field)
			maps.Copy(exempt, listed)
			for _, key := range got.names() {
				mayStay := got.noFormer[key+field] || got.changedSince[key+field] || kindOf(key) == "php"
				if listed[key] && !mayStay {
					fail("%s is listed without a reason: %s", key, report)
				}
				a, b := got.state(key, shopFields[i+1:]...), want.state(key, shopFields[i+1:]...)
				if a != b && !exempt[key] && !(seed%len(wrongLines) == 1 && got.lacksUnseen(key)) {
					fail("%s is %s, want %s: %s", key, a, b, report)
				}
			}
			if got.states(field) != before {
				fail("more than %s has changed: %s", field, report)
			}
			if again, text := got.repair(field); strings.Contains(text, "edits") || !maps.Equal(again, listed) {
				fail("%s, and then %s", report, text)
			}
		}
	}
}

// states returns the state of all keys without a field.
func (s *shop) states(without string) (all string) {
	for _, key := range s.names() {
		all += s.state(key, without)
	}
	return all
}

// lacksUnseen reports whether the deploy has created a key without a price, and has removed no
// price that kevy could see. No selected change has that path then, so the undo is refused.
func (s *shop) lacksUnseen(key string) bool {
	return s.noFormer[key+"price"] && !s.removedSeen[kindOf(key) == "field"]
}
