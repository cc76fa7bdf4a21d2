// Package faults makes a kevy process misbehave. The product does not import it: the tests in
// test/failover patch calls of it into a copy of the source, with go build -overlay.
//
// A process reads its faults from a file in its working directory, at its start and whenever the
// file changes.
package faults

import (
	"encoding/json"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
)

// Set is the faults of one process. The zero value has none.
type Set struct {
	StuckDisk  bool          // writes and fsyncs of the store wait
	ClockShift time.Duration // is added to the time of day
	ClockDrift float64       // 0.1 makes the clock of leases a tenth faster; only read at the start
	BootID     string        // is appended to the boot id of the machine

	// These remove parts of the protocol, to show that the tests notice.
	NoLease bool // the primary's lease never ends
	NoWait  bool // a round is committed without the members
}

const (
	fileName     = "faults.json"
	pollInterval = 20 * time.Millisecond
)

// Write sets the faults of the process that works in dir.
func Write(dir string, s Set) error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, fileName)
	if err := os.WriteFile(path+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

func read() *Set {
	var s Set
	if text, err := os.ReadFile(fileName); err == nil {
		if err := json.Unmarshal(text, &s); err != nil {
			panic(err)
		}
	}
	return &s
}

var (
	first   = sync.OnceValue(read)
	current = sync.OnceValue(func() *atomic.Pointer[Set] {
		var s atomic.Pointer[Set]
		s.Store(first())
		go func() {
			for range time.Tick(pollInterval) {
				s.Store(read())
			}
		}()
		return &s
	})
)

// Current returns the faults of this process.
func Current() *Set { return current().Load() }

// UnixMilli returns the shifted time of day.
func UnixMilli() int64 { return time.Now().Add(Current().ClockShift).UnixMilli() }

// Drift returns what a drifting clock shows when an exact one shows d.
func Drift(d time.Duration) time.Duration {
	return d + time.Duration(float64(d)*first().ClockDrift)
}

// Disk returns fsys with files that obey StuckDisk.
func Disk(fsys vfs.FS) vfs.FS { return disk{fsys} }

type disk struct{ vfs.FS }

func (d disk) Create(name string) (vfs.File, error)        { return wrap(d.FS.Create(name)) }
func (d disk) OpenReadWrite(name string) (vfs.File, error) { return wrap(d.FS.OpenReadWrite(name)) }

func wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return file{f}, nil
}

type file struct{ vfs.File }

func (f file) WriteAt(p []byte, off int64) (int, error) {
	waitForDisk()
	return f.File.WriteAt(p, off)
}

func (f file) Sync() error {
	waitForDisk()
	return f.File.Sync()
}

func waitForDisk() {
	for Current().StuckDisk {
		time.Sleep(pollInterval)
	}
}
