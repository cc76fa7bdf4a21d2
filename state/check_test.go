package state

import (
	"fmt"
	"testing"

	"github.com/kevydb/kevy/log/effect"
)

// TestCheckFindsWrongCounts changes one stored count at a time.
func TestCheckFindsWrongCounts(t *testing.T) {
	ks := New(1)
	defer ks.Release()
	for i := range 1000 {
		name := fmt.Sprint("element", i)
		mustFold(t, ks, eff(effect.RPush, "list", name))
		mustFold(t, ks, eff(effect.SAdd, "set", name))
		mustFold(t, ks, eff(effect.HSet, "hash", name, "v"))
		mustFold(t, ks, eff(effect.ZAdd, "zset", "1", name))
		mustFold(t, ks, eff(effect.XAdd, "stream", fmt.Sprint("1-", i), "f", "v"))
	}
	mustFold(t, ks, eff(effect.XGroup, "CREATE", "stream", "g", "0-0", "ENTRIESREAD", "0", "MKSTREAM"))
	mustFold(t, ks, eff(effect.XGroup, "CREATECONSUMER", "stream", "g", "c"))

	head := func(key string) []uint64 {
		e, _ := ks.Lookup([]byte(key))
		return ks.a.Words(headOf(ks.a, e.ref), e.Type().ops().headWords)
	}
	stream := Stream{a: ks.a, w: head("stream")}
	group, _ := stream.Group([]byte("g"))
	consumer, _ := group.Consumer([]byte("c"))

	for name, count := range map[string]*uint64{
		"elements of a list":            &head("list")[listCount],
		"bytes of a list":               &head("list")[listBytes],
		"members of a set":              &head("set")[setCount],
		"fields of a hash":              &head("hash")[hashCount],
		"members of a sorted set":       &head("zset")[zsetCount],
		"entries of a stream":           &stream.w[streamLen],
		"groups of a stream":            &stream.w[streamGroupCount],
		"pending entries of a group":    &group.w[groupPending],
		"consumers of a group":          &group.w[groupConsumerCount],
		"pending entries of a consumer": &consumer.w[consumerCount],
		"sum of the index":              &ks.idx.sum,
	} {
		mustCheck(t, ks)
		*count++
		if ks.Check() == nil {
			t.Errorf("Check accepts a wrong count: %s", name)
		}
		*count--
	}
}

func TestViewCheck(t *testing.T) {
	for name, lost := range map[string]*effect.Effect{
		"new key":   eff(effect.Set, "b", "v"),
		"overwrite": eff(effect.Set, "a", "w"), // the number of keys stays right
	} {
		t.Run(name, func(t *testing.T) {
			ks := New(1)
			defer ks.Release()
			mustFold(t, ks, eff(effect.Set, "a", "v"))
			before := ks.View()
			defer before.Close()

			mustFold(t, ks, lost)
			ks.ord.pending.n = 0 // the change never reaches a leaf
			after := ks.View()
			defer after.Close()

			if err := before.Check(); err != nil {
				t.Error(err)
			}
			if after.Check() == nil {
				t.Error("Check accepts a view whose order has missed a change")
			}
		})
	}
}
