package history

import (
	"fmt"
	"slices"

	"github.com/kevydb/kevy/log"
)

// historyBreak returns the cursor where a shard's frames begin to belong to another history than
// those before. It returns false if all frames are of one history.
func (h *History) historyBreak(shard int) (log.Cursor, bool) {
	if shard >= len(h.joints) || h.joints[shard] == (log.Cursor{}) {
		return log.Cursor{}, false
	}
	return h.joints[shard], true
}

// checkOneHistory returns an error if the frames between two positions belong to two histories.
func (h *History) checkOneHistory(shard int, start, end uint64) error {
	at, ok := h.historyBreak(shard)
	if !ok {
		return nil
	}
	if pos, err := h.chains[shard].pos(at); err != nil || pos <= start || pos >= end {
		return err
	}
	return mixedHere(shard, at)
}

func mixedHere(shard int, at log.Cursor) error {
	return fmt.Errorf("%w: shard %d is a mixture of two histories: the frames from %s on do not continue those before",
		ErrDamaged, shard, at)
}

// removeForeignSets removes bases that don't match the log. These are snapshot sets that were taken
// in the later history, while the log has frames of the earlier history at their cursors.
func (h *History) removeForeignSets() {
	h.bases = slices.DeleteFunc(h.bases, func(b base) bool {
		for i, c := range b.cursors {
			at, ok := h.historyBreak(i)
			if !ok || b.set == nil || !c.Less(at) {
				continue
			}
			if ms, ok := h.timeBefore(i, at); ok && b.timeMS > ms {
				h.bad = append(h.bad, BadSet{b.set.ID, mixedHere(i, at)})
				return true
			}
		}
		return false
	})
}

// checkMixed checks the log that a plan folds, if an older kevy may have mixed two histories in it.
// It folds the log from the plan's base to the next snapshot set and compares the result with that
// set.
func (h *History) checkMixed(pl *Plan, m *Meter) error {
	// Only a later set can prove the frames. Without frames or without such a set there is nothing
	// to check.
	at := slices.IndexFunc(h.bases, func(b base) bool {
		return slices.Equal(b.cursors, pl.base.cursors) && (b.set == nil) == (pl.base.set == nil)
	})
	if !h.doubtful || pl.Frames == 0 || at < 0 || at+1 == len(h.bases) {
		return nil
	}

	// Frames of another history have valid checksums, so only the resulting keys show them.
	from, next := &h.bases[at], &h.bases[at+1]
	c, err := h.comparison(from, next)
	if err != nil {
		return err
	}
	r, err := c.all(m)
	if err != nil {
		return err
	}
	if r.Differs() {
		return fmt.Errorf("%w: the log from %s on does not lead to %s: an older kevy has mixed two histories in between; "+
			"states from that set on can be restored",
			ErrDamaged, from.name(), next.name())
	}
	return nil
}
