package identity

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/log"
)

// Options describe the start of a node.
type Options struct {
	Dir      string
	Recovery *log.Recovery // what opening the log has found
	Addr     string        // of the cluster port
	BootID   string        // see BootID
	Always   bool          // appendfsync is always
	// Runs reports whether another process runs as the node id, with its cluster port at addr. It is
	// called only if the node's address has changed, and may be nil.
	Runs   func(id, addr string) bool
	Logger *slog.Logger
}

// File is the identity of a running node. All methods are safe for concurrent use.
type File struct {
	dir string
	now atomic.Pointer[content] // readers do not wait for the disk

	mu     sync.Mutex // one change at a time
	closed bool
}

// Open reads or creates the identity in a data directory, and records that the node runs.
//
// REQUIRES: the log is open, so this process has the directory's lock. Nothing has been appended.
func Open(o Options) (*File, error) {
	old, err := read(o.Dir)
	if err != nil {
		return nil, err
	}

	next := content{Addr: o.Addr, BootID: o.BootID, Always: o.Always}
	if old != nil {
		next.Member, next.Term = old.Member, old.Term
	}
	switch {
	case old == nil:
		next.Member = newMember()
	case old.Addr != o.Addr && (old.copied || o.Runs != nil && o.Runs(old.Member.ID, old.Addr)):
		next.Member = newMember()
		o.Logger.Warn("the data directory is a copy of another node's: this server joins as a new node",
			"original", old.Addr)
	default:
		why := old.mayHaveLost(&o)
		if why != "" {
			next.renew()
		}
		if why != "" && old.Term != (replgroup.Term{}) { // without a term it has acknowledged nothing
			o.Logger.Warn("this node may lack writes that it has acknowledged: it can't become the primary until it "+
				"has caught up", "reason", why)
		}
	}

	f := &File{dir: o.Dir}
	f.now.Store(&next)
	return f, write(o.Dir, next, (*os.File).Sync)
}

// mayHaveLost returns why the log may lack acknowledged frames, or "". The package documentation
// explains the cases.
func (c *content) mayHaveLost(o *Options) string {
	rec := o.Recovery
	var ends []log.Cursor
	damaged := false
	for _, sh := range rec.Shards {
		ends, damaged = append(ends, sh.Found), damaged || sh.CutDamage
	}

	stopped := c.Ends != nil
	switch {
	case rec.Created:
		return "the log is missing"
	case c.copied:
		return "the data directory was copied or restored from a backup"
	case c.Alone:
		return "the data directory was used without cluster-nodes or cluster-etcd"
	case stopped && !slices.Equal(ends, c.Ends):
		return "another program has changed the log"
	case !stopped && rec.Clean:
		return "after an unclean stop, another program or an interrupted start has recovered the log"
	case stopped:
		return ""
	case damaged:
		return "the end of the log was damaged"
	case c.Always:
		return ""
	case o.BootID == "":
		return "unclean stop on a system without a boot id, and appendfsync was not always"
	case o.BootID != c.BootID:
		return "the machine has restarted after an unclean stop, and appendfsync was not always"
	}
	return ""
}

func newMember() replgroup.Member {
	var id [20]byte
	_, _ = rand.Read(id[:]) // never fails
	c := content{Member: replgroup.Member{ID: hex.EncodeToString(id[:])}}
	c.renew()
	return c.Member
}

func (c *content) renew() {
	c.Member.Incarnation = max(c.Member.Incarnation+1, uint64(max(time.Now().UnixMicro(), 0)))
}

// Member returns the node's id and its present incarnation.
func (f *File) Member() replgroup.Member { return f.now.Load().Member }

// Term returns the newest term that the node has followed or led.
func (f *File) Term() replgroup.Term { return f.now.Load().Term }

// Renew begins a new incarnation.
func (f *File) Renew() error { return f.change((*content).renew) }

// Remember records a term.
func (f *File) Remember(t replgroup.Term) error {
	if f.Term() == t {
		return nil
	}
	return f.change(func(c *content) { c.Term = t })
}

// Relax records that appendfsync is not always. Call it before the policy changes.
func (f *File) Relax() error {
	if !f.now.Load().Always {
		return nil
	}
	return f.change(func(c *content) { c.Always = false })
}

var errClosed = errors.New("the node has stopped")

// change makes a change durable, and then visible.
func (f *File) change(apply func(*content)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return errClosed
	}
	next := *f.now.Load()
	apply(&next)
	if err := write(f.dir, next, (*os.File).Sync); err != nil {
		return err
	}
	f.now.Store(&next)
	return nil
}

// LogFailed begins a new incarnation after a failed write or fsync of the log. The disk may be
// broken, so LogFailed does not depend on an fsync. The next start of the same boot reads the file
// from the page cache, and a start after a reboot sees an unclean stop.
func (f *File) LogFailed() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := *f.now.Load()
	next.renew()
	next.Always = false
	f.now.Store(&next)
	return write(f.dir, next, func(*os.File) error { return nil })
}

// Close records a clean stop, after which the log ends at these cursors.
//
// REQUIRES: the log is durable up to ends, and takes no more frames.
func (f *File) Close(ends []log.Cursor) error {
	err := f.change(func(c *content) { c.Ends = ends })
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	return err
}

// MarkAlone records that a server without the settings of a replica group uses the directory. It
// reports whether the directory is that of a node. If not, nothing is written.
//
// REQUIRES: this process has the directory's lock.
func MarkAlone(dir string) (isNode bool, err error) {
	c, err := read(dir)
	if c == nil || err != nil || c.Alone {
		return c != nil || err != nil, err
	}
	c.Alone = true
	if c.copied {
		c.Member, c.Addr = newMember(), "" // the new file will not look like a copy, and the original may still run
	}
	return true, write(dir, *c, (*os.File).Sync)
}
