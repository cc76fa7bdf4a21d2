package replica

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

const (
	// maxReply is how many bytes of frames a reply has at most. Only a single larger frame may
	// exceed it.
	maxReply = 64 << 20
	// maxPiece is how many bytes REPL.FETCH returns at most.
	maxPiece = 8 << 20
	// behindSet is how many bytes of log may follow a snapshot set that is still offered. If the
	// set itself is larger, its size is the limit.
	behindSet = 64 << 20
)

// Primary serves the log of an engine to replicas. All methods are safe for concurrent use.
type Primary struct {
	eng *engine.Engine
	fs  vfs.FS
	id  func() string // returns the id of the replication history

	fullCopies atomic.Uint64
	resumed    atomic.Uint64 // streams that began without a full copy
	refused    atomic.Uint64 // Redis replicas that asked to continue a stream and got a full copy

	linger time.Duration // lingerTime, except in tests

	pointMu sync.Mutex // held while a consistent point is taken

	mu      sync.Mutex
	links   map[string]*Link   // by id
	streams map[string]*stream // of Redis replicas, by id
	told    map[string]bool    // addresses for which the operator was warned that fields lose their deadlines

	refusals map[string]*refused // by address of Redis replicas
	pause    time.Duration       // pauseFrom, except in tests

	moved   chan struct{}      // closed and replaced when an acknowledgement arrives or a replica disconnects
	taken   []*requestedDigest // requested digests, newest last
	views   int                // number of digests being computed
	onAck   func()
	awaited int           // number of waiting callers of Await
	urged   chan struct{} // closed and replaced when another caller begins to wait

	dismissed chan struct{} // see Dismiss
}

// NewPrimary returns a Primary for an engine. id returns the replication id. onAck, if not nil, is
// called after an acknowledgement and when a replica disconnects. It must not block.
func NewPrimary(eng *engine.Engine, fs vfs.FS, id func() string, onAck func()) *Primary {
	return &Primary{
		eng: eng, fs: fs, id: id, onAck: onAck, linger: lingerTime, links: make(map[string]*Link),
		streams: make(map[string]*stream), refusals: make(map[string]*refused), pause: pauseFrom, told: make(map[string]bool),
		moved: make(chan struct{}), urged: make(chan struct{}), dismissed: make(chan struct{}),
	}
}

// Counters returns three numbers: full copies that were begun, streams that were continued without
// a copy, and Redis replicas that asked to continue a stream but needed a full copy.
func (s *Primary) Counters() (full, resumed, refused uint64) {
	return s.fullCopies.Load(), s.resumed.Load(), s.refused.Load()
}

// Link is a replica's connection for frames. Its commands run one at a time.
type Link struct {
	primary *Primary
	id      string
	addr    string // host:port where others reach the replica

	history string // replication id sent in the reply to HELLO

	files   []vfs.File // of the offered snapshot set
	readers []*log.Reader
	dir     *log.Dir     // the log at the time of HELLO; the readers read it
	parts   []part       // of the reply that is being built
	full    bool         // a snapshot set was fetched since HELLO
	onClose func()       // may be nil
	isRedis bool         // it is a Redis replica
	begun   bool         // frames have been requested
	knows   Capabilities // of a kevy replica
	told    []log.Cursor // consistent point in the last reply

	closeConn func() // closes the connection

	// guarded by src.mu
	busy  bool      // a command is running
	pulls bool      // the last command requested frames, not a full copy, which the replica may process for a long time
	heard time.Time // when a command last began or ended, on either connection
	acks  []Ack
	acked time.Time // time of the last acknowledgement; zero if none
	// online: a Redis replica has received its copy.
	online bool
}

