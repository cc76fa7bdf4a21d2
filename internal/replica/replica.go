package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
)

const (
	// pullWait is how long the primary may wait before it answers without frames. So each side
	// hears from the other at least that often.
	pullWait = time.Second
	// fullWait replaces pullWait while some shards are left out of a pull, because these must be
	// requested again soon.
	fullWait = 20 * time.Millisecond
	// pullBytes is how many bytes of frames are requested at a time.
	pullBytes = 4 << 20
	// pieceBytes is how many bytes of a snapshot are requested at a time.
	pieceBytes = 2 << 20
	// fetchAhead is how many bytes of a snapshot may be requested and not yet received.
	fetchAhead = 4 * pieceBytes
)

// ErrRefused is the class of errors that will happen again at the next attempt: this server cannot
// take the primary's data.
var ErrRefused = errors.New("not taken")

// ErrStopped is returned to callers that wait for a Replica when it is stopped.
var ErrStopped = errors.New("ERR replication has stopped")

// Options configure a Replica.
type Options struct {
	Engine *engine.Engine
	Host   string
	Port   string
	ID     string // id of this store, 40 hex digits
	// These functions are called for each new connection. Login returns the user and password for
	// the primary. Announce returns the address where others reach this store; an empty host means
	// the address that the connection comes from. Timeout returns after how much silence a
	// connection counts as dead.
	Login    func() (user, password string)
	Announce func() (host, port string)
	Timeout  func() time.Duration
	// Dial connects to host:port. nil means TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// FromRedis, if not nil, replicates from a Redis primary until something fails. c is logged in.
	// FromRedis reports the state of the connection with note.
	FromRedis func(ctx context.Context, c *client.Conn, o *Options, note func(func(*Status))) error
	Logger    *slog.Logger
	// Previous, if not nil, is the stopped link that this one replaces.
	Previous *Replica
	// TakeOver, if not nil, first makes the other server the primary.
	TakeOver *TakeOver
	// Node, if not nil, says that both servers are nodes of a replica group.
	Node *Node
	// ReplicasTake, if not nil, reports whether this store's own replicas take a data format.
	ReplicasTake func(format int) bool
	// OnChange, if not nil, is called when the connection begins to work or breaks. It must not
	// block.
	OnChange func()
}

// Status is the state of a Replica.
type Status struct {
	Host, Port  string
	Up          bool      // connected and receiving changes
	Syncing     bool      // a full copy is being received
	SyncBytes   int64     // how much of the copy has arrived
	SyncTotal   int64     // size of the copy
	Resumed     int64     // bytes of full copies that were kept from an earlier start
	LastIO      time.Time // when the primary last answered; zero if never
	DownSince   time.Time // when the connection broke or the Replica began; zero while it works
	PrimaryID   string    // replication id of the primary; empty if not known yet
	Behind      uint64    // how many frames the store still lacked when the primary last answered
	BehindSince time.Time // since when frames are lacking; zero if none are
	CompleteAt  time.Time // the store has all frames that the primary had at this time
	Frames      uint64    // number of frames applied
	Err         string    // why there is no connection
	FullCopies  uint64    // number of full copies received
	Rewinds     uint64    // how often the log was rewound
	Connects    uint64    // number of connections that received frames or an empty reply
	Failures    uint64    // number of connections that have failed, or could not be made
	Quarantined []string  // names of the quarantined parts of the log

	// Unfilled says that the store has never had its primary's data. That lasts beyond the first
	// copy, whose snapshot can be hours old, until the store has caught up. It is never set for a
	// node, whose group decides when it serves.
	Unfilled bool
	// OtherShards is the primary's number of shards if it has refused the last greeting for that.
	OtherShards int

	FromRedis     bool   // it is a Redis primary
	PrimaryOffset int64  // position in the stream of a Redis primary up to which everything is applied
	PrimaryGoal   int64  // where that stream ended at the last connection; 0 if not known
	ClockAheadMS  int64  // how far the clock of a Redis primary was ahead at the last connection
	LeftOut       uint64 // values and commands of a Redis primary that the store lacks

	// goal has the primary's tails at the greeting, until the store has reached them.
	goal []log.Cursor

	started  time.Time // when the Replica began
	syncedAt time.Time // LastIO, without greetings and parts of a full copy
}

