package server

import (
	"context"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/resp"
)

// pushAhead is about how many bytes may wait for a replica's socket. They would all go out before
// the first compressed ones, so they are few.
const pushAhead = 256 << 10

// beginPush answers the REPL.PULL of a replica that takes pushes. The connection is not parked,
// because the acknowledgements come as its commands.
func (s *session) beginPush(args [][]byte) {
	ctx, cancel := context.WithCancel(s.srv.ctx)
	push, err := s.link.NewPush(args[1:], s.pushTo(ctx))
	if err != nil {
		cancel()
		s.w.Error(errorReply(err))
		return
	}
	s.link.OnClose(cancel)
	s.srv.jobs.Go(func() {
		defer cancel()
		if err := push.Run(ctx); ctx.Err() == nil {
			s.conn.Post(func() { s.conn.W.Error(errorReply(err)) })
		}
	})
}

// pullRequest stands for the request that has begun a push.
var pullRequest = [][]byte{[]byte("REPL.PULL")}

// ackPushed is REPL.ACK PUSHED. It opens the window for more frames, so the user must still be
// allowed to pull.
func (s *session) ackPushed(numbers [][]byte) {
	if text := new(refusal).decide(s.account.Load().User(), command.Lookup(pullRequest[0]), pullRequest); text != "" {
		s.w.Error(text)
	} else if err := s.link.AckPushed(numbers); err != nil {
		s.w.Error(err.Error())
	}
}

// pushTo returns a function that sends bytes to the session's client. It waits for the loop only
// after each pushAhead bytes. Primary.CloseSilent ends a replica that takes nothing.
func (s *session) pushTo(ctx context.Context) func([]byte) error {
	unsent, pending := 0, make(chan int, 1)
	return func(b []byte) error {
		// A large piece has room for those that the loop will append to it in the same turn.
		room := len(b)
		if room > pushAhead/4 {
			room += pushAhead + pushAhead/2
		}
		own := append(resp.TakeBuffer(room), b...)
		s.conn.Post(func() { s.conn.Give(own) })

		for unsent += len(b); unsent >= pushAhead && ctx.Err() == nil; {
			s.conn.Post(func() { pending <- s.unsentPush() })
			select {
			case unsent = <-pending:
			case <-ctx.Done(): // a closed connection runs nothing that is posted
			}
			if unsent >= pushAhead {
				_ = retry.Sleep(ctx, streamPoll)
			}
		}
		return ctx.Err()
	}
}

// unsentPush returns the output that waits for the socket or for a commit. That of this turn is
// about to leave.
func (s *session) unsentPush() int {
	if s.conn.Held() {
		return s.conn.OutputPending()
	}
	return s.conn.Unsent()
}
