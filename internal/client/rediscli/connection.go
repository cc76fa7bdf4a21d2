package rediscli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/tidwall/redcon"
)

// maxRedirects ends a command that two nodes of a cluster pass to each other.
const maxRedirects = 16

// cliError is an error in the words of redis-cli, which scripts search for.
type cliError string

func (f cliError) Error() string { return string(f) }

// reason describes an error of the network as the C library does: "Connection refused".
func reason(err error) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		text := errno.Error()
		return strings.ToUpper(text[:1]) + text[1:]
	}
	if errors.Is(err, io.EOF) {
		return "Server closed the connection"
	}
	return err.Error()
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

// connect opens the connection, unless it is open.
func (s *session) connect() error {
	if s.conn != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), cmp.Or(seconds(s.timeout), time.Minute))
	defer cancel()
	conn, err := s.server.Open(ctx)
	if err != nil {
		return cliError("Could not connect to Redis at " + s.server.Addr + ": " + reason(err))
	}
	s.conn, s.replies = conn, bufio.NewReader(conn)

	// A refused login is only reported. Health checks send a password to servers that have none.
	if s.typedPassword || s.server.Password != "" {
		auth := []string{"AUTH", s.server.Password}
		if s.server.User != "" {
			auth = []string{"AUTH", s.server.User, s.server.Password}
		}
		v, err := s.exchange(auth...)
		if err != nil {
			return err
		}
		if v.isError() {
			fmt.Fprintln(s.Stderr, "AUTH failed:", v.text)
		}
	}

	// Here redis-cli goes on too, so that "-n 99 FLUSHDB" empties database 0. This client stops.
	if s.db != 0 {
		err = s.require("SELECT", strconv.Itoa(s.db))
	}
	if err == nil && s.resp3 {
		err = s.require("HELLO", "3")
	}
	return err
}

// require runs a command that must succeed, and disconnects otherwise.
func (s *session) require(args ...string) error {
	v, err := s.exchange(args...)
	if v.isError() {
		s.disconnect()
		return cliError(strings.Join(args, " ") + " failed: " + v.text)
	}
	return err
}

func (s *session) disconnect() {
	if s.conn != nil {
		_ = s.conn.Close()
		s.conn = nil
	}
}

// exchange sends a command, and reads the next reply. REQUIRES: the connection is open.
func (s *session) exchange(args ...string) (value, error) {
	request := redcon.AppendArray(nil, len(args))
	for _, arg := range args {
		request = redcon.AppendBulkString(request, arg)
	}
	_, _ = s.conn.Write(request) // reading gives the error too, or the reply with which the server has hung up
	return s.receive()
}

// receive reads the next reply. REQUIRES: the connection is open.
func (s *session) receive() (value, error) {
	v, err := readValue(s.replies, 0)
	if err != nil {
		s.disconnect()
		return v, cliError("Error: " + reason(err))
	}
	return v, nil
}

// ask is exchange, but with -c it goes to the node that owns the key.
func (s *session) ask(args []string) (value, error) {
	for redirects := 0; ; redirects++ {
		v, err := s.exchange(args...)
		if !s.followMoved || !v.isError() || redirects == maxRedirects {
			return v, err
		}
		words := strings.Fields(v.text) // MOVED 3999 10.0.0.2:6379
		if len(words) != 3 || (words[0] != "MOVED" && words[0] != "ASK") {
			return v, nil
		}

		// An IPv6 address comes without brackets. An empty host means the same host.
		colon := strings.LastIndexByte(words[2], ':')
		host, port := strings.Trim(words[2][:max(colon, 0)], "[]"), words[2][colon+1:]
		sameHost, _, _ := net.SplitHostPort(s.server.Addr)
		s.server.Addr = net.JoinHostPort(cmp.Or(host, sameHost), port)

		s.disconnect()
		if err = s.connect(); err == nil && words[0] == "ASK" {
			err = s.require("ASKING")
		}
		if err != nil {
			return v, err
		}
	}
}
