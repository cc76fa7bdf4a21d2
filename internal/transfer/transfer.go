// Package transfer is MIGRATE: it moves keys to another server with DUMP and RESTORE.
//
// Redis stops all clients while MIGRATE waits for the target. Here no lock is held meanwhile.
// Instead the keys are watched, as by WATCH. They are deleted only if none has changed since it was
// read, and are sent again otherwise.
//
// Tools that move many keys call MIGRATE again and again, so connections are kept (targets.go).
package transfer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/resp"
)

// Replies of MIGRATE.
const (
	msgConnect = "IOERR error or timeout connecting to the client"
	msgIO      = "IOERR error or timeout talking to target instance"
	msgBusy    = "ERR the keys changed again and again while they were sent: the target instance may have older " +
		"values, nothing was deleted here"
	msgSlotGone = "ERR the slot of the keys is being moved: the target instance may have some of the keys, " +
		"nothing was deleted here"
)

// tries is how often keys are sent that change meanwhile.
const tries = 10

// Request is a parsed MIGRATE.
type Request struct {
	Keys           [][]byte
	FromDB         int
	ToDB           int64
	Addr           string
	User, Password string
	Timeout        time.Duration // for connecting, and for each command
	Copy           bool          // keep the keys here
	Replace        bool          // overwrite keys that the target has
}

// move is a running Request.
type move struct {
	Request
	ctx   context.Context
	eng   *engine.Engine
	local *command.Ctx // for the commands on this server
	reply resp.Writer  // of the last of these commands

	targets *Targets
	target  *client.Conn    // nil until the target has accepted the login and the database, and after a failure
	sent    map[string]bool // keys that the target has got from here
	other   bool            // the target reads the form that DUMP does not return
}

// localError is the reply if this server has failed: it has lost a value, or can't delete the
// keys that the target has.
type localError string

func (e localError) Error() string { return string(e) }

var errConnect = errors.New("transfer: the target can't be reached")

// Run moves the keys and writes MIGRATE's reply to w. t gets what the deletions must wait for. ctx
// limits only the time for connecting. REQUIRES: no shard lock is held; eng is the same in all
// calls.
func (ts *Targets) Run(ctx context.Context, eng *engine.Engine, r Request, w *resp.Writer, t *engine.Ticket) {
	m, _ := ts.moves.Get().(*move)
	if m == nil {
		m = &move{local: eng.NewCtx(), targets: ts, sent: make(map[string]bool)}
		m.local.NoTouch, m.local.W = true, &m.reply
	}
	m.Request, m.ctx, m.eng = r, ctx, eng
	m.local.Select(r.FromDB)
	defer m.end()

	// Only a changed key leads to another try. After an error the client decides what to do.
	for range tries {
		switch done, err := m.try(t); {
		case err != nil:
			w.Error(errorReply(err))
			return
		case done && len(m.sent) == 0:
			w.Simple("NOKEY")
			return
		case done:
			w.OK()
			return
		}
	}
	w.Error(msgBusy)
}

// end gives back the connection, and the memory unless it is large.
func (m *move) end() {
	const mostBytes, mostKeys = 1 << 20, 1 << 10
	if m.target != nil {
		m.targets.put(m.route(), m.target)
	}
	if cap(m.reply.Buf) <= mostBytes && len(m.sent) <= mostKeys {
		clear(m.sent)
		m.Request, m.target, m.other = Request{}, nil, false
		m.targets.moves.Put(m)
	}
}

func (r *Request) route() route { return route{r.Addr, r.User, r.Password, r.ToDB} }

func errorReply(err error) string {
	if local, ok := errors.AsType[localError](err); ok {
		return string(local)
	}
	if refused, ok := errors.AsType[client.Error](err); ok {
		return "ERR Target instance replied with error: " + string(refused)
	}
	if errors.Is(err, errConnect) {
		return msgConnect
	}
	return msgIO
}

// try sends the keys once and deletes those that the target has. done is false if a key has changed
// meanwhile. If the target refuses a key, the other keys are moved all the same.
func (m *move) try(t *engine.Ticket) (done bool, err error) {
	// The watch begins before the first read, so it sees every change that the target has missed.
	watch := m.eng.NewWatch()
	defer watch.Clear()
	if !m.Copy {
		for _, key := range m.Keys {
			watch.Add(m.FromDB, key)
		}
	}

	// An error reply concerns one key. Any other failure, or a refused login, ends the sending.
	var took [][]byte
	for _, key := range m.Keys {
		there, failure := m.send(key)
		err = cmp.Or(err, failure)
		if failure != nil && (m.target == nil || !errors.As(failure, new(client.Error))) {
			break
		}
		if there {
			took = append(took, key)
		}
	}

	// The keys that the target has are deleted even after a failure, so that none exists twice.
	if m.Copy || len(took) == 0 {
		return true, err
	}
	done, kept := m.remove(took, watch, t)
	if err == nil {
		err = kept
	}
	return done, err
}

