package cli

import (
	"fmt"
	"strings"

	"github.com/kevydb/kevy/internal/history/past"
)

// adviseEvict adds the command that works to a refusal for maxmemory, if the server knows that its
// policy can make the room.
func (u *undoTool) adviseEvict(err error, next undoRequest) error {
	if !strings.Contains(err.Error(), past.EvictAdvice) {
		return err
	}
	next.evict = true
	return fmt.Errorf("%w\n%s", err, strings.TrimSpace(u.nextStep("make room by evicting keys", next)))
}

// toEvict says how much a plan with --evict expects to evict.
func (t *undoText) toEvict() {
	if t.ToEvict > 0 {
		t.printf("\nTo make room, maxmemory-policy will evict about %s with %.1f MB.\n",
			counted(t.ToEvict, "key"), float64(t.ToEvictBytes)/(1<<20))
	}
}

// evicted says what was evicted while an undo with --evict ran.
func (t *undoText) evicted() {
	switch {
	case t.Evicted == 0:
		t.WriteString("No key was evicted.\n")
	case t.OwnEvicted == 0:
		t.printf("Evicted %s, and none of the undo's own.\n", counted(t.Evicted, "key"))
	default:
		t.printf("Evicted %s, with %d of the undo's own:\n", counted(t.Evicted, "key"), t.OwnEvicted)
		t.table(len(t.FirstOwnEvicted), t.OwnEvicted, func(i int) string {
			return fmt.Sprintf("db %d\t%q", t.FirstOwnEvicted[i].DB, t.FirstOwnEvicted[i].Key)
		})
	}
}
