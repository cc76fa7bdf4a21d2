package livecopy

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// recordFile is a file in the directory of a copy that was ended cleanly while it followed the
// source. It has the positions in the source. It is deleted before anything is written to the
// directory. So it is valid as long as the logs end where it says.
const (
	recordFile = sidefile.Mirror
	maxRecord  = 4 << 30
)

// record describes the position of a copy, and to which shard of the source each key belongs.
type record struct {
	Positions []string     `json:"positions"` // by shard of the source: mirror.Batch.Position
	Tails     []log.Cursor `json:"tails"`     // ends of the copy's logs
	// Owners has the shard of the source for each key, in the order of eachKey.
	Owners []byte `json:"owners"`
}

// resume opens the directory of an earlier copy. It returns nil if there is none.
func resume(o *Options) (*copier, error) {
	name := path.Join(o.To, recordFile)
	if !vfs.HasRecord(o.FS, name) {
		return nil, nil
	}
	e, _, err := engine.Open(engine.Options{
		Logger: o.From.Logger, Log: log.Options{FS: o.FS, Dir: o.To},
		NoActiveExpiry: true, // a deletion would move the tails away from those in the record
	})
	if err != nil {
		return nil, err
	}

	c := newCopier(o, e)
	c.resumed = true
	r, err := vfs.TakeRecord[record](o.FS, name, maxRecord)
	if err == nil {
		err = c.recall(&r)
	}
	if err != nil {
		c.release()
		return nil, errors.Join(err, e.Close(true))
	}
	return c, nil
}

// recall restores the state of the copier from a record.
func (c *copier) recall(r *record) error {
	if len(r.Positions) == 0 || !slices.Equal(r.Tails, c.tails()) {
		return fmt.Errorf("%s has been written to since it was left as a copy, or was not left cleanly: name a new directory",
			c.o.To)
	}

	c.positions = r.Positions
	owners := r.Owners
	return c.eachKey(func(db int, key []byte) error {
		if len(owners) == 0 || int(owners[0]) >= log.MaxShards {
			return fmt.Errorf("%s: the record %s has other keys than the copy", c.o.To, recordFile)
		}
		err := c.track(int(owners[0])).Fold(&effect.Effect{Op: effect.Set, DB: uint16(db), Args: [][]byte{key, nil}})
		owners = owners[1:]
		return err
	})
}

// remember writes the record. REQUIRES: nothing is written to the directory afterwards.
func (c *copier) remember() error {
	r := record{Positions: c.positions, Tails: c.tails()}
	if n := len(c.o.From.Status()); n > 0 { // the source has n shards now
		r.Positions = r.Positions[:min(n, len(r.Positions))]
	}

	err := c.eachKey(func(db int, key []byte) error {
		at := slices.IndexFunc(c.tracks, func(ks *keyspaces.Shard) bool { _, ok := ks.In(db).Lookup(key); return ok })
		if at < 0 {
			return fmt.Errorf("%s: a key of the copy is of no shard", c.o.To)
		}
		r.Owners = append(r.Owners, byte(at))
		return nil
	})
	if err != nil {
		return err
	}
	return vfs.WriteRecord(c.o.FS, path.Join(c.o.To, recordFile), &r)
}

// eachKey calls f for the keys of the copy: database by database, there shard by shard, and in key
// order.
func (c *copier) eachKey(f func(db int, key []byte) error) error {
	v, err := c.e.FreezeAll()
	if err != nil {
		return err
	}
	for _, db := range v.Databases() {
		for _, shard := range v.Database(db) {
			shard.AscendFrom(nil, func(key, _ []byte, _ int64) bool {
				if err == nil {
					err = f(db, key)
				}
				return err == nil
			})
		}
	}
	return errors.Join(err, v.Close())
}

// tails returns the ends of the copy's logs.
func (c *copier) tails() (all []log.Cursor) {
	for i := range c.e.Shards() {
		all = append(all, c.e.Dir().Log(i).Tail())
	}
	return all
}
