package messages

import (
	"bufio"
	"context"
	"encoding/binary"
	"net"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

const (
	// queueBytes bounds the queue of one node. A larger message is taken if the queue is empty. As
	// much again may be on its way into the connection.
	queueBytes = 32 << 20
	// queueEntry is what a queued message takes besides its bytes.
	queueEntry = 40
	// nearBuffer is the buffer of a connection within the group.
	nearBuffer = 64 << 10

	beatTime    = time.Second            // between two bytes of the receiver
	silenceTime = 5 * time.Second        // after which a connection counts as dead
	retryTime   = 250 * time.Millisecond // between two attempts to connect
)

// queued is a message in the queue of a sender.
type queued struct {
	encoded []byte // shared with other senders
	number  uint64 // of a published message, else 0
}

// batch is what a sender has gathered since it last sent.
type batch struct {
	queue    []queued
	bytes    int
	dropped  int    // messages that found the queue full
	newUsers bool   // the users have changed
	last     uint64 // the number of the last published message, also of an earlier or a dropped one
}

// sender sends messages to one node.
type sender struct {
	o          *Options
	self, addr string
	ctx        context.Context
	stop       context.CancelFunc
	wake       chan struct{} // has an element when there is something to send

	far bool // the node is in another group

	mu   sync.Mutex
	busy bool // runFar is running
	batch

	confirms bool            // there is a connection, and its receiver answers a confirm
	unasked  bool            // a message has been added since the last confirm
	asked    []chan struct{} // one for each confirm without an answer, which closes it
}

func newSender(ctx context.Context, o *Options, self, addr string) *sender {
	s := &sender{o: o, self: self, addr: addr, wake: make(chan struct{}, 1)}
	s.ctx, s.stop = context.WithCancel(ctx)
	return s
}

// add queues a message, or drops it if the queue is full.
func (s *sender) add(q queued) {
	s.mu.Lock()
	s.last, s.unasked = max(s.last, q.number), true
	if size := s.bytes + len(q.encoded) + queueEntry; size <= queueBytes || s.bytes == 0 {
		s.queue, s.bytes = append(s.queue, q), size
	} else {
		s.dropped++
	}

	// A sender for another group has a goroutine only while it has messages.
	if s.far && !s.busy {
		s.busy = true
		go s.runFar()
	}
	s.mu.Unlock()
	s.signal()
}

func (s *sender) usersChanged() {
	s.mu.Lock()
	s.newUsers = true
	s.mu.Unlock()
	s.signal()
}

func (s *sender) signal() {
	select {
	case s.wake <- struct{}{}:
	default: // the sender has not taken the last signal yet
	}
}

// take empties the queue.
func (s *sender) take() batch {
	s.mu.Lock()
	defer s.mu.Unlock()
	taken := s.batch
	s.batch = batch{last: taken.last}
	return taken
}

// confirmation returns a channel that is closed when the node has carried out all messages so far,
// or when the connection ends. It returns nil if there is nothing to wait for.
func (s *sender) confirmation() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.confirms && s.unasked {
		s.queue = append(s.queue, queued{encoded: Message{Kind: confirm}.encode()})
		s.unasked, s.asked = false, append(s.asked, make(chan struct{}))
		s.signal()
	}
	if len(s.asked) == 0 {
		return nil
	}
	return s.asked[len(s.asked)-1]
}

// confirmed ends the wait for the oldest confirm.
func (s *sender) confirmed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.asked) > 0 {
		close(s.asked[0])
		s.asked = s.asked[1:]
	}
}

// setConfirms notes that a connection has begun or ended. No earlier confirm gets an answer.
func (s *sender) setConfirms(confirms bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, asked := range s.asked {
		close(asked)
	}
	s.confirms, s.asked = confirms, nil
}

// run connects again and again, until the sender is stopped.
func (s *sender) run() {
	for again := true; again; {
		again = s.backOff(s.connect())
	}
}

