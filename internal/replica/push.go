package replica

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/log"
)

// PushedWord is the first argument of a REPL.ACK that acknowledges a pushed message.
const PushedWord = "PUSHED"

// Push sends the log to a replica that is not in the rounds of a replica group.
type Push struct {
	sender

	link   *Link
	most   int          // bytes of frames in a message
	at     []log.Cursor // after the frames that were sent
	number uint64       // of the last message
	tail   []byte       // memory

	acked chan struct{} // has an element after an acknowledgement
	stamp atomic.Uint64 // the replica's clock in the newest one
	full  atomic.Uint64 // the shards to leave out, as a log.ShardSet
	ended atomic.Bool
}

// Pushes reports whether REPL.PULL begins a Push on this link.
func (l *Link) Pushes() bool { return l.knows.Push }

// NewPush prepares the answer to REPL.PULL, and must be followed by Run. write sends bytes to the
// replica, and waits if many are unsent.
func (l *Link) NewPush(args [][]byte, write func([]byte) error) (*Push, error) {
	if l.push != nil && !l.push.ended.Load() {
		return nil, errors.New("ERR this connection gets its frames already")
	}
	most, _, at, err := l.parsePull(args)
	if err != nil {
		return nil, err
	}

	// The link's commands go on meanwhile, so the push takes the readers for itself.
	p := &Push{link: l, most: most, at: at, acked: make(chan struct{}, 1)}
	p.write, p.known = write, make([]shardState, len(at))
	p.frames = Link{
		primary: l.primary, dir: l.dir, history: l.history, readers: l.readers, full: l.full, begun: l.begun,
		wake: make(chan struct{}, 1),
	}
	l.readers, l.push = nil, p
	l.noteCommand(false, true)
	return p, nil
}

// Run sends messages until ctx ends or something fails. It returns the error to reply.
func (p *Push) Run(ctx context.Context) error {
	var alive sync.WaitGroup
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		alive.Wait()
		p.frames.closeReaders()
		p.ended.Store(true)
	}()
	alive.Go(func() { p.keepAlive(ctx) })

	// The first message does not wait, because it shows that the link works.
	for wait := time.Duration(0); p.awaitWindow(ctx); wait = pullWait {
		if err := p.sendNext(ctx, wait); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// awaitWindow returns false if ctx ends before the next message may leave.
func (p *Push) awaitWindow(ctx context.Context) bool {
	for ctx.Err() == nil {
		var due <-chan time.Time
		switch delay, open := p.window.delay(time.Now()); {
		case delay > 0:
			due = time.After(delay)
		case open:
			return true
		}
		select {
		case <-due:
		case <-p.acked:
		case <-ctx.Done():
		}
	}
	return false
}

// sendNext sends a message as soon as there is news, and after wait at the latest.
func (p *Push) sendNext(ctx context.Context, wait time.Duration) error {
	l := &p.frames
	wanted := slices.Clone(p.at)
	for i := range wanted {
		if log.ShardSet(p.full.Load()).Has(i) {
			wanted[i] = log.Cursor{}
		}
	}

	if err := l.awaitParts(ctx, p.most, wait, wanted); err != nil {
		return err
	}
	size := 0
	for i := range l.parts {
		part := &l.parts[i]
		p.at[part.shard] = log.Cursor{Generation: part.gen.Generation, Offset: part.next}
		size += part.size()
	}

	// A replica that reaches the tails has all frames from before both clocks, so these come first.
	numbers := [3]uint64{uint64(l.primary.eng.Now()), p.stamp.Load(), bit(l.primary.wantsDurable())}
	tails := wanted
	for i := range tails {
		tails[i] = l.dir.Log(i).Tail()
	}
	p.tail = appendCursors(appendCursors(p.tail[:0], tails, p.at), l.lastPoint, p.at)
	if err := p.awaitRelease(); err != nil {
		return err
	}

	p.number++
	p.window.add(sentMessage{p.number, time.Now(), size, l.lastPoint})
	return p.sendParts(numbers, p.tail)
}

// awaitRelease returns nil when the gathered frames may leave. Only committed state leaves a
// replica group, and a primary without a lease may have been replaced.
func (p *Push) awaitRelease() (err error) {
	primary := p.link.primary
	if primary.eng.InGroup() && !p.link.knows.Rounds {
		if primary.rounds.Load() != nil && primary.Leased != nil && !primary.Leased() {
			err = primary.eng.ConfirmPrimary()
		} else {
			err = primary.eng.AwaitCommit()
		}
	}
	switch {
	case err != nil:
		return err
	case primary.eng.Dir() != p.frames.dir:
		return errReplaced
	}
	return p.link.mayCopy()
}

// AckPushed takes the numbers of a REPL.ACK PUSHED. It is a command of the link, and has no reply
// but an error.
func (l *Link) AckPushed(args [][]byte) error {
	n, err := uints(args)
	p := l.push
	if err != nil || len(n) != 5 || p == nil {
		return errors.New("ERR REPL.ACK PUSHED takes five numbers, after REPL.PULL")
	}
	number, reached := n[0], n[1] != 0
	p.stamp.Store(n[2])
	p.compress.Store(n[3] != 0)
	if p.full.Swap(n[4]) != n[4] {
		signal(p.frames.wake)
	}
	message, _ := p.window.acknowledge(number, time.Now())
	signal(p.acked)

	if reached && message.point != nil && l.dir == l.primary.eng.Dir() {
		l.reach(message.point)
	}
	return nil
}
