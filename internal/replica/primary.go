package replica

import (
	"container/list"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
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
	// Leased, if not nil, reports whether no other node can have become the primary of the replica
	// group. Set it before Lead.
	Leased func() bool
	// Logger gets warnings about replicas. Set it before the first replica connects.
	Logger *slog.Logger

	eng *engine.Engine
	fs  vfs.FS
	id  func() string // returns the id of the replication history

	fullCopies atomic.Uint64
	resumed    atomic.Uint64 // streams that began without a full copy
	refused    atomic.Uint64 // Redis replicas that asked to continue a stream and got a full copy

	linger time.Duration // lingerTime, except in tests

	rounds atomic.Pointer[Rounds] // nil unless the store leads a replica group

	old       oldReaders
	hadFrames bool // at the start

	pointMu sync.Mutex    // held while a consistent point is taken
	saving  [2]sync.Mutex // held while a set is written for a replica, and for a node

	mu      sync.Mutex
	links   map[string]*Link   // by id
	streams map[string]*stream // of Redis replicas, by id
	warned  map[string]bool    // addresses for which the operator was warned that fields lose their deadlines

	refusals map[string]*refused // by address of Redis replicas
	pause    time.Duration       // pauseFrom, except in tests

	moved   chan struct{}      // closed and replaced when an acknowledgement arrives or a replica disconnects
	digests []*requestedDigest // requested digests, newest last
	views   int                // number of digests being computed
	onAck   func()
	waits   map[Goal]*list.List // of *Wait, oldest first; no queue is empty
	urged   chan struct{}       // closed and replaced when waits gets its first entry
	awaited atomic.Bool         // waits has an entry; may be read without mu

	durableUntil atomic.Int64 // see wantsDurable; a time since epoch

	dismissed chan struct{} // see Dismiss
}

// NewPrimary returns a Primary for an engine. id returns the replication id. onAck, if not nil, is
// called after an acknowledgement and when a replica disconnects. It must not block.
func NewPrimary(eng *engine.Engine, fs vfs.FS, id func() string, onAck func()) *Primary {
	p := &Primary{
		Logger: slog.New(slog.DiscardHandler),
		eng:    eng, fs: fs, id: id, onAck: onAck, linger: lingerTime, links: make(map[string]*Link),
		streams: make(map[string]*stream), refusals: make(map[string]*refused), pause: pauseFrom,
		warned: make(map[string]bool), moved: make(chan struct{}), urged: make(chan struct{}),
		dismissed: make(chan struct{}), waits: make(map[Goal]*list.List),
		old: oldReaders{began: time.Now(), links: make(map[*Link]*oldReader)}, hadFrames: hasFrames(eng.Dir()),
	}
	eng.Eraser().SetReplicasReached(p.allReached)
	return p
}

// Counters returns three numbers: full copies that were begun, streams that were continued without
// a copy, and Redis replicas that asked to continue a stream but needed a full copy.
func (p *Primary) Counters() (full, resumed, refused uint64) {
	return p.fullCopies.Load(), p.resumed.Load(), p.refused.Load()
}

// Link is a replica's connection for frames. Its commands run one at a time.
type Link struct {
	primary *Primary
	id      string
	addr    string // host:port where others reach the replica

	history string // replication id sent in the reply to HELLO

	files     []vfs.File // of the offered snapshot set
	readers   []*log.Reader
	dir       *log.Dir      // the log at the time of HELLO; the readers read it
	parts     []part        // of the reply that is being built
	full      bool          // a snapshot set was fetched since HELLO
	onClose   func()        // may be nil
	isRedis   bool          // it is a Redis replica
	inRounds  bool          // its readers stop at the ends of rounds, which split no transaction
	begun     bool          // frames have been requested
	knows     Capabilities  // of a kevy replica
	lastPoint []log.Cursor  // consistent point in the last reply
	push      *Push         // the newest one, or nil
	wake      chan struct{} // ends a wait for frames; nil except in a Push

	closeConn func() // closes the connection

	// guarded by Primary.mu
	busy  bool      // a command is running
	pulls bool      // the last command requested frames, not a full copy, which the replica may process for a long time
	heard time.Time // when a command last began or ended, on either connection
	acks  []Ack
	point []log.Cursor // the newest that REPL.ACK PUSHED has confirmed, or nil
	acked time.Time    // time of the last acknowledgement; zero if none
	// online: a Redis replica has received its copy.
	online bool
	// forgotten is the point before which the replica has confirmed that it has no history.
	forgotten []log.Cursor
	// aged says that the last REPL.ACK had agedWord.
	aged    bool
	ageTurn bool // the last reply has named history-max-age in place of the forgotten point

	toldFormat int // see formatNews; guarded by primary.mu
	// The point to forget in the last reply to REPL.ACK, and the one in the reply before.
	told, recorded []log.Cursor
}

