package fromredis

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/client"
)

const (
	// replyLimit is the longest wait for a reply during the handshake.
	replyLimit = 10 * time.Second
	ackEvery   = time.Second
	markBytes  = 40 // length of the mark at the end of a copy

	// asValkey is the version that this replica reports. A Valkey primary chooses the format of its
	// data by this version. For an older version it uses a format that cannot express all values.
	// Redis ignores the version.
	asValkey = "9.1.0"
)

// link is a connection on which a Redis primary sends its data and its commands, as to a replica.
type link struct {
	nc     net.Conn
	in     *bufio.Reader
	answer []string // the words of the reply to PSYNC
}

// openLink requests the stream of a primary over a connection that is logged in. It requests the
// stream from the byte offset on, or a full copy if replid is "?". host and port are the address of
// this replica that the primary shows. If host is empty, the primary uses the address of the
// connection. The connection counts as lost when nothing arrives for the time silence.
func openLink(c *client.Conn, silence time.Duration, host, port, replid string, offset int64) (*link, error) {
	nc, in, err := c.Detach(silence)
	if err != nil {
		return nil, err
	}

	// Without eof the primary must write its copy to disk first. Without psync2 a failover there would
	// cost a full copy.
	hello := [][]string{{"PING"}, {"REPLCONF", "listening-port", port}}
	if host != "" {
		hello = append(hello, []string{"REPLCONF", "ip-address", host})
	}
	for _, cmd := range append(hello, []string{"REPLCONF", "capa", "eof", "capa", "psync2"}) {
		if _, err := c.Do(replyLimit, cmd...); err != nil {
			return nil, fmt.Errorf("%s: %w", cmd[0], err)
		}
	}

	// Only Valkey knows this option. Redis replies with an error, which is expected.
	if _, err := c.Do(replyLimit, "REPLCONF", "version", asValkey); err != nil && !errors.As(err, new(client.Error)) {
		return nil, fmt.Errorf("REPLCONF: %w", err)
	}

	// The primary may answer only when it has begun the copy. So the limit for this reply is silence,
	// which its empty lines interrupt.
	if err := c.Send(replyLimit, []byte("PSYNC"), []byte(replid), strconv.AppendInt(nil, offset, 10)); err != nil {
		return nil, err
	}
	line, err := fullLine(in)
	if err != nil {
		return nil, err
	}
	if refusal, ok := strings.CutPrefix(line, "-"); ok {
		var advice string
		if strings.HasPrefix(refusal, "ERR unknown command") {
			advice = " (this server allows no replicas, as most managed ones: export an RDB file, and use kevy import)"
		}
		return nil, fmt.Errorf("PSYNC: %w%s", client.Error(refusal), advice)
	}
	text, ok := strings.CutPrefix(line, "+")
	words := strings.Fields(text)
	if !ok || len(words) == 0 {
		return nil, fmt.Errorf("PSYNC: %.200q", line)
	}
	return &link{nc, in, words}, nil
}

// fullLine reads a line and skips empty ones. The primary sends empty lines while it prepares its
// data.
func fullLine(in *bufio.Reader) (string, error) {
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return "", err
		}
		if line = strings.TrimRight(line, "\r\n"); line != "" {
			return line, nil
		}
	}
}

// copy reads the primary's full copy with p. It returns the position in the primary's stream at
// which the following commands begin.
func (l *link) copy(p *reading) (at position, err error) {
	if len(l.answer) != 3 || l.answer[0] != "FULLRESYNC" {
		return at, fmt.Errorf("PSYNC: %q", l.answer)
	}
	at.Replid = l.answer[1]
	if at.Offset, err = strconv.ParseInt(l.answer[2], 10, 64); err != nil {
		return at, fmt.Errorf("PSYNC: %q", l.answer)
	}

	// An RDB file shows by itself where it ends. The announced size or mark must agree, or the
	// commands would be read from a wrong byte.
	size, mark, err := announced(l.in)
	if err != nil {
		return at, err
	}
	p.o.Meter.Begin("copying", uint64(size))
	n, err := p.rdb(l.in)
	switch {
	case err != nil:
	case mark != "":
		end := make([]byte, markBytes)
		if _, err = io.ReadFull(l.in, end); err == nil && string(end) != mark {
			err = fmt.Errorf("the copy does not end with its mark after %d bytes", n)
		}
	case n != size:
		err = fmt.Errorf("the copy has %d bytes, %d were announced", n, size)
	}
	if err == nil {
		at.DB, err = streamDatabase(p.r.Aux)
	}
	return at, err
}

// streamDatabase returns the database that is selected in the stream after a full copy. aux has the
// copy's header fields. A server that is itself a replica passes on its primary's stream unchanged,
// so it sends no SELECT to a new replica.
func streamDatabase(aux map[string]string) (int, error) {
	text, ok := aux["repl-stream-db"]
	if !ok {
		return 0, nil
	}
	db, err := strconv.Atoi(text)
	if err != nil {
		return 0, fmt.Errorf("the copy has repl-stream-db %.40q, which is no database", text)
	}
	return max(db, 0), nil // -1: a SELECT follows
}

