package server

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/command"
)

// Limits for what an entry of a command log shows of a command.
const (
	loggedArgs  = 32
	loggedBytes = 128
)

// The command logs. SLOWLOG reads the first one, and COMMANDLOG reads all.
const (
	slowCommands = iota
	largeRequests
	largeReplies
	numCommandLogs
)

// commandLogNames are the logs as COMMANDLOG names them.
var commandLogNames = [numCommandLogs]string{"slow", "large-request", "large-reply"}

// commandLog has the latest commands that took long, or those with a large request or reply.
type commandLog struct {
	threshold atomic.Int64 // microseconds or bytes; negative for off
	most      atomic.Int64 // greatest number of entries

	mu      sync.Mutex
	entries []loggedCommand // oldest first
	nextID  int64
}

type loggedCommand struct {
	id         int64
	at         time.Time
	value      int64 // microseconds or bytes
	args       []string
	addr, name string
}

// wants reports whether a command with this value belongs in the log.
func (l *commandLog) wants(value int64) bool {
	limit := l.threshold.Load()
	return limit >= 0 && value >= limit
}

// add adds a command.
func (l *commandLog) add(e loggedCommand) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.id = l.nextID
	l.nextID++
	l.entries = append(l.entries, e)
	l.trim()
}

// limit drops the oldest entries if the greatest number has become smaller.
func (l *commandLog) limit() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trim()
}

// trim drops the oldest entries beyond the limit. REQUIRES: l.mu held.
func (l *commandLog) trim() {
	if over := len(l.entries) - int(l.most.Load()); over > 0 {
		l.entries = append(l.entries[:0], l.entries[over:]...)
	}
}

func (l *commandLog) len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.entries)
}

// newest returns up to n entries, the newest first. If n is negative, it returns all.
func (l *commandLog) newest(n int64) []loggedCommand {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n < 0 || n > int64(len(l.entries)) {
		n = int64(len(l.entries))
	}
	out := make([]loggedCommand, 0, n)
	for i := range n {
		out = append(out, l.entries[len(l.entries)-1-int(i)])
	}
	return out
}

func (l *commandLog) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}

// clipArgs returns the part of a request that a command log keeps.
func clipArgs(args [][]byte) []string {
	n := min(len(args), loggedArgs)
	out := make([]string, 0, n)
	for i := range n {
		switch {
		case i == loggedArgs-1 && len(args) > loggedArgs:
			out = append(out, fmt.Sprintf("... (%d more arguments)", len(args)-loggedArgs+1))
		case len(args[i]) > loggedBytes:
			out = append(out, fmt.Sprintf("%s... (%d more bytes)", args[i][:loggedBytes], len(args[i])-loggedBytes))
		default:
			out = append(out, string(args[i]))
		}
	}
	return out
}

// secretKeys are the settings whose values are never shown.
var secretKeys = map[string]bool{
	"requirepass": true, "masterauth": true, "masteruser": true, "tls-key-file-pass": true,
	"tls-client-key-file-pass": true,
}

// redacted returns a request without its passwords, for the command logs and MONITOR.
func redacted(cmd *command.Command, args [][]byte) [][]byte {
	var hide func(i int) bool
	switch cmd.Name {
	case "auth":
		hide = func(i int) bool { return i > 0 }
	case "acl|setuser", "acl|deluser", "acl|getuser":
		hide = func(i int) bool { return i > 1 }
	case "config|set":
		hide = func(i int) bool { return i > 2 && i%2 == 1 && secretKeys[strings.ToLower(string(args[i-1]))] }
	case "hello":
		hide = func(i int) bool {
			return i > 2 && isName(args[i-1], "auth") || i > 3 && isName(args[i-2], "auth")
		}
	case "migrate":
		hide = func(i int) bool {
			return i > 5 && (isName(args[i-1], "auth") || isName(args[i-1], "auth2") || isName(args[i-2], "auth2"))
		}
	default:
		return args
	}

	out := make([][]byte, len(args))
	for i := range args {
		out[i] = args[i]
		if hide(i) {
			out[i] = []byte("(redacted)")
		}
	}
	return out
}