// Hello answers REPL.HELLO and begins a link. remote is the host that the connection comes from.
// closeConn closes the connection and may be called by any goroutine. The reply is JSON.
func (p *Primary) Hello(args [][]byte, remote string, knows Capabilities, closeConn func()) (*Link, []byte, error) {
	// Frames are copied as bytes and shard by shard, so both the format and the number of shards must
	// be equal.
	format, shards, id, port, ip := string(args[1]), string(args[2]), string(args[3]), string(args[4]), string(args[5])
	format, capabilities, _ := strings.Cut(format, "+")
	for name := range strings.SplitSeq(capabilities, "+") {
		knows.Add(name)
	}
	if format != strconv.Itoa(Format) {
		return nil, nil, fmt.Errorf("ERR replication format %.20q is not known here: this kevy speaks format %d",
			format, Format)
	}
	if n := p.eng.Shards(); shards != strconv.Itoa(n) {
		return nil, nil, fmt.Errorf("ERR the replica has %.20s shards and this kevy has %d: the numbers must be equal. "+
			"Start the replica with a new directory and --shards %d", shards, n, n)
	}

	// The id, the port and the address appear in INFO, and Sentinel connects to what it reads there.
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
	led := p.rounds.Load()
	dir, tails := p.eng.Tails()
	l := &Link{
		primary: p, id: id, addr: net.JoinHostPort(ip, port), dir: dir, closeConn: closeConn, heard: time.Now(),
		history: p.id(), knows: knows,
	}
	if err := l.mayCopy(); err != nil {
		return nil, nil, err
	}
	p.old.note(l, knows.Wish)

	// From the lineages and the tails the replica works out where its log and this one part.
	h := Hello{
		Format: Format, DataFormat: dataformat.Newest(),
		Shards: p.eng.Shards(), Seed: dir.HashSeed(), ID: l.history, Tails: tails, Push: knows.Push,
	}
	for i := range h.Shards {
		h.Lineage = append(h.Lineage, dir.Log(i).Lineage())
	}
	if led != nil && led == p.rounds.Load() { // only then is all of this from one term
		h.Term, h.DataBytes = led.term, new(p.eng.Disk().Room().Data)
	}
	b, err := json.Marshal(h)
	if err != nil {
		return nil, nil, err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.links[id] = l // replaces the link of an earlier connection, which closes by itself
	return l, b, nil
}

// NoAddress reports whether a character cannot be part of an address. INFO shows addresses between
// spaces and commas, so these would be misread there.
func NoAddress(r rune) bool { return r <= ' ' || r == ',' || r == 0x7f }

// OnClose sets a function that Close calls first.
func (l *Link) OnClose(fn func()) { l.onClose = fn }

// Serve runs a command of the link, and records it for CloseSilent. pulls says that the command
// requests frames.
func (l *Link) Serve(pulls bool, command func()) {
	l.noteCommand(true, pulls)
	defer l.noteCommand(false, pulls)
	command()
}

// noteCommand records that a command begins or ends.
func (l *Link) noteCommand(busy, pulls bool) {
	l.primary.mu.Lock()
	defer l.primary.mu.Unlock()
	l.busy, l.pulls, l.heard = busy, pulls, time.Now()
}

// CloseSilent closes the connections of replicas that apply frames but have sent nothing for longer
// than limit. It returns their addresses. A working replica requests or acknowledges frames all the
// time.
func (p *Primary) CloseSilent(limit time.Duration) (gone []string) {
	p.mu.Lock()
	var closers []func()
	for _, l := range p.links {
		silence := time.Since(l.heard)
		if l.knows.Push { // so long an idle primary sends nothing to acknowledge
			silence -= pullWait
		}
		if l.pulls && !l.busy && silence > limit {
			closers, gone = append(closers, l.closeConn), append(gone, l.addr)
		}
	}
	p.mu.Unlock()

	// Closing a connection ends its link, which takes the mutex.
	for _, closeConn := range closers {
		closeConn()
	}
	return gone
}

// Close ends the link.
func (l *Link) Close() {
	if l.onClose != nil {
		l.onClose()
	}
	l.closeFiles()
	l.closeReaders()
	p := l.primary
	p.mu.Lock()
	p.old.leave(l)

	// The replica may have connected again already. Then the entry belongs to its new link.
	if p.links[l.id] == l {
		delete(p.links, l.id)
	}
	p.wakeLocked()
	p.mu.Unlock()
	if p.onAck != nil {
		p.onAck()
	}
}

func (l *Link) closeFiles() {
	for _, f := range l.files {
		_ = f.Close() // opened for reading only
	}
	l.files = nil
}

func (l *Link) closeReaders() {
	for _, r := range l.readers {
		if r != nil {
			r.Close()
		}
	}
	l.readers = nil
}

// Offer answers REPL.SNAPSHOT. It chooses a snapshot set for a full copy, opens the set's files and
// keeps the log after the set. args has the ids of sets that the replica cannot use, and with the
// prefix + those that it has begun to fetch.
func (l *Link) Offer(args [][]byte) ([]byte, error) {
	l.closeFiles()
	l.closeReaders()
	l.primary.fullCopies.Add(1)

	// Nothing keeps a set from being pruned until its files are open. Then another one is chosen.
	var last error
	for range 3 {
		o, err := l.chooseOffer(args)
		if err != nil {
			return nil, err
		}
		if last = l.open(o); last == nil {
			l.full = true
			return json.Marshal(o)
		}
	}
	return nil, last
}

// chooseOffer returns the set that is cheapest for the replica: one that it has begun to fetch,
// else the newest one, else one that is written now. args are those of REPL.SNAPSHOT. They
// name the sets that the replica has begun to fetch, and its own newest set. That set is never
// offered, because the copy is stored next to it and needs another id.
func (l *Link) chooseOffer(args [][]byte) (*Offer, error) {
	if sets := l.primary.eng.MemorySets(); sets != nil {
		set, err := sets.Save()
		if err != nil {
			return nil, fmt.Errorf("ERR writing a snapshot for the replica: %w", err)
		}
		return l.offer(l.primary.eng.Dir(), set), nil
	}

	fresh := slices.ContainsFunc(args, func(a []byte) bool { return string(a) == freshSet })
	if l.knows.Rounds && !fresh {
		if o, err := l.nodeOffer(args); o != nil || err != nil {
			return o, err
		}
	}
	if o := l.resumeOffer(args); o != nil {
		return o, nil
	}

	dir, old, ok := l.newestSet(args)
	if ok && !fresh && l.cheaperThanNew(dir, &old) {
		return l.offer(dir, old), nil
	}

	// Replicas that connect together share a set. A node waits only for other nodes, because the set
	// for an ordinary replica may need a commit, and so that node.
	turn := &l.primary.saving[bit(l.knows.Rounds)]
	turn.Lock()
	defer turn.Unlock()
	if dir, set, ok := l.newestSet(args); ok && !fresh && set.ID != old.ID {
		return l.offer(dir, set), nil
	}

	// A set that was just written is offered whatever has been written since, or a busy primary would
	// write sets for ever. The second try is for a set that a newer one has replaced meanwhile.
	save := l.primary.eng.Snapshots().SaveAfter
	if l.knows.Rounds {
		save = l.primary.eng.Snapshots().SaveForNode
	}
	for range 2 {
		if err := save(); err != nil {
			if dir, set, ok := l.newestSet(args); ok && !fresh && nearTail(dir, &set) { // as on a full disk
				return l.offer(dir, set), nil
			}
			return nil, fmt.Errorf("ERR writing a snapshot for the replica: %w", err)
		}
		if dir, set, ok := l.newestSet(args); ok {
			return l.offer(dir, set), nil
		}
	}
	id, _ := l.primary.eng.Dir().Snapshot()
	return nil, fmt.Errorf("ERR no snapshot to offer: set %s is not in its place", id)
}

// newestSet returns the newest snapshot set and its directory. ok is false if there is none, if it
// cannot be read, or if its id is in excluded.
func (l *Link) newestSet(excluded [][]byte) (dir *log.Dir, set snapshot.Set, ok bool) {
	dir = l.primary.eng.Dir()
	id, _ := dir.Snapshot()
	if id == "" || slices.ContainsFunc(excluded, func(x []byte) bool { return string(x) == id }) {
		return dir, set, false
	}
	set, err := snapshot.ReadSet(l.primary.fs, dir.Path(), id)
	return dir, set, err == nil
}

// resumeOffer returns a set that the replica has begun to fetch, if the set and the log after it
// still exist. Otherwise it returns nil. args are those of REPL.SNAPSHOT.
func (l *Link) resumeOffer(args [][]byte) *Offer {
	dir := l.primary.eng.Dir()
	for _, arg := range args {
		id, ok := strings.CutPrefix(string(arg), begunPrefix)
		if !ok || !snapshot.IsID(id) { // the id becomes a part of a path
			continue
		}
		if set, err := snapshot.ReadSet(l.primary.fs, dir.Path(), id); err == nil && len(set.Shards) == dir.Shards() &&
			nearTail(dir, &set) {
			return l.offer(dir, set)
		}
	}
	return nil
}

// nearTail reports whether the log after a set is short enough for a copy to begin with that set.
func nearTail(dir *log.Dir, set *snapshot.Set) bool {
	behind := int64(0)
	for i, c := range set.Cursors() {
		n, ok := dir.Log(i).BytesFrom(c)
		if !ok {
			return false
		}
		behind += n
	}
	return behind <= max(behindSet, set.Bytes())
}

// rawBytesAfter estimates the frames after a set as they are sent. BytesFrom counts only whole
// segments, as they are stored.
func rawBytesAfter(dir *log.Dir, set *snapshot.Set) (bytes int64) {
	for i, c := range set.Cursors() {
		for _, s := range dir.Log(i).SegmentList() {
			frames := s.RawBytes - log.HeaderBytes
			if !s.Start.Less(c) {
				bytes += frames
			} else if s.Start.Generation == c.Generation && c.Offset < s.End {
				bytes += frames / int64(s.End-s.Start.Offset) * int64(s.End-c.Offset)
			}
		}
	}
	return bytes
}

// cheaperThanNew reports whether a set and the log after it are hardly larger than a new set. That
// would be about as large as the old one, unless most keys are gone.
func (l *Link) cheaperThanNew(dir *log.Dir, set *snapshot.Set) bool {
	const notWorthASet = 256 << 10
	newSet := min(set.Bytes(), l.primary.eng.UsedBytes())
	return nearTail(dir, set) && set.Bytes()+rawBytesAfter(dir, set) <= newSet*3/2+notWorthASet
}

// offer describes a set to the replica. Each lineage ends with the set's generation: later ones
// arrive with their frames.
func (l *Link) offer(dir *log.Dir, set snapshot.Set) *Offer {
	o := &Offer{Set: set, Seed: dir.HashSeed(), LastTxn: dir.LastTxn(), files: l.primary.fs}
	for i, c := range set.Cursors() {
		lineage := dir.Lineage(i)
		at := slices.IndexFunc(lineage, func(g log.Lineage) bool { return g.Generation == c.Generation })
		o.Lineage = append(o.Lineage, lineage[:at+1])

		var sum uint32
		if c.Offset > 0 {
			sum, _ = dir.Log(i).SumBefore(c) // a copy works without it
		}
		o.Sums = append(o.Sums, sum)
	}
	return o
}

// open opens the set's files, and readers that keep the log after the set from being deleted.
func (l *Link) open(o *Offer) error {
	dir := l.primary.eng.Dir()
	at := snapshot.Dir(dir.Path(), o.Set.ID)
	for i := range o.Set.Shards {
		f, err := o.files.Open(snapshot.ShardPath(at, i))
		if err != nil {
			l.closeFiles()
			return err
		}
		l.files = append(l.files, f)
	}
	return l.place(dir, o.Set.Cursors())
}

// Fetch answers REPL.FETCH. args are the shard, the position and the greatest number of bytes.
// After an error, w is as it was.
func (l *Link) Fetch(args [][]byte, w *resp.Writer) error {
	n, err := uints(args)
	if err != nil {
		return err
	}
	if n[0] >= uint64(len(l.files)) {
		return fmt.Errorf("ERR REPL.FETCH of shard %d: %d files are offered", n[0], len(l.files))
	}

	// The position comes from the replica, which may have kept a part of the file from an earlier
	// connection.
	f := l.files[n[0]]
	size, err := f.Size()
	if err != nil {
		return err
	}
	if n[1] > uint64(size) {
		return fmt.Errorf("ERR REPL.FETCH at %d of %d bytes", n[1], size)
	}

	// A fresh set is fetched just when its views have used up the spare memory. So the piece is read
	// straight into a pooled reply, and leaves no garbage.
	count := int(min(n[2], maxPiece, uint64(size)-n[1]))
	head := fmt.Sprintf("%s$%d\r\n", w.Buf, count)
	reply := append(resp.TakeBuffer(len(head)+count+2), head...)[:len(head)+count]
	if read, err := f.ReadAt(reply[len(head):], int64(n[1])); read < count {
		return fmt.Errorf("ERR reading the snapshot: %w", err)
	}
	w.Buf = append(reply, "\r\n"...)
	return nil
}
