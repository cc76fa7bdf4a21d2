package replgroup

import (
	"testing"
	"time"
)

func TestUnfitSuccessorIsAProblem(t *testing.T) {
	usual := Progress{Limits: Limits{MaxMemory: 1000, Policy: "noeviction", Used: 500, Databases: 16}}
	simulate(t, 3, 1, func(w *world) {
		for want, change := range map[string]func(*Progress){
			"CONFIG SET maxmemory 1000":              func(p *Progress) { p.Limits.MaxMemory = 400 },
			"CONFIG SET maxmemory-policy noeviction": func(p *Progress) { p.Limits.Used, p.Limits.Policy = 990, "allkeys-lru" },
			"only 1 of the primary's 16 databases":   func(p *Progress) { p.Limits.Databases = 1 },
			"c:6379 has min-replicas-to-write 2":     func(p *Progress) { p.Limits.MinReplicas = 2 },
			"its snapshots fail":                     func(p *Progress) { p.Refusal = SnapshotsFail },
		} {
			w.each(func(m *machine) { m.state = usual })
			w.do(func() { change(&w.machines[2].state) })
			for _, m := range w.machines {
				w.hasProblem(m, want)
			}
		}

		// The keys fit the smaller machine, and the third node has an older kevy.
		w.do(func() { w.machines[1].state.Limits.MaxMemory, w.machines[2].state = 600, Progress{} })
		time.Sleep(time.Second)
		if problems := w.machines[0].node.Status().Problems; len(problems) > 0 {
			t.Errorf("the problems are %q", problems)
		}
	})
}

func TestBrokenLinkBetweenReplicasIsAProblem(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		w.cut(b, c)
		w.hasProblem(a, "gets no answer from")
		w.heal()
		w.settle()
	})
}
