// Package transfer is MIGRATE: it moves keys to another server with DUMP and RESTORE.
//
// Redis stops all clients while MIGRATE waits for the target. Here no lock is held meanwhile.
// Instead the keys are watched, as by WATCH. They are deleted only if none has changed since it was
// read, and are sent again otherwise.
package transfer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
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

	target *client.Conn    // nil until the target has accepted the login and the database
	sent   map[string]bool // keys that the target has got from here
	other  bool            // the target reads the form that DUMP does not return
}

// localError is the reply if this server has failed: it has lost a value, or can't delete the
// keys that the target has.
type localError string

func (e localError) Error() string { return string(e) }

var errConnect = errors.New("transfer: the target can't be reached")

// Run moves the keys and writes MIGRATE's reply to w. t gets what the deletions must wait for. ctx
// limits only the time for connecting. REQUIRES: no shard lock is held.
func Run(ctx context.Context, eng *engine.Engine, r Request, w *resp.Writer, t *engine.Ticket) {
	m := &move{Request: r, ctx: ctx, eng: eng, local: eng.NewCtx(), sent: make(map[string]bool)}
	m.local.NoTouch = true
	m.local.Select(r.FromDB)
	defer func() {
		if m.target != nil {
			m.target.Close()
		}
	}()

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
	for _, key := range m.Keys {
		watch.Add(m.FromDB, key)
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
	deadline := strings.Trim(string(m.read(&seen, "pexpiretime", key)), ":\r\n")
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

// do runs a command at the target. It connects first if there is no connection yet.
func (m *move) do(args ...[]byte) error {
	if m.target == nil {
		if err := m.connect(); err != nil {
			return err
		}
	}
	text := make([]string, len(args))
	for i, a := range args {
		text[i] = string(a)
	}
	_, err := m.target.Do(m.Timeout, text...)
	return err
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
	var w resp.Writer
	c := m.local
	c.W = &w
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

// read runs a command on one key, and returns its encoded reply. t gets what the reply depends on.
func (m *move) read(t *engine.Ticket, name string, key []byte) []byte {
	var w resp.Writer
	c := m.local
	c.W, c.Args = &w, [][]byte{[]byte(name), key}
	c.Cmd = command.Lookup(c.Args[0]) // not by the client's name, which rename-command may have changed
	m.eng.Run(c, t)
	return w.Buf
}

// bulkBytes returns the bytes of a bulk reply. ok is false for null and for other replies.
func bulkBytes(reply []byte) (text []byte, ok bool) {
	header, rest, _ := bytes.Cut(reply, []byte("\r\n"))
	if len(header) < 2 || header[0] != '$' || header[1] == '-' {
		return nil, false
	}
	return rest[:len(rest)-2], true
}