// backOff follows a failed connection. It returns false if the sender is stopped.
func (s *sender) backOff(err error) bool {
	s.o.Logger.Debug("no connection for published messages", "node", s.addr, "error", err)
	s.take() // a node that returns must not get old messages
	return retry.Sleep(s.ctx, retryTime) == nil
}

// connect sends over one connection until that fails.
func (s *sender) connect() error {
	dialing, cancel := context.WithTimeout(s.ctx, silenceTime)
	defer cancel()
	name, buffer := service, nearBuffer
	if s.far {
		name, buffer = FarService, farBuffer
	}
	c, err := s.o.Network.Dial(dialing, s.addr, name)
	if err != nil {
		return err
	}

	// Closing the connection also ends a write that is stuck.
	ctx, end := context.WithCancelCause(s.ctx)
	defer end(nil)
	context.AfterFunc(ctx, func() { _ = c.Close() })

	// The first beat says that the node has ended the last connection, which must not overtake this
	// one.
	if _, err := c.Write(Message{Kind: hello, Name: []byte(s.self)}.encode()); err != nil {
		return err
	}
	first, err := awaitBeat(c)
	if err != nil {
		return err
	}
	s.setConfirms(first == beatAlive)
	defer s.setConfirms(false)

	// A write to a dead node can succeed for a long time. Missing beats end the connection sooner.
	go func() {
		for {
			beat, err := awaitBeat(c)
			if err != nil {
				end(err)
				return
			}
			if beat == beatConfirm {
				s.confirmed()
			}
		}
	}()
	return s.send(ctx, bufio.NewWriterSize(c, buffer))
}

func awaitBeat(c net.Conn) (byte, error) {
	if err := c.SetReadDeadline(time.Now().Add(silenceTime)); err != nil {
		return 0, err
	}
	var beat [1]byte
	_, err := c.Read(beat[:])
	return beat[0], err
}

// write writes the messages of a batch. The receiver counts the published ones, and is at the given
// number. It is told the number after a gap. w keeps its first error for Flush.
func (b *batch) write(w *bufio.Writer, counted uint64) {
	countTo := func(number uint64) {
		if counted != number {
			_, _ = w.Write(Message{Kind: lastNumber, Body: binary.AppendUvarint(nil, number)}.encode())
		}
	}
	for _, q := range b.queue {
		if q.number != 0 {
			countTo(q.number - 1)
			counted = q.number
		}
		_, _ = w.Write(q.encoded)
	}
	countTo(b.last)
}

// send writes what is queued, until an error or the end of ctx. w keeps its first error for Flush.
func (s *sender) send(ctx context.Context, w *bufio.Writer) error {
	var warned time.Time
	var idle <-chan time.Time
	var counted uint64

	// Only a connection within the group begins with the users and the scripts.
	for first := !s.far; ; first = false {
		b := s.take()
		if first || b.newUsers {
			_, _ = w.Write(sumsOf(s.o.Users()).message().encode())
		}
		b.write(w, counted)
		counted = b.last

		// The node may have missed scripts. They come after the queue, which may have a SCRIPT FLUSH.
		if first || b.dropped > 0 && !s.far {
			for _, script := range s.o.Scripts() {
				_, _ = w.Write(Message{Kind: LoadScript, Body: []byte(script)}.encode())
			}
		}

		// A slow node drops messages all the time, so one warning a minute must do.
		if b.dropped > 0 && time.Since(warned) > time.Minute {
			s.o.Logger.Warn("replica group: a node does not keep up with published messages: some are dropped",
				"node", s.addr, "messages", b.dropped)
			warned = time.Now()
		}

		if err := w.Flush(); err != nil {
			return err
		}

		// Wait for more. A connection to another group closes when it is idle, because there may be
		// thousands.
		if s.far {
			idle = time.After(idleTime)
		}
		select {
		case <-s.wake:
		case <-idle:
			return errIdle
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
