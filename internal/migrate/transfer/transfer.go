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
	"github.com/kevydb/kevy/log"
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
	client.Endpoint // of the target

	Keys    [][]byte
	FromDB  int
	ToDB    int64
	Timeout time.Duration // for connecting, and for each command
	Copy    bool          // keep the keys here
	Replace bool          // overwrite keys that the target has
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

func (r *Request) route() route { return route{r.Addr, r.User, r.Password, r.ToDB, r.Dial != nil} }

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
	var seen engine.Ticket
	deadline, payload, err := m.read(&seen, key)
	if err != nil {
		return false, err
	}

	// The target must not get a value that this server may still lose.
	if err := m.eng.Await(&seen); engine.Lost(err) {
		return false, localError(engine.Misconf(err))
	}
	if payload == nil {
		if m.sent[string(key)] { // the key was deleted after it had been sent
			return false, m.do([]byte("DEL"), key)
		}
		return false, nil
	}

	// An earlier try may have sent an older value, which must be replaced even without REPLACE.
	args := [][]byte{[]byte("RESTORE"), key, deadline, payload, []byte("ABSTTL")}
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
	nc, err := m.Open(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", errConnect, err)
	}

	// The login has a timeout of its own, and MIGRATE has another reply for its failure.
	target := client.New(nc)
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
	m.reply.Buf = m.reply.Buf[:0]
	t.As = log.CommandNamed("MIGRATE")
	defer func() { t.As = log.NoCommand }()
	done = m.eng.Exec(m.local, []engine.Queued{queued("del", keys...)}, watch, t, nil)
	return done, m.failure()
}

var lineEnd = []byte("\r\n")

// read returns the deadline of a key as RESTORE takes it, and the key's payload, from one instant.
// The payload is nil if the key does not exist. Both are valid until the next command on this
// server. t gets what they depend on.
func (m *move) read(t *engine.Ticket, key []byte) (deadline, payload []byte, err error) {
	m.reply.Buf = m.reply.Buf[:0]
	m.eng.Exec(m.local, []engine.Queued{queued("pexpiretime", key), queued("dump", key)}, nil, t, nil)
	if err := m.failure(); err != nil {
		return nil, nil, err
	}

	// The reply is an array of an integer and a string.
	lines := bytes.SplitN(m.reply.Buf, lineEnd, 4)
	deadline, rest := lines[1][1:], lines[3]
	if deadline[0] == '-' {
		deadline = []byte("0")
	}
	if len(rest) == 0 {
		return deadline, nil, nil
	}
	return deadline, rest[:len(rest)-2], nil
}

// queued returns a command on keys. It does not look for the client's name of the command, which
// rename-command may have changed.
func queued(name string, keys ...[]byte) engine.Queued {
	args := append(make([][]byte, 0, 1+len(keys)), []byte(name))
	return engine.Queued{Cmd: command.Lookup(args[0]), Args: append(args, keys...)}
}

// failure returns the error that the last transaction on this server has replied, or nil. The
// error is that of EXEC or of the first command. A DEL fails if the log takes no writes, or if this
// server has become a replica.
func (m *move) failure() error {
	first := m.reply.Buf
	if first[0] == '*' {
		_, first, _ = bytes.Cut(first, lineEnd)
	}
	text, bad := bytes.CutPrefix(first, []byte("-"))
	if !bad {
		return nil
	}
	if text, _, _ = bytes.Cut(text, lineEnd); string(text) == engine.MsgSlotGone {
		return localError(msgSlotGone) // the engine's text promises that nothing was done
	}
	return localError(text)
}
