package rediscli

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

// ErrReported is a failure that the output has described already.
var ErrReported = errors.New("some commands have failed")

// sendPipe runs --pipe. The input is not parsed, so an ECHO after it shows which reply is the last.
func (s *session) sendPipe() error {
	conn, last := s.conn, rand.Text()
	var allSent atomic.Bool
	extendDeadline := func() {
		if allSent.Load() && s.pipeTimeout > 0 {
			_ = conn.SetReadDeadline(time.Now().Add(seconds(s.pipeTimeout))) // reading reports a closed connection
		}
	}
	sent := make(chan error, 1)
	go func() {
		_, err := io.Copy(conn, s.Stdin)
		if err == nil {
			fmt.Fprintln(s.Stdout, "All data transferred. Waiting for the last reply...")
		}
		sent <- err
		allSent.Store(true)
		extendDeadline()
		fmt.Fprintf(conn, "\r\n*2\r\n$4\r\nECHO\r\n$%d\r\n%s\r\n", len(last), last)
	}()

	var replies, failed int
	v, err := s.receive()
	for ; err == nil && v.text != last; v, err = s.receive() {
		extendDeadline()
		replies++
		if v.isError() {
			failed++
			fmt.Fprintln(s.Stderr, v.text)
		}
	}
	if err == nil {
		err = <-sent
	}
	if err != nil {
		return fmt.Errorf("%w (after %d replies, with %d errors)", err, replies, failed)
	}

	fmt.Fprintf(s.Stdout, "Last reply received from server.\nerrors: %d, replies: %d\n", failed, replies)
	if failed > 0 {
		return ErrReported
	}
	return nil
}