// Replica keeps an engine's log equal to that of its primary, until Stop.
type Replica struct {
	o      Options
	cancel context.CancelFunc
	done   chan struct{}

	asks  chan *digestRequest // requests for digests
	retry chan struct{}       // has an element when a pause should end at once

	boot     *fetch // a full copy that is being received; owned by the goroutine run
	pulls    bool   // the last connection has ended with errLargeRound; owned by the goroutine run
	copied   bool   // the last connection has asked for a full copy; owned by the goroutine run
	full     bool   // a node's last connection has ended for lack of room; owned by the goroutine run
	tookOver bool   // the other server has become the primary; owned by the goroutine run

	primaryFormat atomic.Int64 // Hello.DataFormat; the primary knows the wishWords of older formats

	firstAck    bool      // no REPL.ACK of the link has been answered yet; owned like forgetErr
	forgetErr   string    // what followForget has logged last; owned by the goroutine that acknowledges
	archiveAged time.Time // when the archive was last found within history-max-age

	mu     sync.Mutex
	status Status
	upAt   time.Time     // when the connection last began to work
	news   chan struct{} // closed and set to nil when status changes; nil if nobody waits
}

// Start makes the engine a replica. When Start returns, the engine refuses all other writes.
// Connecting and copying happen in the background.
func Start(o Options) (*Replica, error) {
	if err := o.Engine.BecomeReplica(); err != nil {
		return nil, err
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Dial == nil {
		o.Dial = client.DialTCP
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &Replica{
		o: o, cancel: cancel, done: make(chan struct{}), asks: make(chan *digestRequest), retry: make(chan struct{}, 1),
	}
	now := time.Now()
	r.status = Status{Host: o.Host, Port: o.Port, DownSince: now, started: now}
	r.status.Unfilled = o.Node == nil && isBlank(o.Engine)
	if o.Previous != nil { // the store does not show that it has copied an empty primary
		r.status.Unfilled, r.o.Previous = o.Previous.Status().Unfilled, nil
	}
	go r.run(ctx)
	return r, nil
}

// Stop ends the replication and returns when nothing more is applied. The engine keeps its state
// and still refuses writes.
func (r *Replica) Stop() {
	r.cancel()
	<-r.done
}

// Retry ends the pause between two attempts to connect.
func (r *Replica) Retry() {
	signal(r.retry)
}

// Stopped reports whether the replication has ended.
func (r *Replica) Stopped() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// Status returns the current state.
func (r *Replica) Status() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.status
}

// Await waits until ok returns true for the status. It returns an error if the Replica is stopped
// or ctx ends first.
func (r *Replica) Await(ctx context.Context, ok func(*Status) bool) error {
	for {
		r.mu.Lock()
		if ok(&r.status) {
			r.mu.Unlock()
			return nil
		}
		if r.news == nil {
			r.news = make(chan struct{})
		}
		news, why := r.news, r.status.Err
		r.mu.Unlock()

		select {
		case <-news:
		case <-r.done:
			return ErrStopped
		case <-ctx.Done():
			return fmt.Errorf("%w: %s", ctx.Err(), why)
		}
	}
}

// note changes the status, and wakes the callers of Await.
func (r *Replica) note(change func(*Status)) {
	r.mu.Lock()
	was := r.status.Up
	change(&r.status)
	now := r.status.Up
	if now && !was {
		r.upAt = time.Now()
	}
	if now && !r.status.Syncing {
		r.status.syncedAt = r.status.LastIO
		if r.reached(r.status.goal) {
			r.status.goal, r.status.Unfilled = nil, false
		}
	}
	if r.news != nil {
		close(r.news)
		r.news = nil
	}
	r.mu.Unlock()

	// OnChange may ask for the status, so it runs without the mutex.
	if was != now && r.o.OnChange != nil {
		r.o.OnChange()
	}
}

// run connects again and again. The pauses grow as long as the attempts fail.
func (r *Replica) run(ctx context.Context) {
	defer close(r.done)
	defer r.down(ErrStopped.Error())
	defer r.suspend()
	var backoff pauses
	for ctx.Err() == nil {
		was := r.Status()
		err := r.connect(ctx)
		if ctx.Err() != nil || errors.Is(err, errTakeOverRefused) { // after a refusal this server is the primary again
			return
		}
		if r.pulls = errors.Is(err, errLargeRound); r.pulls || errors.Is(err, errNear) {
			continue
		}

		// An open fetch keeps snapshots and retention waiting, and the primary may be down for days.
		last := r.attempt(&was, err)
		if !last.progress {
			r.suspend()
		}

		// A pause after a useless copy can last an hour. So INFO tells the operator how to end it.
		wait, costly := backoff.after(last)
		why := err.Error()
		if costly {
			why += fmt.Sprintf(" (the next try is in %s; REPLICAOF tries at once)", wait)
		}
		r.down(why)

		// A node tries often, because commits may wait for it. So it logs only a new reason.
		if r.o.Node != nil && !r.copied {
			wait = nodePause + min(time.Since(r.Status().DownSince)/20, nodeDial/4)
		}
		if r.full = r.lacksRoom(err); r.full && !r.o.Node.isNeeded() {
			wait = max(wait, fullPause)
		}
		if r.o.Node == nil || r.copied || why != was.Err {
			r.o.Logger.Warn("replication: the link is down", "source", r.addr(), "error", err,
				"retry", wait.Round(time.Millisecond).String())
		}

		select {
		case <-time.After(wait):
		case <-r.retry:
		case <-ctx.Done():
		}
	}
}

// attempt summarizes a connection that has ended with err, for choosing the next pause. was is the
// status before the connection began.
func (r *Replica) attempt(was *Status, err error) *attempt {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := &r.status
	a := &attempt{
		err:      err,
		progress: now.Connects != was.Connects || r.boot != nil && now.SyncBytes > was.SyncBytes,
		copying:  now.FromRedis && now.Syncing,
	}
	if now.Up {
		a.up = time.Since(r.upAt)
	}
	return a
}

// down records why there is no connection.
func (r *Replica) down(why string) {
	r.note(func(s *Status) {
		if s.Up || s.DownSince.IsZero() {
			s.DownSince = time.Now()
		}
		s.Up, s.Syncing, s.Err = false, false, why
		s.goal = nil
		s.Failures++
	})
}

// replied reports whether err is an error reply of the primary that begins with the given words.
func replied(err error, words string) bool {
	var reply client.Error
	return errors.As(err, &reply) && strings.HasPrefix(string(reply), words)
}

// isReply reports whether err is an error reply of the primary.
func isReply(err error) bool { return replied(err, "") }

// isUnknown reports whether err says that the server does not know the command.
func isUnknown(err error) bool { return replied(err, "ERR unknown command") }

func (r *Replica) addr() string { return net.JoinHostPort(r.o.Host, r.o.Port) }

// greetingTime limits each request before the first frames. A node does not wait long, because a
// new connection is faster than TCP's retries after a partition.
func (r *Replica) greetingTime() time.Duration {
	if r.o.Node != nil {
		return min(r.o.Timeout(), roundsSilence)
	}
	return r.o.Timeout()
}

// dial connects to the primary and logs in. The connection closes when ctx ends.
func (r *Replica) dial(ctx context.Context) (*client.Conn, error) {
	dialing := ctx
	if r.o.Node != nil {
		var cancel context.CancelFunc
		dialing, cancel = context.WithTimeout(ctx, nodeDial)
		defer cancel()
	}
	nc, err := r.o.Dial(dialing, r.addr())
	if err != nil {
		return nil, err
	}
	c := client.New(nc)
	context.AfterFunc(ctx, c.Close)
	user, password := r.o.Login()
	if err := c.Login(r.greetingTime(), user, password); err != nil {
		c.Close()
		return nil, fmt.Errorf("logging in: %w", err)
	}
	return c, nil
}

// connect replicates over one pair of connections until something fails.
func (r *Replica) connect(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.copied = false
	c, err := r.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()

	// In a FAILOVER the other server is still a replica, and must become the primary first.
	if err := r.handOver(c); err != nil {
		return err
	}

	// A server that does not know REPL.HELLO is a Redis or Valkey, with a protocol of its own.
	h, err := r.hello(c)
	r.note(func(s *Status) { s.OtherShards = shardsIn(err) })
	if r.o.FromRedis != nil && isUnknown(err) {
		r.dropFetch() // left from a kevy primary at this address; it would block another copy
		// The frames of such a primary get the time of their arrival, so no earlier state changes.
		r.o.Engine.SetReached(math.MaxInt64)
		return r.o.FromRedis(ctx, c, &r.o, r.note)
	}
	if err != nil {
		return err
	}

	if r.o.Engine.ReachedMS() == math.MaxInt64 { // left from a Redis primary
		r.o.Engine.SetReached(0)
	}
	r.firstAck = true
	r.note(func(s *Status) {
		s.LastIO, s.PrimaryID = time.Now(), h.ID
		s.FromRedis, s.goal = false, h.Tails
	})
	if err := r.joinHistory(ctx, c, h); err != nil {
		return err
	}

	// A pull may wait a second for frames. Acknowledgements must not wait behind it, so they have a
	// connection of their own.
	acks, err := r.dial(ctx)
	if err != nil {
		return err
	}
	defer acks.Close()

	// After a full copy the link keeps the log from the copy's cursors on, until it is closed.
	if r.o.Node != nil && !r.copied && !r.pulls {
		if err := r.followRounds(ctx, c, acks, h); !errors.Is(err, errBehind) {
			return err
		}
	}
	err = r.stream(ctx, c, acks, h)

	// The primary has deleted the next frames from its log: only a full copy helps.
	if isNoFrames(err) && ctx.Err() == nil {
		r.o.Logger.Info("replication: the primary no longer has the log since this server's last position", "error", err)
		if err = r.copyAll(ctx, c, nil); err == nil {
			err = r.stream(ctx, c, acks, h)
		}
	}
	return err
}

// isNoFrames reports whether err is the reply of REPL.PULL for frames that the primary no longer
// has.
func isNoFrames(err error) bool { return replied(err, "NOFRAMES ") }

// joinHistory brings the log to a point in the primary's history, so that it can continue from
// there.
func (r *Replica) joinHistory(ctx context.Context, c *client.Conn, h *Hello) error {
	eng := r.o.Engine
	dir := eng.Dir()

	// Find the last cursor that both histories have, for each shard.
	common := make([]log.Cursor, eng.Shards())
	diverged, unrelated := false, eng.Seed() != h.Seed
	for i := range common {
		l := dir.Log(i)
		tail := l.Tail()
		at, ok := compare(l.Lineage(), tail, h.Lineage[i], h.Tails[i])
		common[i] = at
		unrelated = unrelated || !ok
		diverged = diverged || at != tail
	}

	// Equal generations can still have different frames, if one directory was replaced by an older
	// copy of itself. proof.go explains the check.
	if !unrelated {
		others, err := r.differingShards(c, common)
		if err != nil {
			return err
		}
		if len(others) > 0 {
			r.o.Logger.Error("replication: this server and its primary have different writes at the same positions: taking a "+
				"full resync",
				"source", r.addr(), "common", fmt.Sprint(common), "shards", fmt.Sprint(others))
			for _, i := range others {
				common[i].Offset = 0 // it is not known where the difference begins, so everything is quarantined
			}
			return r.copyAll(ctx, c, common)
		}
	}

	// Without a common history nothing of this log is of use. Without frames of its own it just
	// continues.
	switch {
	case unrelated:
		r.note(func(s *Status) { s.Unfilled = r.o.Node == nil })
		r.o.Logger.Info("replication: no common history with the primary: taking a full resync", "source", r.addr())
		return r.copyAll(ctx, c, nil)
	case !diverged && r.copyMakesRoom(h):
		r.o.Logger.Info("replication: the disk is full, and the primary has less data now: taking a full resync",
			"source", r.addr())
		return r.copyAll(ctx, c, nil)
	case !diverged:
		r.dropFetch()
		return nil
	}

	// The log has frames that the primary lacks. Rewind the log to the last common cursor.
	r.tear()
	kept, err := eng.Rewind(common)
	if errors.Is(err, engine.ErrCannotRewind) {
		r.o.Logger.Warn("replication: this server has writes that its primary lacks, and can't remove them: taking a full "+
			"copy",
			"common", fmt.Sprint(common), "why", err)
		return r.copyAll(ctx, c, common)
	}
	if err != nil {
		return err
	}
	r.o.Logger.Warn("replication: this server had writes that its primary lacks: they were removed, and moved to files",
		"common", fmt.Sprint(common), "kept", kept)
	r.note(func(s *Status) { s.Rewinds, s.Quarantined = s.Rewinds+1, append(s.Quarantined, kept...) })
	return nil
}
