package failover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

// operatorPatience is for how many looks in a row a status must give the same commands before the
// operator runs them. Most problems pass by themselves.
const operatorPatience = 8

// operator does what a status says, and nothing else. It lifts the fault that a problem names. If
// no problem names a fault that can be lifted, it runs the commands of a problem.
type operator struct {
	t      testing.TB
	host   proc.Host // where the commands run
	binary string    // of the tool kevy

	// lift ends a fault that the problem names, and reports whether there was one.
	lift func(problem) bool
	// warned is called after a plan has said what may be lost. The command began at the given time.
	warned func(began time.Time)

	advised map[string]int // for how many looks in a row, by the commands
	failed  map[string]int // how often in a row
	ran     int
	printed string // by the last command
}

// look reads the problems of all nodes, and does at most one thing.
func (o *operator) look(problems []problem) {
	o.t.Helper()
	if slices.ContainsFunc(problems, o.lift) {
		o.advised = nil
		return
	}

	advised, failed := map[string]int{}, map[string]int{}
	for _, p := range problems {
		if advice := strings.Join(p.Commands, "; "); advice != "" {
			advised[advice], failed[advice] = o.advised[advice]+1, o.failed[advice]
		}
	}
	o.advised, o.failed = advised, failed
	for _, p := range problems {
		if advice := strings.Join(p.Commands, "; "); advised[advice] >= operatorPatience {
			o.follow(p, advice)
			o.advised = nil
			return
		}
	}
}

// follow runs the commands of a problem. One may fail, because the group has changed meanwhile. It
// must not fail again and again while the status still gives it.
func (o *operator) follow(p problem, advice string) {
	o.t.Helper()
	for _, line := range p.Commands {
		words := strings.Fields(line)
		if words[0] == "kevy" {
			words = append(words, "--yes")
			words[0] = o.binary
		}
		began := time.Now()
		output, err := runOn(o.host, words[0], words[1:]...)
		logStep(o.t, "%s: the operator runs %s\n%s", p.Code, line, output)
		o.printed = output
		if strings.Contains(output, "What may be lost:") {
			o.warned(began)
		}
		if o.ran++; err != nil {
			if o.failed[advice]++; o.failed[advice] == 3 {
				o.t.Errorf("the advice for %q does not work: %v", p.Text, err)
			}
			return
		}
	}
	delete(o.failed, advice)
}
