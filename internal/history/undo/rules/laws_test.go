package rules

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
)

var histories = flag.Int("rules.histories", 0, "random histories; 0 is 2,000, or 20,000 with TESTS=all")

// TestLaws checks both laws on random histories. A failure shows its history without needless
// steps.
func TestLaws(t *testing.T) {
	count := *histories
	if count == 0 {
		count = map[bool]int{false: 2000, true: 20_000}[tier.All(t)]
	}
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // the heap is tiny, and all of it is garbage
	w := newWorld(t)
	check := func(steps []string) string { return w.brokenLaw(strings.Join(steps, "; ")) }

	failures, known := 0, w.readHistories("known_exceptions.txt")
	for seed := range count {
		steps := randomHistory(seed)
		if check(steps) == "" {
			continue
		}
		failures++
		steps = shrink(steps, func(steps []string) bool { return check(steps) != "" })
		if history := strings.Join(steps, "; "); !slices.Contains(known, history) {
			t.Errorf("seed %d: %s\n%s", seed, history, check(steps))
		}
		if failures == 30 {
			t.Fatal("too many histories break a law")
		}
	}
	t.Logf("%d of %d histories break a law", failures, count)
}

// shrink removes steps, and commands of transactions, as long as the history still fails.
func shrink(steps []string, fails func([]string) bool) []string {
	for i, step := range steps {
		rest := strings.TrimPrefix(step, "bad ")
		commands := strings.Split(rest, " & ")
		tries := [][]string{nil}
		for j := 0; j < len(commands) && len(commands) > 1; j++ {
			fewer := strings.Join(slices.Concat(commands[:j], commands[j+1:]), " & ")
			tries = append(tries, []string{strings.TrimSuffix(step, rest) + fewer})
		}
		for _, try := range tries {
			if shorter := slices.Concat(steps[:i], try, steps[i+1:]); fails(shorter) {
				return shrink(shorter, fails)
			}
		}
	}
	return steps
}

// TestHardHistories checks both laws on histories that few random ones are like. In each, a rule
// that looks only at its own part would break a law.
func TestHardHistories(t *testing.T) {
	w := newWorld(t)
	for _, history := range w.readHistories("hard_histories.txt") {
		if broken := w.brokenLaw(history); broken != "" {
			t.Errorf("%s\n%s", history, broken)
		}
	}
}

// TestKnownExceptions keeps the list of the histories that break a law up to date.
func TestKnownExceptions(t *testing.T) {
	w := newWorld(t)
	for _, history := range w.readHistories("known_exceptions.txt") {
		if w.brokenLaw(history) == "" {
			t.Errorf("the laws hold now, so move this to hard_histories.txt: %s", history)
		}
	}
}

// readHistories returns the lines of a file in testdata.
func (w *world) readHistories(name string) []string {
	all, err := os.ReadFile("testdata/" + name)
	w.must(err)
	return strings.Split(strings.TrimSpace(string(all)), "\n")
}

// brokenLaw says how a history breaks one of two laws, or returns "": the same undo again changes
// nothing, and Merge after Keep gives what Merge alone gives.
func (w *world) brokenLaw(history string) string {
	reports, keys := map[string]string{}, map[string]string{}
	for _, policy := range []string{"merge", "overwrite", "keep"} {
		w.reset()
		reports[policy], keys[policy] = w.run(history+";"+policy), w.dump()
		if again := w.run(policy); w.dump() != keys[policy] {
			return fmt.Sprintf("%s = %s; %s = %s", policy, reports[policy], policy, again)
		}
	}
	if then := w.run("merge"); w.dump() != keys["merge"] {
		return fmt.Sprintf("keep = %s; merge = %s; but merge alone = %s", reports["keep"], then, reports["merge"])
	}
	return ""
}

// TestUndoOfUndo: taking an undo back gives the keys that it has found, under every policy.
func TestUndoOfUndo(t *testing.T) {
	w := newWorld(t)
	for seed := range 600 {
		history, policy := strings.Join(randomHistory(seed), "; "), []string{"keep", "merge", "overwrite"}[seed%3]
		w.reset()
		w.run(history)
		want := w.dump()
		if report := w.run(policy + "; keep undo1"); w.dump() != want {
			t.Errorf("%s; %s; keep undo1 = %s", history, policy, report)
		}
	}
}