// requestBytes returns the size of a request in RESP.
func requestBytes(args [][]byte) (n int64) {
	n = headerSize(len(args))
	for _, a := range args {
		n += headerSize(len(a)) + int64(len(a)) + 2
	}
	return n
}

// headerSize returns the size of a RESP header with the length n, such as "$12\r\n".
func headerSize(n int) int64 {
	size := int64(4)
	for ; n >= 10; n /= 10 {
		size++
	}
	return size
}

// recordCall records a command that has run: in the statistics, in the logs and for HOTKEYS. reply
// is the size of its reply in bytes.
func (s *session) recordCall(cmd *command.Command, args [][]byte, took time.Duration, reply int) {
	s.srv.stats.record(cmd.ID, took)
	s.logIfNotable(cmd, args, took, reply)
	s.noteHot(cmd, args, took, reply)
}

// noteHot records the keys of a command that has run, if HOTKEYS is collecting.
func (s *session) noteHot(cmd *command.Command, args [][]byte, took time.Duration, reply int) {
	if x := s.srv.hot.running.Load(); x != nil && cmd.HasKeys() && args != nil {
		x.note(cmd, args, took, requestBytes(args)+int64(reply), s.srv.random())
	}
}

// notable has the least figures at which a command may matter to LATENCY, the command logs or
// HOTKEYS. Most commands stay below all three, which is quicker to test than each setting.
type notable struct {
	took           time.Duration
	reply, request int64 // bytes
}

func (srv *Server) notable() notable {
	if srv.hot.running.Load() != nil {
		return notable{}
	}
	const never = 1 << 40
	least := func(which int) int64 { return int64(min(uint64(srv.logged[which].threshold.Load()), never)) }
	n := notable{time.Duration(least(slowCommands)) * time.Microsecond, least(largeReplies), least(largeRequests)}
	if ms := srv.latency.threshold.Load(); ms > 0 {
		n.took = min(n.took, time.Duration(min(ms, never))*time.Millisecond)
	}
	return n
}

func (n *notable) reached(took time.Duration, reply int, args [][]byte) bool {
	return took >= n.took || int64(reply) >= n.reply || mostBytes(args) >= n.request
}

// logIfNotable adds a command that has run to LATENCY and to the command logs whose thresholds it
// has reached.
func (s *session) logIfNotable(cmd *command.Command, args [][]byte, took time.Duration, reply int) {
	if limit := s.srv.latency.threshold.Load(); limit > 0 && took >= time.Duration(limit)*time.Millisecond {
		event := "command"
		if cmd.Flags&command.Fast != 0 {
			event = "fast-command"
		}
		s.srv.latency.add(event, time.Now().Unix(), took.Milliseconds())
	}

	if cmd.Flags&command.SkipSlowlog != 0 || args == nil {
		return
	}
	logs := &s.srv.logged
	if us := int64(took / time.Microsecond); logs[slowCommands].wants(us) {
		s.logCall(slowCommands, us, cmd, args)
	}
	if logs[largeReplies].wants(int64(reply)) {
		s.logCall(largeReplies, int64(reply), cmd, args)
	}
	if logs[largeRequests].wants(mostBytes(args)) { // quick, and seldom true
		if size := requestBytes(args); logs[largeRequests].wants(size) {
			s.logCall(largeRequests, size, cmd, args)
		}
	}
}

// logCall adds a command to one of the logs.
func (s *session) logCall(which int, value int64, cmd *command.Command, args [][]byte) {
	s.srv.logged[which].add(loggedCommand{
		at: time.Now(), value: value, args: clipArgs(redacted(cmd, args)), addr: s.conn.RemoteAddr(),
		name: s.info().name,
	})
}

