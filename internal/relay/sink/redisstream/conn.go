package redisstream

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// replyTimeout is the longest time for a request and its reply.
const replyTimeout = 30 * time.Second

// Close implements sink.Sink.
func (s *stream) Close() error {
	if s.conn != nil {
		s.conn.Close()
		s.conn = nil
	}
	return nil
}

// connected runs f with a connection, and gives its error a class. After an error it closes the
// connection, so that the next call finds the new primary after a failover.
func (s *stream) connected(ctx context.Context, f func() error) (err error) {
	fresh := s.conn == nil
	if fresh {
		nc, err := s.server.Open(ctx)
		if err != nil {
			return err
		}
		s.conn = client.New(nc)
	}

	// Only Close interrupts a request. If ctx has closed the connection, it is dropped also after a
	// success.
	stop := context.AfterFunc(ctx, s.conn.Close)
	if fresh {
		err = s.login()
	}
	if err == nil {
		err = f()
	}
	if !stop() || err != nil {
		_ = s.Close()
	}
	if err != nil {
		return classify(cmp.Or(ctx.Err(), err))
	}
	return nil
}

// dialTLS returns a function that connects over TLS. It leaves the handshake to the first request,
// which has a timeout.
func dialTLS(secure *tls.Config) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := client.DialTCP(ctx, addr)
		if err != nil {
			return nil, err
		}
		return tls.Client(nc, secure), nil
	}
}

// login logs in and selects the database. Unlike Conn.Login it also logs in a user who has no
// password.
func (s *stream) login() error {
	if s.server.User != "" || s.server.Password != "" {
		_, err := s.conn.Do(replyTimeout, "AUTH", cmp.Or(s.server.User, "default"), s.server.Password)
		// A server without AUTH repeats the arguments in its error.
		if text, ok := errors.AsType[client.Error](err); ok && strings.HasPrefix(string(text), unknownCommand) {
			return client.Error(unknownCommand + " 'AUTH'")
		}
		if err != nil {
			return err
		}
	}
	if s.db == 0 {
		return nil
	}
	_, err := s.conn.Do(replyTimeout, "SELECT", strconv.Itoa(s.db))
	return err
}

// call sends a command and returns its reply. An error reply is returned as a client.Error.
func (s *stream) call(args [][]byte) (any, error) {
	// A server that refuses a large request replies and closes before the request is complete. So
	// the reply is read even if the write has failed.
	sendErr := s.conn.Send(replyTimeout, args...)
	reply, err := s.conn.Skip()
	if refusal, ok := reply.(client.Error); ok {
		return nil, refusal
	}
	return reply, cmp.Or(sendErr, err)
}

const unknownCommand = "ERR unknown command"

// passing has the prefixes of error replies that need no change of the relay or its events.
var passing = []string{
	"OOM", "READONLY", "LOADING", "BUSY", "MASTERDOWN", "MISCONF", "NOREPLICAS", "TRYAGAIN", "CLUSTERDOWN",
	"ERR max number of clients",
}

// classify gives an error its class.
func classify(err error) error {
	reply, isReply := errors.AsType[client.Error](err)
	text := string(reply)

	// Redis 6 puts its own words before the error of a script's command.
	if _, inner, found := strings.Cut(text, ": -"); found && strings.HasPrefix(text, "ERR Error running script") {
		text = inner
	}
	switch {
	case !isReply && !sink.TLSRefused(err):
		return err
	case slices.ContainsFunc(passing, func(prefix string) bool { return strings.HasPrefix(text, prefix) }):
		return err
	case strings.HasPrefix(text, "ERR Protocol error: invalid bulk length"):
		return fmt.Errorf("%w: an event is larger than the server's proto-max-bulk-len: %w", sink.ErrTooLarge, err)
	case strings.HasPrefix(text, "MOVED"), strings.HasPrefix(text, "ASK"):
		return fmt.Errorf("%w: the URL must name the cluster node that has the stream: %w", sink.ErrPermanent, err)
	}
	return fmt.Errorf("%w: %w", sink.ErrPermanent, err)
}
