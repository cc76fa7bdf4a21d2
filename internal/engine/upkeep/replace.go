package upkeep

import (
	"fmt"

	"github.com/kevydb/kevy/internal/engine/diskbudget"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/snapshot"
)

// Replacement holds the maintenance lock while a replica replaces its log, by a full copy or a
// rewind. It sets aside the history that would be lost. It belongs to one goroutine.
type Replacement struct {
	pruner *Pruner
	space  *spaceMonitor
	unlock func()

	why       removal.Reason       // for which the old log goes
	endReason func()               // see Pruner.dropFor; nil unless why is in force
	oldSets   []snapshot.Candidate // the sets that an aside directory has too
}

// BeginReplacement stops snapshots and pruning until End. It returns ErrSaving or ErrRewriting
// while a snapshot is being written.
//
// It cancels a snapshot that waits for a commit, because a node gets none until its log is
// replaced. On a disk that is short of space, such snapshots follow each other without a pause.
func (k *Keeper) BeginReplacement() (*Replacement, error) {
	unlock, err := k.lock.acquire(unlessCommitted)
	if err != nil {
		return nil, err
	}
	return &Replacement{pruner: k.Pruner, space: &k.space, unlock: unlock}, nil
}

// End releases the maintenance lock. Calling it again does nothing.
func (r *Replacement) End() {
	if r.endReason != nil {
		r.endReason()
		r.endReason = nil
	}
	r.unlock()
}

// Space measures the disk, and how much of it old history could free. ok is false if that is not
// known.
func (r *Replacement) Space() (f diskbudget.Facts, ok bool) {
	if f, ok = r.space.measure(); ok {
		f.Spare = r.space.spare()
	}
	return f, ok
}

// BeforeCopy prepares for a log that begins with the published set id. lacked says that the old log
// has changes which the new primary lacks. The directory is then set aside.
func (r *Replacement) BeforeCopy(id string, lacked bool) (err error) {
	if r.why, r.oldSets, err = r.pruner.asideDirs.beforeCopy(id, lacked); err == nil {
		r.endReason = r.pruner.dropFor(r.why)
	}
	return err
}

// AfterCopy removes the sets that BeforeCopy has set aside, and pins the new log.
func (r *Replacement) AfterCopy() {
	for i := range r.oldSets {
		_ = r.pruner.removeSet(removal.Duplicate, r.oldSets[i].ID) // retention removes a set that stays
	}
	if r.why == removal.Duplicate { // for INFO: the directory's own history begins with the copy
		r.endReason = r.pruner.dropFor(removal.Copy)
	}
	r.pruner.pinWindow()
}

// BeforeRewind sets the directory aside. REPLICAOF with a stale replica can rewind days of writes,
// and no tool restores from the quarantine. No client has seen what a replica group rewinds.
func (r *Replacement) BeforeRewind() {
	x := &r.pruner.asideDirs
	if x.opt.InGroup || !x.keepsHistory() {
		return
	}
	if _, err := x.setAllAside(removal.Rewind, ""); err != nil {
		x.logger.Error("the rewound writes stay only in the folders cut/", "error", err)
	}
}

// CheckRoomForCopy returns an error if a full copy does not fit beside the history that it would
// set aside. A node of a replica group does not wait, because its group needs the node.
// lacked is as for Replacement.BeforeCopy.
func (pr *Pruner) CheckRoomForCopy(set *snapshot.Set, lacked bool) error {
	x, data := &pr.asideDirs, pr.dir().Path()
	disk, known := vfs.SpaceOf(pr.fs, data)
	if !known || pr.opt.InGroup || !x.keepsHistory() || !lacked || x.isBlank(set.ID) {
		return nil
	}

	// The copy also needs room for its next snapshot and its log. Otherwise the aside directory would
	// be given up a moment after the copy.
	disk.Free += snapshot.UnpublishedBytes(pr.fs, data) - set.Bytes()
	after := diskbudget.Facts{Disk: disk, Base: set.Bytes(), Raw: set.Bytes(), Ahead: pr.dir().Ahead()}
	if p := after.Plan(); p.Room < p.Wanted {
		return fmt.Errorf("the full copy waits, because it does not fit beside this server's own data: free %d MB on "+
			"the disk, or give that data up with CONFIG SET history-keep-time 0", (p.Wanted-p.Room)>>20+1)
	}
	return nil
}
