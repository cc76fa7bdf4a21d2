// Package snapwriter turns frozen views into a published snapshot set. Package snapshot has the
// format. The caller decides when to write a set, and whether recovery starts from it.
//
// The views are checked first, so that damaged memory never reaches the disk. The shards are
// written one after the other on a thread of low priority, which leaves the CPU to clients. When
// memory runs short, the rest is written at normal priority. The logs are synced up to the set's
// cursors before the set is published.
package snapwriter

import (
	"errors"
	"strconv"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/base/background"
	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/engine/pace"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/snapshot"
)

// ErrClosed ends work on snapshots when the store closes.
var ErrClosed = errors.New("engine: closed")

// ErrGivenUp ends a set whose views take more memory than is spare.
var ErrGivenUp = errors.New("memory is short, and this node can't make the writes of its primary wait for long: " +
	"it takes the snapshot later")

// errHurried ends a shard's file, which is then written again at normal priority.
var errHurried = errors.New("snapwriter: the set is in a hurry")

// Image is the state of all shards at a consistent point.
type Image struct {
	TimeMS  int64             // unix ms
	Cursors []log.Cursor      // by shard
	Views   []keyspaces.Views // by shard; the caller closes them
	// Digest records the digest of all keys in the set, which takes another pass over them.
	Digest bool
	// Done, if set, is called when a shard's views are no longer needed. Closing them early saves
	// memory, because writes copy what an open view still sees.
	Done func(shard int)
	// Pace, if set, hears of the progress, and says when memory is short.
	Pace *pace.Reader
	// Approval, if set, gets one result, for which it has room. The set is published only after nil.
	// An error ends the writing at once.
	Approval <-chan error
}

// awaitApproval returns the result of Approval, once.
func (img *Image) awaitApproval() (err error) {
	if img.Approval != nil {
		err, img.Approval = <-img.Approval, nil
	}
	return err
}

// stopped returns the reason why no more of the image should be written, or nil.
func (img *Image) stopped() error {
	switch {
	case img.Pace.GivenUp():
		return ErrGivenUp
	case len(img.Approval) > 0:
		return img.awaitApproval()
	}
	return nil
}

// Keys returns the number of keys in the image.
func (img *Image) Keys() (n int) {
	for _, v := range img.Views {
		n += v.Keys()
	}
	return n
}

func (img *Image) digest() string {
	var sum uint64
	for _, v := range img.Views {
		_, d := v.Digest(nil)
		sum += d
	}
	return command.FormatDigest(sum)
}

// Writer writes the snapshot sets of a store. Its exported fields are all that it needs of the
// store, and must be set before the first call.
type Writer struct {
	FS vfs.FS
	// InMemory says that the store has no disk. Clients may then wait for a set, so it is written at
	// normal priority.
	InMemory bool
	// Check returns an error if the views of a shard are damaged.
	Check func(shard int, views keyspaces.Views) error
	// Allow raises the directory's format for what a set has. A store that was restored or copied
	// may have had no such frame yet.
	Allow func(dataformat.Features) error

	keys   atomic.Int64
	closed atomic.Bool
}

// KeysWritten counts the keys of all sets so far, including the one being written.
func (w *Writer) KeysWritten() int64 { return w.keys.Load() }

// Close makes Write fail with ErrClosed at its next key. It does not wait.
func (w *Writer) Close() { w.closed.Store(true) }

// Closed reports whether Close has been called.
func (w *Writer) Closed() bool { return w.closed.Load() }

// Features returns the features that a directory needs to hold a set.
func Features(set *snapshot.Set) dataformat.Features {
	return dataformat.Markers.If(set.Marker) | dataformat.Databases.If(set.Databases)
}

// Write publishes an image as the newest set of dir. Only one call may run at a time.
func (w *Writer) Write(dir *log.Dir, img *Image) (snapshot.Set, error) {
	id, err := w.nextID(dir.Path(), img.TimeMS)
	if err != nil {
		return snapshot.Set{}, err
	}
	set := snapshot.Set{ID: snapshot.FormatID(id), TimeMS: img.TimeMS, Marker: img.Views[0][0].Marker() != nil}
	if img.Digest {
		set.Digest = img.digest()
	}

	// The store may refuse the set before any file exists.
	for i, v := range img.Views {
		if err := w.Check(i, v); err != nil {
			return set, err
		}
		set.Databases = set.Databases || len(v) > 1
	}
	if err := w.Allow(Features(&set)); err != nil {
		return set, err
	}

	tmp, err := snapshot.Begin(w.FS, dir.Path(), set.ID)
	if err != nil {
		return set, err
	}
	header := snapshot.Header{
		Shards: len(img.Views), Set: id, TimeMS: set.TimeMS, HashSeed: dir.HashSeed(),
		Databases: set.Databases, Marker: set.Marker,
	}
	if set.Shards, err = w.writeShards(tmp, header, img); err == nil {
		err = img.awaitApproval()
	}
	if err == nil {
		err = w.anchor(tmp, &set, dir)
	}
	if err != nil {
		return set, errors.Join(err, removal.DiscardAll(removal.Unfinished, w.FS, tmp))
	}
	return set, snapshot.Publish(w.FS, dir.Path(), tmp, set)
}

