package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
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

// readRecord reads the file FORGOTTEN. Without the file it returns the zero record.
func (f *forgetter) readRecord() (r forgetRecord, err error) {
	e := f.e
	r, err = sidefile.Read[forgetRecord](e.fs, e.Dir().Path(), sidefile.Forgotten)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return r, nil
	case errors.Is(err, vfs.ErrBadRecord), err == nil && len(r.Before) != len(e.shards):
		name := path.Join(e.Dir().Path(), sidefile.Forgotten)
		return forgetRecord{}, fmt.Errorf("%s is damaged: run PAST.FORGET again", name)
	}
	return r, err
}

// writeRecord replaces the file FORGOTTEN. A crash leaves the old or the new record. A
// record without a point removes the file.
func (f *forgetter) writeRecord(r forgetRecord) error {
	e := f.e
	name := path.Join(e.Dir().Path(), sidefile.Forgotten)
	if r.Before == nil {
		return errors.Join(vfs.RemoveIfThere(e.fs, name), e.fs.SyncDir(e.Dir().Path()))
	}
	return sidefile.Write(e.fs, e.Dir().Path(), sidefile.Forgotten, r)
}
