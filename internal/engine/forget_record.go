package engine

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

const (
	// forgottenFile has a forgetRecord as JSON, and a line with the checksum.
	forgottenFile = "FORGOTTEN"
	maxForgotten  = 64 << 10
)

// forgetRecord is the newest request to forget. It stays after the directory has finished, because
// a replica or an archive may learn of it much later.
type forgetRecord struct {
	Seed   uint64       `json:"hash_seed"` // a full copy of another store makes the record void
	Before []log.Cursor `json:"before"`    // never changed in place
	Done   bool         `json:"done"`      // this directory has nothing from before the point
	// BeforeCopy says that the primary had forgotten the point before the full copy. After a
	// REPLICAOF with a wrong host, that request must not erase what was set aside here.
	BeforeCopy bool `json:"before_copy,omitempty"`
}

// readForgetRecord reads the file FORGOTTEN. Without the file it returns the zero record.
func (e *Engine) readForgetRecord() (r forgetRecord, err error) {
	name := path.Join(e.Dir().Path(), forgottenFile)
	b, err := vfs.ReadFile(e.fs, name, maxForgotten)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return r, fmt.Errorf("%s: %w", name, err)
	}
	if text, ok := vfs.CutChecksum(b); !ok || json.Unmarshal(text, &r) != nil || len(r.Before) != len(e.shards) {
		return forgetRecord{}, fmt.Errorf("%s is damaged: run PAST.FORGET again", name)
	}
	return r, nil
}

// writeForgetRecord replaces the file FORGOTTEN. A crash leaves the old or the new record. A
// record without a point removes the file.
func (e *Engine) writeForgetRecord(r forgetRecord) error {
	name := path.Join(e.Dir().Path(), forgottenFile)
	if r.Before == nil {
		return errors.Join(vfs.RemoveIfThere(e.fs, name), e.fs.SyncDir(e.Dir().Path()))
	}
	return vfs.ReplaceRecord(e.fs, name, r)
}
