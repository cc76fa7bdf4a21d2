package engine

import (
	"fmt"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Amend adds a few effects on the key that was added last. They are logged in the same group, and
// are folded under the lock, after the key's new value is visible. So Verify can bring that value
// up to date. They get no old values and no keyspace events. undo[i], if it exists, is to
// effects[i] what the argument of Batch.Attach is.
//
// REQUIRES: Verify is running; Spare is nil; the effects fold on the new value.
func (g *LargeGroup) Amend(effects []effect.Effect, undo [][]byte) {
	p := g.last
	for i, ef := range effects {
		ef.DB = p.runs[len(p.runs)-1].db
		planned := command.Planned{Shard: p.sh.id, Effect: ef}
		if i < len(undo) && g.by.named {
			planned.Undo = undo[i]
		}
		p.amendments = append(p.amendments, planned)
	}
}

// encodeAmendments adds the frames of the part's amendments, and asks for the memory to fold them.
// REQUIRES: the shard's lock is held.
func (p *largePart) encodeAmendments() error {
	if len(p.amendments) == 0 {
		return nil
	}
	db, before := int(p.amendments[0].Effect.DB), p.frames.Size()
	var need state.Need
	for i := range p.amendments {
		a := &p.amendments[i]
		p.frames.AppendWithUndo(&a.Effect, a.Undo)
		need.Add(p.sh.dbs.In(db), &a.Effect)
	}
	need.Bytes += int(p.frames.Size() - before)
	return p.sh.dbs.ReserveIn(db, &need)
}

// foldAmendments folds the part's amendments. REQUIRES: the shard's lock is held, and the part's
// values are published.
func (p *largePart) foldAmendments() {
	for i := range p.amendments {
		ef := &p.amendments[i].Effect
		p.sh.noteChange(ef)
		if p.sh.dbs.Fold(ef) != nil {
			crash(fmt.Errorf("engine: an amendment does not fold: %s", ef.Op))
		}
	}
}
