package command

import (
	"fmt"
	"math/rand/v2"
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