// send gives the target the current value of the key. there is false if the key does not exist.
func (m *move) send(key []byte) (there bool, err error) {
	// These are two reads. If the key changes between them, the watch notices.
	var seen engine.Ticket
	deadline := string(bytes.Trim(m.read(&seen, "pexpiretime", key), ":\r\n"))
	dump := m.read(&seen, "dump", key)
	if deadline == "-"+engine.MsgSlotGone || string(dump) == "-"+engine.MsgSlotGone+"\r\n" {
		return false, localError(msgSlotGone)
	}
	payload, there := bulkBytes(dump)

	// The target must not get a value that this server may still lose.
	if err := m.eng.Await(&seen); engine.Lost(err) {
		return false, localError(engine.Misconf(err))
	}
	if !there {
		if m.sent[string(key)] { // the key was deleted after it had been sent
			return false, m.do([]byte("DEL"), key)
		}
		return false, nil
	}

	if deadline == "-1" || deadline == "-2" { // no deadline, or the key was created between the two reads
		deadline = "0"
	}

	// An earlier try may have sent an older value, which must be replaced even without REPLACE.
	args := [][]byte{[]byte("RESTORE"), key, []byte(deadline), payload, []byte("ABSTTL")}
	if m.Replace || m.sent[string(key)] {
		args = append(args, []byte("REPLACE"))
	}
	if err := m.restore(args); err != nil {
		return false, err
	}
	m.sent[string(key)] = true
	return true, nil
}

// restore makes the target restore the payload args[3]. Redis and Valkey read some values in
// different forms. If the target refuses one form, it gets the other one, and that comes first from
// then on.
func (m *move) restore(args [][]byte) error {
	other := command.OtherDump(args[3])
	if m.other && other != nil {
		args[3], other = other, args[3]
	}
	err := m.do(args...)
	if other == nil || !errors.As(err, new(client.Error)) {
		return err
	}
	args[3] = other
	if m.do(args...) != nil {
		return err
	}
	m.other = !m.other
	return nil
}

// do runs a command at the target. The first command takes an idle connection, or connects.
func (m *move) do(args ...[]byte) error {
	if m.target != nil {
		return m.ask(args)
	}

	// The target may have closed an idle connection. Then a new one is tried, as in Redis. Each
	// call logs in, so that a password which the target has withdrawn stops working.
	if m.target = m.targets.take(m.route()); m.target != nil {
		err := m.target.Login(m.Timeout, m.User, m.Password)
		if err != nil {
			m.disconnect()
		} else {
			err = m.ask(args)
		}
		if err == nil || errors.As(err, new(client.Error)) || errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
	}

	if err := m.connect(); err != nil {
		return err
	}
	return m.ask(args)
}

// ask sends a command and reads its reply. After any failure but an error reply it disconnects,
// because the reply may still come.
func (m *move) ask(args [][]byte) error {
	var reply any
	err := m.target.Send(m.Timeout, args...)
	if err == nil {
		reply, err = m.target.Skip()
	}
	if err != nil {
		m.disconnect()
		return err
	}
	if refused, ok := reply.(client.Error); ok {
		return refused
	}
	return nil
}

func (m *move) disconnect() {
	m.target.Close()
	m.target = nil
}

// connect connects to the target, logs in and selects the database.
func (m *move) connect() error {
	ctx, cancel := context.WithTimeout(m.ctx, m.Timeout)
	defer cancel()
	target, err := client.Dial(ctx, m.Addr)
	if err != nil {
		return fmt.Errorf("%w: %w", errConnect, err)
	}
	if err = target.Login(m.Timeout, m.User, m.Password); err == nil {
		_, err = target.Do(m.Timeout, "SELECT", strconv.FormatInt(m.ToDB, 10))
	}
	if err != nil {
		target.Close()
		return err
	}
	m.target = target
	return nil
}

// remove deletes the keys unless a watched key has changed, and reports whether none has.
func (m *move) remove(keys [][]byte, watch *engine.Watch, t *engine.Ticket) (done bool, err error) {
	c, w := m.local, &m.reply
	w.Buf = w.Buf[:0]
	queue := []engine.Queued{{Cmd: command.Lookup([]byte("del")), Args: append([][]byte{[]byte("DEL")}, keys...)}}

	done = m.eng.Exec(c, queue, watch, t, func(*command.Ctx) {})
	// EXEC or the DEL in it replies an error if the log takes no writes, or if this server has
	// become a replica.
	if text, bad := bytes.CutPrefix(bytes.TrimPrefix(w.Buf, []byte("*1\r\n")), []byte("-")); bad {
		err = localError(bytes.TrimRight(text, "\r\n"))
	}
	if errors.Is(err, localError(engine.MsgSlotGone)) { // that text promises that nothing was done
		err = localError(msgSlotGone)
	}
	return done, err
}

// read runs a command on one key, and returns its encoded reply, which is valid until the next
// read. t gets what the reply depends on.
func (m *move) read(t *engine.Ticket, name string, key []byte) []byte {
	c := m.local
	m.reply.Buf, c.Args = m.reply.Buf[:0], append(c.Args[:0], []byte(name), key)
	c.Cmd = command.Lookup(c.Args[0]) // not by the client's name, which rename-command may have changed
	m.eng.Run(c, t)
	return m.reply.Buf
}

// bulkBytes returns the bytes of a bulk reply. ok is false for null and for other replies.
func bulkBytes(reply []byte) (text []byte, ok bool) {
	header, rest, _ := bytes.Cut(reply, []byte("\r\n"))
	if len(header) < 2 || header[0] != '$' || header[1] == '-' {
		return nil, false
	}
	return rest[:len(rest)-2], true
}