// nextID returns the id for a set of the given time. It is greater than all ids on disk, even if
// the clock was set back.
func (w *Writer) nextID(data string, timeMS int64) (uint64, error) {
	var last uint64
	ids, err := snapshot.List(w.FS, data)
	if err == nil && len(ids) > 0 {
		last, err = strconv.ParseUint(ids[len(ids)-1], 16, 64)
	}
	return max(uint64(timeMS), last+1), err
}

// writeShards writes a file for each shard into tmp. h has what their headers share.
func (w *Writer) writeShards(tmp string, h snapshot.Header, img *Image) (shards []snapshot.ShardSet, err error) {
	for i := range img.Views {
		h.Shard, h.Cursor = i, img.Cursors[i]
		info, err := w.writeShard(snapshot.ShardPath(tmp, i), h, img)
		img.Pace.Release(i)
		if img.Done != nil {
			img.Done(i)
		}
		if err != nil {
			return shards, err
		}
		shards = append(shards, snapshot.ShardSet{
			Generation: h.Cursor.Generation, Offset: h.Cursor.Offset,
			Keys: info.Keys, Bytes: info.Bytes, FrameBytes: info.FrameBytes,
		})
	}
	return shards, nil
}

// writeShard writes the file of one shard, at low priority unless the set is in a hurry.
func (w *Writer) writeShard(name string, h snapshot.Header, img *Image) (info snapshot.Info, err error) {
	v, r := img.Views[h.Shard], img.Pace
	if !w.InMemory && !r.Hurried() {
		// Only a privileged thread can get its priority back. So the file begins again on another
		// thread, unless most of it is written.
		before := w.keys.Load()
		background.Run(func(giveWay func()) {
			info, err = snapshot.WriteShard(w.FS, name, h, w.source(v, img, func() error {
				if !r.Hurried() {
					giveWay()
				} else if w.keys.Load()-before < int64(v.Keys()/2) {
					return errHurried
				}
				return nil
			}))
		})
		if !errors.Is(err, errHurried) {
			return info, err
		}
		r.Repeat(int(w.keys.Swap(before) - before))
	}
	return snapshot.WriteShard(w.FS, name, h, w.source(v, img, func() error { return nil }))
}

// anchor ties a set to its log. The cursors must not name frames that a power loss could remove.
func (w *Writer) anchor(tmp string, set *snapshot.Set, dir *log.Dir) error {
	for i := range dir.Shards() {
		if err := dir.Log(i).Sync(); err != nil {
			return err
		}
	}
	if w.InMemory {
		return nil
	}
	return set.Anchor(w.FS, tmp, dir)
}

// giveWayEvery is how many effects of a snapshot are written before the thread gives way.
const giveWayEvery = 16

// source emits the effects that rebuild the marker and the keys of a view. It stops with an error
// after Close, or with that of giveWay or Image.stopped.
func (w *Writer) source(v keyspaces.Views, img *Image, giveWay func() error) snapshot.Source {
	return func(emit func(*effect.Effect) error, done func() error) (err error) {
		if m := v[0].Marker(); m != nil {
			ef := effect.OfMarker(m)
			if err := errors.Join(emit(&ef), done()); err != nil {
				return err
			}
		}

		n := 0
		v.Rebuild(command.InPieces(func(ef *effect.Effect, last bool) bool {
			if n++; n%giveWayEvery == 0 {
				if err = giveWay(); err != nil {
					return false
				}
			}
			if err = emit(ef); err == nil && last {
				w.keys.Add(1)
				img.Pace.Advance()
				err = done()
			}
			if err == nil && w.Closed() {
				err = ErrClosed
			}
			if err == nil {
				err = img.stopped()
			}
			return err == nil
		}))
		return err
	}
}
