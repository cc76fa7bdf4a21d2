package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// TestWaits checks that an acknowledgement ends just the waits that it fulfills, each once.
func TestWaits(t *testing.T) {
	e, p := source(t)
	l := p.link(t)
	var ended []string
	begin := func(name string, goal Goal) *Wait {
		run(t, e, "SET", name, "v")
		return p.BeginWait(goal, 0, p.Dismissed(), func(n int, ok bool) {
			ended = append(ended, fmt.Sprint(name, " ", n, " ", ok))
		})
	}
	ack := func(w *Wait, durable uint64) {
		t.Helper()
		at := w.to[0]
		args := [][]byte{nil, []byte(l.id)}
		for _, n := range []uint64{at.Generation, at.Offset, durable, at.Generation, at.Offset} {
			args = append(args, fmt.Append(nil, n))
		}
		if err := p.Ack(args); err != nil {
			t.Fatal(err)
		}
	}
	want := func(want ...string) {
		t.Helper()
		if !slices.Equal(ended, want) {
			t.Fatalf("ended: %q, want %q", ended, want)
		}
		ended = nil
	}

	two, synced := begin("two", Goal{Replicas: 2}), begin("synced", Goal{Replicas: 1, Durable: true})
	first, second := begin("first", Goal{Replicas: 1}), begin("second", Goal{Replicas: 1})
	begin("third", Goal{Replicas: 1})
	ack(second, 0)
	want("first 1 true", "second 1 true")
	ack(second, synced.to[0].Offset)
	want("synced 1 true")
	first.End()
	two.End()
	want("two 1 true")

	before := p.Dismissed()
	p.Dismiss()
	want("third 0 false")
	p.BeginWait(Goal{Replicas: 1}, time.Hour, before, func(_ int, ok bool) { ended = append(ended, fmt.Sprint(ok)) })
	want("false")
	if len(p.waits) > 0 {
		t.Errorf("%d queues are left", len(p.waits))
	}
}
