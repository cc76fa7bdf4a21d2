package log

import (
	"errors"
	"fmt"
	"io"
	"path"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
)

// OpenStandby opens a directory for reading. Use OpenStandby when Open has failed because the disk
// is full. It takes the directory's lock and changes nothing else. The logs refuse frames as they
// do while the disk is full, until Resume succeeds.
func OpenStandby(o Options) (*Dir, *Recovery, error) {
	opts, err := o.withDefaults()
	if err != nil {
		return nil, nil, err
	}
	lock, err := prepare(&opts)
	if err != nil {
		return nil, nil, fmt.Errorf("log: opening %s: %w", opts.Dir, err)
	}
	d := newDir(opts)
	d.lock, d.readOnly, d.standby = lock, true, true
	rec, err := d.openReadOnly(false)
	if err != nil {
		return nil, nil, errors.Join(err, lock.Close())
	}
	for _, l := range d.logs {
		l.standBy()
	}
	return d, rec, nil
}

// standBy changes a read-only log to one that refuses frames for lack of space.
func (l *Log) standBy() {
	l.wmu.Lock()
	defer l.wmu.Unlock()
	l.w.retryAt = time.Now().Add(1 << 62)
	why := ErrDiskFull
	l.refusing.Store(&why)
	l.failed.Store(nil)
}

// lentLock is a directory's lock that is lent to another Dir. Close does nothing until the lock is
// given to that Dir.
type lentLock struct {
	io.Closer
	given bool
}

func (l *lentLock) Close() error {
	if !l.given {
		return nil
	}
	return l.Closer.Close()
}

// Resume opens a directory in standby as Open does. If that fails, the standby continues. If it
// succeeds, next has taken the directory over. d can then only be used for reading, until Close.
func (d *Dir) Resume() (next *Dir, rec *Recovery, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.standby || d.closed || d.lock == nil {
		return nil, nil, ErrClosed
	}
	if d.man.Clean {
		// After a clean stop the durable marks are of no use. Each takes a block of the disk, and a
		// freed block is enough for a manifest.
		for i := range d.logs {
			if err := vfs.RemoveIfThere(d.o.FS, path.Join(shardDir(d.o.Dir, i), markName)); err != nil {
				return nil, nil, err
			}
		}
	}

	lock := &lentLock{Closer: d.lock}
	o := d.o
	o.KeepBytes, o.KeepTime, o.Policy = d.keepBytes.Load(), d.keepTimeNow(), d.logs[0].Policy()
	if next, rec, err = openLocked(o, lock); err != nil {
		return nil, nil, err
	}

	// Retention pins may have changed during the standby. Record them now.
	lock.given, d.lock = true, nil
	for name, from := range d.man.Pins {
		err = errors.Join(err, next.setPin(name, from))
	}
	for name := range next.Pins() {
		if d.man.Pins[name] == nil {
			err = errors.Join(err, next.ClearPin(name))
		}
	}
	if err != nil {
		d.o.Logger.Error("can't save which part of the log is still needed", "err", err)
	}
	return next, rec, nil
}
