// Package audit writes into the server's log who ran the commands that change settings, users,
// the role or history, and whose login has failed.
//
// A message has no password and no value of a key. A client's text is an attribute of package slog,
// which quotes line breaks. A flood is summed up.
package audit

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
)

const (
	// In each period, the first burst events of one source are logged. The others are counted.
	period = time.Minute
	burst  = 20
	// mostSources is for how many sources a period counts one event apart. So many addresses can
	// neither fill the memory nor hide another kind of event.
	mostSources = 50
	// mostChanges takes its place for changes of users. A script may make many, and each matters.
	mostChanges = 10_000

	failedLogin = "failed login"
)

// Log logs the events of one server. It is safe for concurrent use.
type Log struct {
	logger *slog.Logger

	mu     sync.Mutex
	counts map[string]map[source]int // of this period, by event
}

// source is who causes events. The port is left out, because each connection has another one.
type source struct {
	user, host string
	refused    bool   // refusals must not use up the lines of commands that ran
	change     string // the arguments of a change of users
}

// Client is the sender of a command.
type Client interface {
	UserName() string
	AddrAndName() (addr, name string)
}

// New returns a Log that writes to logger.
func New(logger *slog.Logger) *Log {
	return &Log{logger: logger, counts: make(map[string]map[source]int)}
}

// Sender is a Client that has no session.
type Sender struct{ User, Addr, Name string }

// UserName implements Client.
func (s Sender) UserName() string { return s.User }

// AddrAndName implements Client.
func (s Sender) AddrAndName() (addr, name string) { return s.Addr, s.Name }

// Denied is the reply for Command if the sender lacks a permission.
var Denied = []byte("-NOPERM")

// Command logs a command with its reply, if its row says so.
func (l *Log) Command(cmd *command.Command, args [][]byte, reply []byte, by Client) {
	if cmd.Audit != command.NotAudited {
		l.command(cmd, args, reply, by)
	}
}

func (l *Log) command(cmd *command.Command, args [][]byte, reply []byte, by Client) {
	// A refused request may have a password at any place, and its error may quote the password.
	result, shown := "ok", ""
	text, refused := bytes.CutPrefix(reply, []byte("-"))
	if refused {
		code, _, _ := bytes.Cut(bytes.TrimSpace(text), []byte(" "))
		result = shorten(string(code))
	} else {
		words := 1 + strings.Count(cmd.Name, "|")
		shown = describe(args[min(words, len(args)):], shows[cmd.Audit])
	}

	event, user := ascii.Upper(strings.ReplaceAll(cmd.Name, "|", " ")), shorten(by.UserName())
	addr, name := by.AddrAndName()
	from := source{user: user, host: hostOf(addr), refused: refused}
	if cmd.Audit == command.AuditRules {
		from.change = shorten(shown)
	}
	if !l.admit(event, from) {
		return
	}

	// The command that silences the log is in force by now, and must still be its last line.
	ctx := context.Background()
	if l.logger.Enabled(ctx, slog.LevelInfo) || (cmd.Name == "config|set" && hasWord(args, "loglevel")) {
		r := slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0)
		r.Add("event", event, "user", user, "addr", addr, "client", shorten(name), "args", shown, "result", result)
		_ = l.logger.Handler().Handle(ctx, r) // as slog.Logger does
	}
}

// FailedLogin logs a wrong user name or password. It shows only the name of a user that exists,
// because any other may be the password of an AUTH with swapped arguments.
func (l *Log) FailedLogin(user string, exists bool, addr string) {
	if !exists {
		user = redacted
	}
	if l.admit(failedLogin, source{user: "*", host: hostOf(addr)}) { // each guess may name another user
		l.logger.Warn("audit", "event", failedLogin, "user", shorten(user), "addr", addr)
	}
}

// admit counts an event, and reports whether it gets a line of its own.
func (l *Log) admit(event string, from source) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.counts) == 0 {
		time.AfterFunc(period, l.Flush)
	}
	counts := l.counts[event]
	if counts == nil {
		counts = make(map[source]int)
		l.counts[event] = counts
	}

	most := mostSources
	if from.change != "" {
		most = mostChanges
	}
	if counts[from] == 0 && len(counts) >= most {
		from = source{user: "*", host: "*", refused: from.refused}
	}
	counts[from]++
	return counts[from] <= burst
}

// Flush ends the period, and logs how many events had no line of their own.
func (l *Log) Flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for event, counts := range l.counts {
		for from, n := range counts {
			if n > burst {
				l.logger.Warn("audit", "event", event, "user", from.user, "addr", from.host, "more", n-burst)
			}
		}
	}
	clear(l.counts)
}

func hostOf(addr string) string {
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}
