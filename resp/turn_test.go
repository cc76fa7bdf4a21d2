package resp

import (
	"slices"
	"testing"
)

// Posted functions run in their order, a limited number in each turn, unless many requests have
// overtaken them.
func TestPostsTakeSeveralTurns(t *testing.T) {
	tr := &turn{sc: newScratch(0), mb: mailbox{wake: func() {}}}
	c := &Conn{t: tr}
	var ran []int
	for i := range 4 * turnPosts {
		c.Post(func() { ran = append(ran, i) })
	}
	for _, step := range []struct{ overtaken, want int }{
		{10 * overtakeBytes, turnPosts}, // these requests came before the posts
		{overtakeBytes, 2 * turnPosts},
		{overtakeBytes + 1, 4 * turnPosts},
	} {
		if !tr.mb.pending() {
			t.Fatalf("nothing is pending after %d functions", len(ran))
		}
		tr.overtaken = step.overtaken
		if tr.tasks(); len(ran) != step.want || !slices.IsSorted(ran) {
			t.Fatalf("%d functions have run, want %d in their order", len(ran), step.want)
		}
	}
	if tr.mb.pending() {
		t.Error("a task is left")
	}
}