// announced reads how a copy will be sent: with its length, or with a mark at its end.
func announced(in *bufio.Reader) (size int64, mark string, err error) {
	line, err := fullLine(in)
	if err != nil {
		return 0, "", err
	}
	if m, ok := strings.CutPrefix(line, "$EOF:"); ok && len(m) == markBytes {
		return 0, m, nil
	}
	n, ok := strings.CutPrefix(line, "$")
	size, err = strconv.ParseInt(n, 10, 64)
	if !ok || err != nil || size < 0 {
		return 0, "", fmt.Errorf("no copy but %.100q", line)
	}
	return size, "", nil
}

// settleError says that commands were applied but could not be made safe. It is then unknown
// whether they will survive a crash, so nothing more is applied.
type settleError struct{ err error }

// Error implements error.
func (e *settleError) Error() string { return e.err.Error() }

// Unwrap returns the cause.
func (e *settleError) Unwrap() error { return e.err }

// isLost reports whether err means only that the connection was lost. A settleError does not mean
// this, although it may contain a net.Error: errors of the operating system, such as those of a
// disk, implement that interface.
func isLost(err error) bool {
	if errors.As(err, new(*settleError)) {
		return false
	}
	return errors.As(err, new(net.Error)) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// applier applies the commands that arrive over a link.
type applier struct {
	*link
	s  *stream
	to target
	// offset is the primary's offset up to which everything is applied and safe. The acker
	// acknowledges this offset. applied is the offset up to which everything is applied, safe or
	// not. Read applied only after run has returned.
	offset  *atomic.Int64
	applied int64
	// settled is called whenever everything applied has become safe and offset is updated. rest is
	// called when no more data has arrived, and after many commands. An error of rest ends run.
	settled func()
	rest    func(applied int64) error
}

// run applies commands until an error occurs or ctx ends. A transaction that has not arrived
// completely is then dropped.
func (a *applier) run(ctx context.Context) error {
	// Closing the connection is what ends a read that waits.
	stop := context.AfterFunc(ctx, func() { _ = a.nc.Close() })
	defer stop()
	acks := &acker{nc: a.nc, offset: a.offset}
	defer acks.run()()

	q := newRequests(a.in)
	began := a.offset.Load()
	a.applied = began

	// The primary counts this replica for WAIT by what it acknowledges. So the offset moves only when
	// the commands are safe here.
	settle := func() error {
		if err := a.to.settle(); err != nil {
			return &settleError{err}
		}
		a.offset.Store(a.applied)
		a.settled()
		return nil
	}

	// Settling waits for the disk. It is done when the input pauses, and not for each command.
	rest := func() error {
		if err := settle(); err != nil {
			return err
		}
		return a.rest(a.applied)
	}
	q.idle = rest

	// The offset counts only whole groups. After a lost connection the primary then sends an
	// incomplete transaction again from its MULTI.
	for n := 1; ; n++ {
		args, err := q.next()
		ack := err == nil && isGetAck(args)
		if err == nil {
			if err = a.s.take(args); err != nil {
				err = fmt.Errorf("offset %d: the command that follows: %w", a.applied, err)
			}
		}
		if err == nil && a.s.atRest() {
			a.applied = began + q.at()
		}

		// A primary that never pauses must get acknowledgements too. GETACK means that a client waits.
		if err == nil && (ack || n%settleEvery == 0) {
			err = rest()
		}
		if err == nil && ack {
			err = acks.send()
		}
		if err != nil {
			a.s.rewind()
			return errors.Join(err, settle())
		}
	}
}

// isGetAck reports whether a command asks for an acknowledgement.
func isGetAck(args [][]byte) bool {
	return len(args) > 1 && strings.EqualFold(string(args[0]), "REPLCONF") && strings.EqualFold(string(args[1]), "GETACK")
}

// acker acknowledges the applied offset to the primary.
type acker struct {
	mu sync.Mutex
	nc net.Conn
	// offset is the offset to acknowledge. It is nil while the copy is not yet in place. The
	// primary then gets an empty line, which shows that the replica is alive.
	offset *atomic.Int64
}

// run sends an acknowledgement every second until stop is called.
func (a *acker) run() (stop func()) {
	quit := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		every := time.NewTicker(ackEvery)
		defer every.Stop()
		for {
			_ = a.send() // the reader will notice a lost connection
			select {
			case <-quit:
				return
			case <-every.C:
			}
		}
	})
	return func() { close(quit); wg.Wait() }
}

func (a *acker) send() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.nc.SetWriteDeadline(time.Now().Add(replyLimit)); err != nil {
		return err
	}
	if a.offset == nil {
		_, err := io.WriteString(a.nc, "\n")
		return err
	}
	at := strconv.FormatInt(a.offset.Load(), 10)
	_, err := fmt.Fprintf(a.nc, "*3\r\n$8\r\nREPLCONF\r\n$3\r\nACK\r\n$%d\r\n%s\r\n", len(at), at)
	return err
}