// mostBytes returns an upper bound for requestBytes.
func mostBytes(args [][]byte) int64 {
	const header = 24 // of a length of 20 digits
	n := header * (len(args) + 1)
	for _, a := range args {
		n += len(a) + 2
	}
	return int64(n)
}

var slowlogHelp = []string{
	"GET [<count>]", "    Return top <count> entries from the slowlog (default: 10, -1 mean all).",
	"    Entries are made of:",
	"    id, timestamp, time in microseconds, arguments array, client IP and port,", "    client name",
	"LEN", "    Return the length of the slowlog.",
	"RESET", "    Reset the slowlog.",
}

var commandLogHelp = []string{
	"GET <count> <type>", "    Return top <count> entries of the specified <type> from the commandlog (-1 mean all).",
	"    Entries are made of:",
	"    id, timestamp,",
	"        time in microseconds for type of slow,",
	"        or size in bytes for type of large-request,",
	"        or size in bytes for type of large-reply",
	"    arguments array, client IP and port,", "    client name",
	"LEN <type>", "    Return the length of the specified type of commandlog.",
	"RESET <type>", "    Reset the specified type of commandlog.",
}

func registerCommandLogs(r registry) {
	r["slowlog|help"] = func(s *session, args [][]byte) { command.ReplyHelp(s.w, args[0], slowlogHelp) }
	r["slowlog|len"] = func(s *session, _ [][]byte) { s.w.Int(int64(s.srv.logged[slowCommands].len())) }
	r["slowlog|reset"] = func(s *session, _ [][]byte) { s.srv.logged[slowCommands].reset(); s.w.OK() }
	r["slowlog|get"] = slowlogGet

	r["commandlog|help"] = func(s *session, args [][]byte) { command.ReplyHelp(s.w, args[0], commandLogHelp) }
	r["commandlog|len"] = func(s *session, args [][]byte) {
		if l := s.commandLog(args[2]); l != nil {
			s.w.Int(int64(l.len()))
		}
	}
	r["commandlog|reset"] = func(s *session, args [][]byte) {
		if l := s.commandLog(args[2]); l != nil {
			l.reset()
			s.w.OK()
		}
	}
	r["commandlog|get"] = func(s *session, args [][]byte) {
		count, ok := s.logCount(args[2])
		if !ok {
			return
		}
		if l := s.commandLog(args[3]); l != nil {
			s.replyLogged(l.newest(count))
		}
	}
}

// commandLog returns the log with this name. If there is none, it replies with an error and returns
// nil.
func (s *session) commandLog(name []byte) *commandLog {
	for i, known := range commandLogNames {
		if isName(name, known) {
			return &s.srv.logged[i]
		}
	}
	s.w.Error("ERR type should be one of the following: " + strings.Join(commandLogNames[:], ", "))
	return nil
}

// logCount parses how many entries of a log a client wants. If it can't, it replies with an error.
func (s *session) logCount(arg []byte) (count int64, ok bool) {
	if count, ok = command.ParseInt(arg); !ok || count < -1 {
		s.w.Error("ERR count should be greater than or equal to -1")
		return 0, false
	}
	return count, true
}

func slowlogGet(s *session, args [][]byte) {
	count := int64(10)
	switch {
	case len(args) > 3:
		s.w.Error(command.SubcommandArgsError(args))
		return
	case len(args) == 3:
		var ok bool
		if count, ok = s.logCount(args[2]); !ok {
			return
		}
	}
	s.replyLogged(s.srv.logged[slowCommands].newest(count))
}

// replyLogged replies with entries of a command log.
func (s *session) replyLogged(entries []loggedCommand) {
	w := s.w
	w.Array(len(entries))
	for i := range entries {
		e := &entries[i]
		w.Array(6)
		w.Int(e.id)
		w.Int(e.at.Unix())
		w.Int(e.value)
		w.Array(len(e.args))
		for _, a := range e.args {
			w.BulkString(a)
		}
		w.BulkString(e.addr)
		w.BulkString(e.name)
	}
}
