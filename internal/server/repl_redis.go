package server

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/server/role"
	"github.com/kevydb/kevy/resp"
)

// redisReplica is what a Redis replica says about itself before PSYNC.
type redisReplica struct {
	kevy replica.Capabilities // what a kevy replica has announced

	host, port string
	eof        bool   // it can read a copy without a length in front
	psync2     bool   // it understands a new stream id when it continues a stream
	copyOnly   bool   // it wants a copy without a stream after it
	redis8     bool   // it is Redis 8.0 or later
	version    string // of a Valkey replica, empty for others

	noKeys, noFunctions bool                  // the copy leaves out keys or functions
	stream              *replica.RedisReplica // set when the replica is being served
}

const (
	msgFiltered = "ERR Filtered replica requires EOF capability"
	// streamAhead is how many bytes may wait for a replica's socket before more are produced.
	streamAhead = 4 << 20
	// streamPoll is the time between two looks at these bytes.
	streamPoll = 2 * time.Millisecond
	// pingEvery is the time without commands after which a Redis replica gets a PING. It suits every
	// repl-timeout, which only the replica knows.
	pingEvery = time.Second
)

// unbounded sets no limit for a connection's output. The stream to a Redis replica needs none,
// because streamTo waits for the replica.
var unbounded resp.OutputBounds

// psyncCommand is PSYNC replicationid offset: a Redis server becomes a replica of this one.
func psyncCommand(s *session, args [][]byte) {
	offset, ok := command.ParseInt(args[2])
	switch {
	case s.redisReplica.stream != nil: // no reply, as in Redis: the replica is being served
	case len(args) > 3 && isName(args[3], "failover"):
		if !s.refusedInGroup("PSYNC FAILOVER") {
			s.w.Error(failoverRefusal(s.srv.role.Link() != nil))
		}
	case s.srv.role.LinkDown():
		s.w.Error(msgNoMasterLink)
	case !ok:
		s.w.Error(msgNotInteger)
	default:
		s.serveRedisReplica(replica.RedisReplicaOptions{
			Replid: string(args[1]), Offset: offset - 1, PSync2: s.redisReplica.psync2,
		})
	}
}

// syncCommand is SYNC: a copy and the stream after it, for tools such as redis-cli --rdb.
func syncCommand(s *session, _ [][]byte) {
	switch {
	case s.redisReplica.stream != nil: // no reply, as in Redis: the replica is being served
	case s.srv.role.LinkDown():
		s.w.Error(msgNoMasterLink)
	default:
		s.serveRedisReplica(replica.RedisReplicaOptions{Replid: "?", Sync: true})
	}
}

// serveRedisReplica serves a Redis replica until it disconnects. It completes o with what the
// replica has said in REPLCONF.
func (s *session) serveRedisReplica(o replica.RedisReplicaOptions) {
	srv := s.srv
	if s.redisReplica.noKeys && !s.redisReplica.eof {
		s.w.Error(msgFiltered)
		return
	}

	host, _, err := net.SplitHostPort(s.conn.RemoteAddr())
	if err != nil {
		host = "127.0.0.1" // a unix socket
	}

	ctx, cancel := context.WithCancel(srv.ctx)
	o.Host, o.Port, o.ID = cmp.Or(s.redisReplica.host, host), cmp.Or(s.redisReplica.port, "0"), role.NewID()
	o.EOF, o.CopyOnly, o.NoKeys, o.NoFunctions = s.redisReplica.eof, s.redisReplica.copyOnly, s.redisReplica.noKeys,
		s.redisReplica.noFunctions
	o.Timeout, o.Backlog, o.Send = srv.replTimeout(), srv.config().ReplBacklogSize, s.streamTo(ctx)
	addr := net.JoinHostPort(o.Host, o.Port)
	o.Ping, o.Fields = pingEvery, replica.FieldsOf(s.redisReplica.version, s.redisReplica.redis8)

	// A tool such as redis-cli --rdb only stores the copy. It can't say which server will load it.
	if (o.Sync || o.CopyOnly) && o.Fields == replica.FieldsUnsaid && dumpForm(srv.config()) == rdb.Valkey {
		o.Fields = replica.FieldsValkey
	}
	o.Disconnect = s.conn.Close
	o.Warn = func(text string) { srv.log.Warn(text, "replica", addr) }

	// From now on the connection belongs to the replica, with a new link.
	k := srv.role.Replicas().NewRedisReplica(o)
	s.redisReplica.stream = k
	if s.link != nil {
		s.link.Close()
	}
	s.link = k.Link()
	s.link.OnClose(cancel)
	s.servesReplica()
	s.conn.SetOutputBounds(&unbounded)

	srv.log.Info("replication: a Redis replica connects", "replica", addr, "stream", o.Replid, "offset", o.Offset+1,
		"copy only", o.CopyOnly)
	srv.jobs.Go(func() {
		err := k.Serve(ctx, func() time.Duration { return socketStalled(s.conn.FD()) })
		if err == nil {
			s.conn.Post(s.conn.CloseAfterReply)
			return
		}
		if ctx.Err() == nil {
			srv.log.Warn("replication: stopped serving a Redis replica", "replica", addr, "error", err)
		}
		s.conn.Close()
	})
}

// failoverRefusal is the reply to a Redis primary that wants to hand over to this server. The
// primary then gives up its failover. This server has a history of its own and can't continue that
// of a Redis server.
func failoverRefusal(follows bool) string {
	if !follows {
		return "ERR PSYNC FAILOVER can't be sent to a master."
	}
	return "ERR PSYNC FAILOVER is not for a kevy: REPLICAOF NO ONE promotes it"
}

// streamTo returns a function that sends bytes to the session's client and waits until the client
// has taken most of them. The function fails when ctx ends. It also fails if the client neither
// takes nor sends anything for repl-timeout.
func (s *session) streamTo(ctx context.Context) func([]byte) error {
	return func(b []byte) error {
		left, moved := len(b), time.Now()
		for first := true; ; first = false {
			// Only the loop may use the connection. It appends the bytes once, and reports how many
			// are left.
			told := make(chan struct{})
			s.conn.Post(func() {
				if first {
					s.conn.W.Buf = append(s.conn.W.Buf, b...)
				}
				n := s.conn.OutputPending()
				if n < left {
					moved = time.Now()
				} else if last := s.conn.LastActive(); last.After(moved) {
					moved = last
				}
				left = n
				close(told)
			})

			select {
			case <-told:
			case <-ctx.Done(): // a closed connection does not run the function above
				return context.Cause(ctx)
			}

			switch limit := s.srv.replTimeout(); {
			case left < streamAhead:
				return nil
			case time.Since(moved) > limit:
				return fmt.Errorf("nothing was taken for %s", limit)
			}

			if retry.Sleep(ctx, streamPoll) != nil {
				return context.Cause(ctx)
			}
		}
	}
}
