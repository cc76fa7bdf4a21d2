package replgroup

import (
	"testing"
	"time"
)

const farAway = 300 * time.Millisecond

func TestSlowMember(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		leaves := func() {
			w.do(func() { c.roundTime = farAway })
			w.within(time.Minute, "the drop", func() bool { return !w.inSync(c) })
		}
		leaves()
		w.staysUnchanged(20 * time.Second)
		w.hasProblem(a, "c:6379 acknowledges writes far more slowly")
		w.hasProblem(b, "c:6379 acknowledges writes far more slowly")
		w.do(func() { c.roundTime = 0 })
		w.within(time.Minute, "the return", func() bool { return w.inSync(c) })

		// Slow writes are better than none.
		leaves()
		w.kill(b)
		w.writesResume(3 * time.Second)
	})
}

func TestEquallyDistantMembersStay(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		_, b, c := w.three()
		w.do(func() { b.roundTime, c.roundTime = farAway, farAway })
		w.staysUnchanged(30 * time.Second)
	})
}

// A large write takes both members longer than the primary's patience, and one a little more.
func TestLargeRoundDropsNobody(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, c := w.three()
		w.do(func() { b.noRounds, c.noRounds = true, true })
		w.staysUnchanged(6 * time.Second)
		w.wantHold(a, HoldWrites)
		w.do(func() { b.noRounds = false })
		w.staysUnchanged(2 * time.Second)
		w.do(func() { c.noRounds = false })
		w.staysUnchanged(15 * time.Second)
	})
}
