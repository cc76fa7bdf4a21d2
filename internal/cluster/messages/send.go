package messages

import (
	"bufio"
	"context"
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
	queueEntry = 32
	// nearBuffer is the buffer of a connection within the group.
	nearBuffer = 64 << 10

	beatTime    = time.Second            // between two bytes of the receiver
	silenceTime = 5 * time.Second        // after which a connection counts as dead
	retryTime   = 250 * time.Millisecond // between two attempts to connect
)

// sender sends messages to one node.
type sender struct {
	o          *Options
	self, addr string
	ctx        context.Context
	stop       context.CancelFunc
	wake       chan struct{} // has an element when there is something to send

	far bool // the node is in another group

	mu       sync.Mutex
	busy     bool     // runFar is running
	queue    [][]byte // encoded messages, shared with other senders
	bytes    int
	dropped  int  // messages that found the queue full
	newUsers bool // the users have changed
}

func newSender(ctx context.Context, o *Options, self, addr string) *sender {
	s := &sender{o: o, self: self, addr: addr, wake: make(chan struct{}, 1)}
	s.ctx, s.stop = context.WithCancel(ctx)
	return s
}

// add queues an encoded message, or drops it if the queue is full.
func (s *sender) add(encoded []byte) {
	s.mu.Lock()
	if size := s.bytes + len(encoded) + queueEntry; size <= queueBytes || s.bytes == 0 {
		s.queue, s.bytes = append(s.queue, encoded), size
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
func (s *sender) take() (queue [][]byte, dropped int, newUsers bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue, dropped, newUsers = s.queue, s.dropped, s.newUsers
	s.queue, s.bytes, s.dropped, s.newUsers = nil, 0, 0, false
	return queue, dropped, newUsers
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
	if err := awaitBeat(c); err != nil {
		return err
	}

	// A write to a dead node can succeed for a long time. Missing beats end the connection sooner.
	go func() {
		var err error
		for err == nil {
			err = awaitBeat(c)
		}
		end(err)
	}()
	return s.send(ctx, bufio.NewWriterSize(c, buffer))
}

func awaitBeat(c net.Conn) error {
	if err := c.SetReadDeadline(time.Now().Add(silenceTime)); err != nil {
		return err
	}
	_, err := c.Read(make([]byte, 1))
	return err
}

// send writes what is queued, until an error or the end of ctx. w keeps its first error for Flush.
func (s *sender) send(ctx context.Context, w *bufio.Writer) error {
	var warned time.Time
	var idle <-chan time.Time

	// Only a connection within the group begins with the users and the scripts.
	for first := !s.far; ; first = false {
		queue, dropped, newUsers := s.take()
		if first || newUsers {
			_, _ = w.Write(sumsOf(s.o.Users()).message().encode())
		}
		for _, encoded := range queue {
			_, _ = w.Write(encoded)
		}

		// The node may have missed scripts. They come after the queue, which may have a SCRIPT FLUSH.
		if first || dropped > 0 && !s.far {
			for _, script := range s.o.Scripts() {
				_, _ = w.Write(Message{Kind: LoadScript, Body: []byte(script)}.encode())
			}
		}

		// A slow node drops messages all the time, so one warning a minute must do.
		if dropped > 0 && time.Since(warned) > time.Minute {
			s.o.Logger.Warn("replica group: a node does not keep up with published messages: some are dropped",
				"node", s.addr, "messages", dropped)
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
