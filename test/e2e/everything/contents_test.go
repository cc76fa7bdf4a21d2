package everything

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// contents has a hash of the value and the TTL of each key, by "DATABASE KEY". It is read with
// plain commands, so it does not depend on kevy's own digests.
type contents map[string][sha256.Size]byte

// client fails the test if its connection fails.
type client struct {
	wire.Client
	t *testing.T
}

func dial(t *testing.T, addr string) client {
	t.Helper()
	c := wire.DialT(t, addr)
	c.Timeout = wait.Limit
	return client{c.For(t), t}
}

// all sends commands in pipelines, and returns their replies.
func (c client) all(commands []command) (replies []wire.Reply) {
	c.t.Helper()
	for some := range slices.Chunk(commands, 500) {
		var batch [][][]byte
		for _, one := range some {
			batch = append(batch, wire.Bytes(one...))
		}
		got, err := c.Conn.Pipeline(batch)
		must(c.t, err)
		replies = append(replies, got...)
	}
	return replies
}

func contentsOf(t *testing.T, addr string) contents {
	t.Helper()
	c, all := dial(t, addr), contents{}
	for db := range databases {
		c.Do("SELECT", strconv.Itoa(db))
		keys := c.Do("KEYS", "*").Elems
		if n, _ := c.Do("DBSIZE").Int(); int(n) != len(keys) {
			t.Fatalf("%s, database %d: KEYS finds %d keys, and DBSIZE says %d", addr, db, len(keys), n)
		}

		var reads []command
		for _, key := range keys {
			reads = append(reads, command{"GET", key.Text()}, command{"PEXPIRETIME", key.Text()})
		}
		replies := c.all(reads)
		for i, key := range keys {
			value := c.valueOf(key.Text(), &replies[2*i])
			all[fmt.Sprint(db, " ", key.Text())] = sha256.Sum256(slices.Concat(value, replies[2*i+1].Raw))
		}
	}
	return all
}

// valueOf returns the value of a key in a form that is the same on all servers. got is the reply to
// GET.
func (c client) valueOf(key string, got *wire.Reply) []byte {
	kind, _, _ := strings.Cut(key, ":")
	if kind == "any" {
		kind = c.Do("TYPE", key).Text()
	}
	switch kind {
	case "list":
		return c.Do("LRANGE", key, "0", "-1").Raw
	case "zset":
		return c.Do("ZRANGE", key, "0", "-1", "WITHSCORES").Raw
	case "hll":
		return c.Do("PFCOUNT", key, "no such key").Raw // with one key, Redis would store the count
	case "set", "ints":
		return []byte(strings.Join(sorted(c.Do("SMEMBERS", key)), " "))
	case "hash":
		fields := sorted(c.Do("HKEYS", key))
		values := c.Do(slices.Concat(command{"HMGET", key}, fields)...)
		ttls := c.Do(slices.Concat(command{"HPEXPIRETIME", key, "FIELDS", strconv.Itoa(len(fields))}, fields)...)
		return slices.Concat([]byte(strings.Join(fields, " ")), values.Raw, ttls.Raw)
	case "stream":
		return c.stream(key)
	}
	return got.Raw
}

// stream returns the entries of a stream, and its pending ones without their idle times.
func (c client) stream(key string) []byte {
	value := c.Do("XRANGE", key, "-", "+").Raw
	if len(c.Do("XINFO", "GROUPS", key).Elems) == 0 {
		return value
	}
	value = append(value, c.Do("XPENDING", key, "g").Raw...)
	for _, pending := range c.Do("XPENDING", key, "g", "-", "+", "10000000").Elems {
		const id, consumer, deliveries = 0, 1, 3
		for _, i := range []int{id, consumer, deliveries} {
			value = append(value, pending.Elems[i].Raw...)
		}
	}
	return value
}

func sorted(r *wire.Reply) (texts []string) {
	for _, e := range r.Elems {
		texts = append(texts, e.Text())
	}
	slices.Sort(texts)
	return texts
}

// check fails the test unless a server has these contents.
func (want contents) check(t *testing.T, name, addr string) {
	t.Helper()
	got := contentsOf(t, addr)
	var wrong []string
	for key, sum := range want {
		if got[key] != sum {
			wrong = append(wrong, key)
		}
	}
	if len(wrong) > 0 || len(got) != len(want) {
		t.Fatalf("%s has %d keys, want %d; %d are missing or differ, such as %q",
			name, len(got), len(want), len(wrong), wrong[:min(5, len(wrong))])
	}
}
