package identity

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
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
	// OldFormat says that the previous release can open the log. The file then stays readable for that
	// release too, and does not remember Replaced beyond this run.
	OldFormat bool
	// Runs reports whether another process runs as the node id, with its cluster port at addr. It is
	// called only if the node's address has changed, and may be nil.
	Runs func(id, addr string) bool
	// MakeRoom frees some space when the disk is too full for the file. It may be nil.
	MakeRoom func()
	Logger   *slog.Logger
}

// File is the identity of a running node. All methods are safe for concurrent use.
type File struct {
	dir string
	now atomic.Pointer[content] // readers do not wait for the disk

	makeRoom func() // see Options.MakeRoom

	mu     sync.Mutex // one change at a time
	closed bool
}

// Open reads or creates the identity in a data directory, and records that the node runs.
//
// REQUIRES: the log is open, so this process has the directory's lock. Nothing has been appended.
func Open(o Options) (*File, error) {
	old, err := read(o.Dir)
	if errors.Is(err, ErrDamaged) {
		o.Logger.Warn("this server joins its replica group as a new node, with its data", "reason", err)
	} else if err != nil {
		return nil, err
	}

	next := content{Addr: o.Addr, BootID: o.BootID, Always: o.Always, oldFormat: o.OldFormat}
	if old != nil {
		next.Member, next.Term, next.Replaced = old.Member, old.Term, old.Replaced
	}
	switch {
	case old == nil:
		next.Member = newMember()
	case old.Addr != o.Addr && (old.copied || o.Runs != nil && o.Runs(old.Member.ID, old.Addr)):
		next.Member = newMember()
		o.Logger.Warn("the data directory is a copy of another node's: this server joins as a new node",
			"original", old.Addr)
	default:
		replaced := old.whyReplaced(o.Recovery)
		why := cmp.Or(replaced, old.mayHaveLost(&o))
		if why != "" {
			next.renew()
		}
		if replaced != "" {
			next.Replaced = next.Member.Incarnation
		}
		if why != "" && old.Term != (replgroup.Term{}) { // without a term it has acknowledged nothing
			o.Logger.Warn("this node may lack writes that it has acknowledged: it can't become the primary until it "+
				"has caught up", "reason", why)
		}
	}

	f := &File{dir: o.Dir, makeRoom: o.MakeRoom}
	f.now.Store(&next)
	return f, f.store(next, (*os.File).Sync)
}

// store writes the file. On a full disk it makes room and tries again, because a node that can't
// store a new epoch can neither lead nor follow.
func (f *File) store(c content, sync func(*os.File) error) error {
	err := write(f.dir, c, sync)
	if f.makeRoom != nil && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)) {
		f.makeRoom()
		err = write(f.dir, c, sync)
	}
	return err
}

// whyReplaced returns why the log is not the one that the node has left, or "". Such a log may lack
// any number of acknowledged frames. The package documentation explains the cases.
func (c *content) whyReplaced(rec *log.Recovery) string {
	var ends []log.Cursor
	for _, sh := range rec.Shards {
		ends = append(ends, sh.Found)
	}
	switch {
	case rec.Created:
		return "the log is missing"
	case c.copied:
		return "the data directory was copied or restored from a backup"
	case c.Alone:
		return "the data directory was used without cluster-nodes or cluster-etcd"
	case c.Ends != nil && !slices.Equal(ends, c.Ends):
		return "another program has changed the log"
	}
	return ""
}

// mayHaveLost returns why the log may have lost its last frames, or "".
func (c *content) mayHaveLost(o *Options) string {
	rec, stopped := o.Recovery, c.Ends != nil
	damaged := slices.ContainsFunc(rec.Shards, func(sh log.ShardRecovery) bool { return sh.CutDamage })
	switch {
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

// Replaced returns the value for replgroup.Options.Replaced.
func (f *File) Replaced() uint64 { return f.now.Load().Replaced }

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
	if err := f.store(next, (*os.File).Sync); err != nil {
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

// Stored is what the file says of a node that has not started.
type Stored struct {
	ID     string // empty if there is no file
	Term   replgroup.Term
	Copied bool
}

// Peek reads the identity in a data directory, and changes nothing.
func Peek(dir string) (Stored, error) {
	c, err := read(dir)
	if c == nil {
		return Stored{}, err
	}
	return Stored{c.Member.ID, c.Term, c.copied}, err
}
