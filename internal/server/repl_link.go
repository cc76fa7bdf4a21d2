package server

import (
	"cmp"
	"context"
	"net"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/resp"
)

// The commands that a kevy replica sends to its primary. Package replica describes the protocol.

func replSnapshotCommand(s *session, args [][]byte) {
	args = longcopy.CloneArgs(args)
	s.onLink(func(w *resp.Writer, k *replica.Link) { replyDocument(w)(k.Offer(args[1:])) })
}

func replFetchCommand(s *session, args [][]byte) {
	args = longcopy.CloneArgs(args)
	s.onLink(func(w *resp.Writer, k *replica.Link) {
		if err := k.Fetch(args[1:], w); err != nil {
			w.Error(errorReply(err))
		}
	})
}

// replAckCommand is REPL.ACK. It comes on the replica's second connection, which has no link. Only
// the acknowledgement of a pushed message comes on the link.
func replAckCommand(s *session, args [][]byte) {
	if s.link != nil && string(args[1]) == replica.PushedWord {
		s.ackPushed(args[2:])
		return
	}
	reply, err := s.srv.role.Replicas().AnswerAck(args)
	if err != nil {
		s.w.Error(err.Error())
		return
	}
	s.servesReplica()
	s.w.Simple(reply)
}

const msgNoLink = "ERR REPL.HELLO comes first on this connection"

// onLink runs fn with the session's link, on a goroutine.
func (s *session) onLink(fn func(*resp.Writer, *replica.Link)) {
	k := s.link
	if k == nil {
		s.w.Error(msgNoLink)
		return
	}
	s.parkRun(func(w *resp.Writer) { k.Serve(false, func() { fn(w, k) }) })
}

// replyDocument returns a function that replies the given bytes or error.
func replyDocument(w *resp.Writer) func([]byte, error) {
	return func(b []byte, err error) {
		if err != nil {
			w.Error(errorReply(err))
			return
		}
		w.Bulk(b)
	}
}

// msgNoMasterLink is the reply to a server that wants to copy from this replica while this one has
// no link to its own primary. The end of this replica's history may have to be rewound later. The
// other server would have to rewind as far, perhaps when the frames needed for that are gone.
const msgNoMasterLink = "NOMASTERLINK Can't SYNC while not connected with my master"

// replHelloCommand is REPL.HELLO. It makes the connection the link of a replica, in place of an
// earlier link of the same connection.
func replHelloCommand(s *session, args [][]byte) {
	if s.srv.role.LinkDown() {
		s.w.Error(msgNoMasterLink)
		return
	}
	host, _, err := net.SplitHostPort(s.conn.RemoteAddr())
	if err != nil {
		host = "127.0.0.1" // a unix socket
	}
	k, b, err := s.srv.role.Replicas().Hello(args, host, s.redisReplica.kevy, s.conn.Close)
	if err != nil {
		s.w.Error(errorReply(err))
		return
	}
	if s.link != nil {
		s.link.Close()
	}
	s.link = k
	s.servesReplica()
	s.w.Bulk(b)
}

// servesReplica records that the connection belongs to a replica. It is no longer a normal client,
// and no pause applies to it.
func (s *session) servesReplica() {
	if !s.replica {
		s.replica = true
		s.conn.SetIdleExempt(true)
		s.setInfo(func(i *clientinfo.Info) { i.Replica = true })
	}
}

func replCheckCommand(s *session, args [][]byte) {
	args = longcopy.CloneArgs(args)
	s.onLink(func(w *resp.Writer, _ *replica.Link) {
		sums, err := s.srv.role.Replicas().Check(args[1:])
		if err != nil {
			w.Error(errorReply(err))
			return
		}
		w.Array(len(sums))
		for _, n := range sums {
			w.Int(n)
		}
	})
}

func replPullCommand(s *session, args [][]byte) {
	k := s.link
	if k == nil {
		s.w.Error(msgNoLink)
		return
	}
	s.signsOfLife.on = false // a line feed must not come between the pieces of a reply
	if k.Pushes() {
		s.beginPush(args)
		return
	}
	args = longcopy.CloneArgs(args)
	mayStream := !s.multi.running && !s.muted()
	s.parkWait(func(ctx context.Context, w *resp.Writer) {
		out := replica.Output{Writer: w}
		if mayStream {
			out.Flush = func() error { return s.sendAhead(ctx, w) }
		}
		k.Serve(true, func() { k.Pull(ctx, args[1:], out) })
	})
}

// sendAhead sends the beginning of a parked command's reply, and empties w. It first waits until
// the replica has taken the piece before, so the server holds two pieces at most.
func (s *session) sendAhead(ctx context.Context, w *resp.Writer) error {
	piece, pending := w.Buf, make(chan int, 1)
	w.Buf = resp.TakeBuffer(len(piece))
	timeout := time.Duration(s.srv.config().ReplTimeout) * time.Second

	for before, movedAt := 0, time.Now(); time.Since(movedAt) < timeout; time.Sleep(time.Millisecond) {
		s.conn.Post(func() {
			n := s.conn.OutputPending()
			if n == 0 {
				s.conn.Give(piece)
			}
			pending <- n
		})
		select {
		case n := <-pending:
			if n == 0 {
				return nil
			}
			if n != before {
				before, movedAt = n, time.Now()
			}
		case <-ctx.Done(): // a closed connection runs nothing that is posted
			return ctx.Err()
		}
	}
	return context.DeadlineExceeded
}

// formatVeto is the engine.FormatVeto of the other nodes and the replicas.
func (srv *Server) formatVeto(format int, forced bool) (why string) {
	if n := srv.node(); n != nil {
		if why = n.Record().NeedsOlderFormat(format); why == "" && srv.routing.on {
			why = srv.clusterMap().NeedsOlderFormat(format)
		}
	}
	return cmp.Or(why, srv.role.FormatVeto(format, forced))
}