// Hello answers REPL.HELLO and begins a link. remote is the host that the connection comes from.
// closeConn closes the connection and may be called by any goroutine. The reply is JSON.
func (s *Primary) Hello(args [][]byte, remote string, knows Capabilities, closeConn func()) (*Link, []byte, error) {
	format, shards, id, port, ip := string(args[1]), string(args[2]), string(args[3]), string(args[4]), string(args[5])
	if format != strconv.Itoa(Format) {
		return nil, nil, fmt.Errorf("ERR replication format %.20q is not known here: this kevy speaks format %d",
			format, Format)
	}
	if n := s.eng.Shards(); shards != strconv.Itoa(n) {
		return nil, nil, fmt.Errorf("ERR the replica has %.20s shards and this kevy has %d: the numbers must be equal. "+
			"Start the replica with a new directory and --shards %d", shards, n, n)
	}

	if _, err := strconv.ParseUint(port, 10, 16); err != nil || len(id) != 40 {
		return nil, nil, fmt.Errorf("ERR REPL.HELLO with id %.50q and port %.20q", id, port)
	}
	if strings.ContainsFunc(ip, NoAddress) {
		return nil, nil, fmt.Errorf("ERR REPL.HELLO with the address %.50q", ip)
	}

	if ip == "" {
		ip = remote
	}
	// The replica may truncate its log at these tails, so they must lie between groups.
	dir, tails := s.eng.Tails()
	k := &Link{
		primary: s, id: id, addr: net.JoinHostPort(ip, port), dir: dir, closeConn: closeConn, heard: time.Now(),
		history: s.id(), knows: knows,
	}
	if err := k.mayCopy(); err != nil {
		return nil, nil, err
	}

	h := Hello{Format: Format, Shards: s.eng.Shards(), Seed: dir.HashSeed(), ID: k.history, Tails: tails}
	for i := range h.Shards {
		h.Lineage = append(h.Lineage, dir.Log(i).Lineage())
	}
	b, err := json.Marshal(h)
	if err != nil {
		return nil, nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.links[id] = k // replaces the link of an earlier connection, which closes by itself
	return k, b, nil
}

// mayCopy returns an error if the replica would take the keys of all databases for those of
// database 0, or frames with an author for damage.
func (k *Link) mayCopy() error {
	if !k.knows.Authors && k.dir.HasAuthors() {
		return errors.New("ERR this server's log names users and clients, and the replica's version of kevy " +
			"can't read such a log: upgrade the replica")
	}
	if k.knows.Databases || !k.dir.HasDatabases() {
		return nil
	}
	return errors.New("ERR this server has keys in several databases, and the replica's version of kevy knows only " +
		"database 0: upgrade the replica")
}

// NoAddress reports whether a character cannot be part of an address. INFO shows addresses between
// spaces and commas, so these would be misread there.
func NoAddress(r rune) bool { return r <= ' ' || r == ',' || r == 0x7f }

// OnClose sets a function that Close calls first.
func (k *Link) OnClose(fn func()) { k.onClose = fn }

// Serve runs a command of the link. pulls says that the command requests frames.
func (k *Link) Serve(pulls bool, command func()) {
	k.noteCommand(true, pulls)
	defer k.noteCommand(false, pulls)
	command()
}

// noteCommand records that a command begins or ends.
func (k *Link) noteCommand(busy, pulls bool) {
	k.primary.mu.Lock()
	defer k.primary.mu.Unlock()
	k.busy, k.pulls, k.heard = busy, pulls, time.Now()
}

// CloseSilent closes the connections of replicas that apply frames but have sent nothing for longer
// than limit. It returns their addresses. A working replica requests or acknowledges frames all the
// time.
func (s *Primary) CloseSilent(limit time.Duration) (gone []string) {
	s.mu.Lock()
	var closers []func()
	for _, k := range s.links {
		if k.pulls && !k.busy && time.Since(k.heard) > limit {
			closers, gone = append(closers, k.closeConn), append(gone, k.addr)
		}
	}
	s.mu.Unlock()
	for _, closeConn := range closers {
		closeConn()
	}
	return gone
}

// Close ends the link.
func (k *Link) Close() {
	if k.onClose != nil {
		k.onClose()
	}
	k.closeFiles()
	k.closeReaders()
	s := k.primary
	s.mu.Lock()
	if s.links[k.id] == k {
		delete(s.links, k.id)
	}
	s.wakeLocked()
	s.mu.Unlock()
	if s.onAck != nil {
		s.onAck()
	}
}

func (k *Link) closeFiles() {
	for _, f := range k.files {
		_ = f.Close() // opened for reading only
	}
	k.files = nil
}

func (k *Link) closeReaders() {
	for _, r := range k.readers {
		if r != nil {
			r.Close()
		}
	}
	k.readers = nil
}

// Offer answers REPL.SNAPSHOT. It opens the files of a snapshot set and keeps the log after it. not
// names the sets that the replica cannot use, and with + those that it has begun to fetch. If no
// set is suitable, Offer first writes a new one.
func (k *Link) Offer(not [][]byte) ([]byte, error) {
	k.closeFiles()
	k.closeReaders()
	k.primary.fullCopies.Add(1)
	var last error
	for range 3 { // a set may be deleted while it is being opened
		o, err := k.choose(not)
		if err != nil {
			return nil, err
		}
		if last = k.open(o); last == nil {
			k.full = true
			return json.Marshal(o)
		}
	}
	return nil, last
}

// choose returns a snapshot set to offer.
func (k *Link) choose(not [][]byte) (*Offer, error) {
	s := k.primary
	if o := k.again(not); o != nil {
		return o, nil
	}
	for try := 0; ; try++ {
		dir := s.eng.Dir()
		id, cursors := dir.Snapshot()
		if id != "" && !slices.ContainsFunc(not, func(x []byte) bool { return string(x) == id }) {
			set, err := snapshot.ReadSet(s.fs, dir.Path(), id)
			if err == nil && (try > 0 || nearTail(dir, &set, cursors)) {
				return k.offer(dir, set), nil
			}
		}

		if try > 1 {
			return nil, fmt.Errorf("ERR no snapshot to offer: set %s is not in its place", id)
		}

		if err := s.eng.SaveAfter(); err != nil {
			return nil, fmt.Errorf("ERR writing a snapshot for the replica: %w", err)
		}
	}
}

// again returns a set that the replica has begun to fetch, if the set and the log after it still
// exist.
func (k *Link) again(names [][]byte) *Offer {
	dir := k.primary.eng.Dir()
	for _, n := range names {
		id, ok := strings.CutPrefix(string(n), wanted)
		if !ok || !snapshot.IsID(id) {
			continue
		}
		if set, err := snapshot.ReadSet(k.primary.fs, dir.Path(), id); err == nil && len(set.Shards) == dir.Shards() &&
			nearTail(dir, &set, set.Cursors()) {
			return k.offer(dir, set)
		}
	}
	return nil
}

// nearTail reports whether the log after a set is short enough to be sent instead of a new set.
func nearTail(dir *log.Dir, set *snapshot.Set, cursors []log.Cursor) bool {
	behind := int64(0)
	for i, c := range cursors {
		n, ok := dir.Log(i).BytesFrom(c)
		if !ok {
			return false
		}
		behind += n
	}
	return behind <= max(behindSet, set.Bytes())
}

// offer describes a set to the replica.
func (k *Link) offer(dir *log.Dir, set snapshot.Set) *Offer {
	o := &Offer{Set: set, Seed: dir.HashSeed(), LastTxn: dir.LastTxn()}
	for i, c := range set.Cursors() {
		lineage := dir.Lineage(i)
		at := slices.IndexFunc(lineage, func(l log.Lineage) bool { return l.Generation == c.Generation })
		o.Lineage = append(o.Lineage, lineage[:at+1])
	}
	return o
}

// open opens the set's files, and readers that keep the log after the set from being deleted.
func (k *Link) open(o *Offer) error {
	dir := k.primary.eng.Dir()
	at := snapshot.Dir(dir.Path(), o.Set.ID)
	for i := range o.Set.Shards {
		f, err := k.primary.fs.Open(snapshot.ShardPath(at, i))
		if err != nil {
			k.closeFiles()
			return err
		}
		k.files = append(k.files, f)
	}
	return k.place(dir, o.Set.Cursors())
}

// Fetch answers REPL.FETCH. args are the shard, the position and the greatest number of bytes.
func (k *Link) Fetch(args [][]byte) ([]byte, error) {
	n, err := uints(args)
	if err != nil {
		return nil, err
	}
	if n[0] >= uint64(len(k.files)) {
		return nil, fmt.Errorf("ERR REPL.FETCH of shard %d: %d files are offered", n[0], len(k.files))
	}

	f := k.files[n[0]]
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if n[1] > uint64(size) {
		return nil, fmt.Errorf("ERR REPL.FETCH at %d of %d bytes", n[1], size)
	}

	b := make([]byte, min(n[2], maxPiece, uint64(size)-n[1]))
	if m, err := f.ReadAt(b, int64(n[1])); m < len(b) { // at most size
		return nil, fmt.Errorf("ERR reading the snapshot: %w", err)
	}
	return b, nil
}
