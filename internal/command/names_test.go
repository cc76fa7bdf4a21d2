package command

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestManyNames compares a request that repeats some of its many names with one request for each
// name. The replies must add up, and the keys must be equal.
func TestManyNames(t *testing.T) {
	r := rand.New(rand.NewPCG(4, 9))
	whole, single := newHarness(t, 1), newHarness(t, 1)
	for _, n := range []int{fewNames, fewNames + 1, 31, 32, 700} {
		for _, c := range []struct{ head, item string }{
			{"SADD s", "name"},
			{"SREM s", "name"},
			{"HSET h", "name number"},
			{"HDEL h", "name"},
			{"ZADD z CH", "number name"},
			{"ZADD z GT CH", "number name"},
			{"ZREM z", "name"},
		} {
			request, sum := c.head, 0
			for range n {
				name, number := fmt.Sprint("m", r.IntN(n)), fmt.Sprint(r.IntN(1e9))
				item := strings.NewReplacer("name", name, "number", number).Replace(c.item)
				request += " " + item
				reply, _ := strconv.Atoi(strings.Trim(single.exec(fields(c.head+" "+item)), ":\r\n"))
				sum += reply
			}
			if got := whole.exec(fields(request)); got != fmt.Sprintf(":%d\r\n", sum) || whole.digest() != single.digest() {
				t.Fatalf("%s with %d names: reply %q, want %d, or the keys differ", c.head, n, got, sum)
			}
		}
	}
}

// TestNamesInLargeHash names present, missing and repeated fields of a hash that is large enough
// for prefetchNames.
func TestNamesInLargeHash(t *testing.T) {
	h, fill := newHarness(t, 1), []string{"HSET", "h"}
	for i := range 10_000 {
		fill = append(fill, fmt.Sprint("f", i), "v")
	}
	h.run(fill...)
	for _, c := range [][2]string{
		{"HSET h f1 a f2 b new c f1 longer-than-its-block-was f2 d", ":1"},
		{"HDEL h f3", ":1"},
		{"HMGET h f1 f2 f3 f4 new", "*5 $25 longer-than-its-block-was $1 d $-1 $1 v $1 c"},
	} {
		if got := strings.Join(strings.Fields(h.exec(fields(c[0]))), " "); got != c[1] {
			t.Errorf("%s: %s, want %s", c[0], got, c[1])
		}
	}
}

// TestNamesInLargeSet is TestNamesInLargeHash for a set. Its integers are not where prefetchNames
// looks for them.
func TestNamesInLargeSet(t *testing.T) {
	h, fill := newHarness(t, 1), []string{"SADD", "s", "7", "8"}
	for i := range 20_000 {
		fill = append(fill, fmt.Sprint("m", i))
	}
	h.run(fill...)
	for _, c := range [][2]string{
		{"SADD s m1 7 new 9 new m2", ":2"},
		{"SREM s m3 8 missing 10 new m3", ":3"},
		{"SMISMEMBER s m1 m3 7 8 9 new", "*6 :1 :0 :1 :0 :1 :0"},
	} {
		if got := strings.Join(strings.Fields(h.exec(fields(c[0]))), " "); got != c[1] {
			t.Errorf("%s: %s, want %s", c[0], got, c[1])
		}
	}

	// Some members are the first of their leaf.
	for members := range slices.Chunk(fill[4:], 500) {
		want := ":0\r\n"
		if members[0] == "m0" {
			want = ":1\r\n" // m3
		}
		if got := h.exec(fields("SADD s " + strings.Join(members, " "))); got != want {
			t.Fatalf("SADD from %s on: %q", members[0], got)
		}
	}
}
