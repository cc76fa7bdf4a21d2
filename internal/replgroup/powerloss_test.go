package replgroup

import (
	"testing"
	"time"
)

// restore gives a stopped node an old copy of its directory.
func (w *world) restore(m *machine, lost int) {
	w.cutPower(m, lost)
	w.do(func() { m.replaced = m.member.Incarnation })
}

// leaveOneOut stops all nodes. The last one has left the in-sync set a second before.
func (w *world) leaveOneOut() (a, b, c *machine) {
	a, b, c = w.three()
	time.Sleep(5 * time.Second)
	w.kill(c)
	w.writesResume(2 * time.Second)
	w.do(func() { w.mayLose = true })
	w.kill(a)
	w.kill(b)
	return a, b, c
}

func TestOldCopiesWaitForAPlan(t *testing.T) {
	for name, lose := range map[string]func(*world, *machine, int){
		"copies": (*world).restore, "snapshots that look like a power failure": (*world).cutPower,
	} {
		t.Log(name)
		simulate(t, 3, 1, func(w *world) {
			a, b, c := w.leaveOneOut()
			for _, m := range []*machine{a, b} {
				lose(w, m, len(m.frames)-1)
				w.start(m)
			}
			if a.replaced != 0 {
				w.staysUnchanged(5 * time.Second)
			}
			w.start(c)
			w.staysUnchanged(5 * time.Second)
			w.hasProblem(a, "kevy cluster recover")
			w.wantText(w.recoverAt(a).Risks, "those that it lacks are lost")
			w.settle()
			w.wantPrimary(c)
		})
	}
}

func TestGroupRestoredAsAWholeResumes(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		w.leaveOneOut()
		for _, m := range w.machines {
			w.restore(m, 0)
		}
		w.heal()
		w.settle()
	})
}
