package stats

import (
	"time"

	"github.com/kevydb/kevy/internal/command"
)

// Outliers records single commands: those that are slow or large, and those on hot keys. The zero
// value is ready for use once its logs have been configured. It is safe for concurrent use.
type Outliers struct {
	Slow, LargeRequests, LargeReplies CommandLog

	Latency Latency
	HotKeys HotKeys
}

// Call is a command that has run.
type Call struct {
	Cmd   *command.Command
	Args  [][]byte // nil if they are no longer known
	Took  time.Duration
	Reply int // size in bytes
}

// Caller is the client that has sent a command.
type Caller interface {
	// AddrAndName returns the client's address and its CLIENT SETNAME.
	AddrAndName() (addr, name string)
}

// Threshold has the least values at which a command may matter to Outliers. Most commands stay
// below all three, which is quicker to test than each setting.
type Threshold struct {
	took           time.Duration
	reply, request int64 // bytes
}

// Threshold returns the threshold for the current settings.
func (o *Outliers) Threshold() Threshold {
	if o.HotKeys.running.Load() != nil {
		return Threshold{} // HOTKEYS looks at every command
	}

	// A negative threshold means off. As an unsigned number it is above never.
	const never = 1 << 40
	least := func(l *CommandLog) int64 { return int64(min(uint64(l.threshold.Load()), never)) }
	t := Threshold{time.Duration(least(&o.Slow)) * time.Microsecond, least(&o.LargeReplies), least(&o.LargeRequests)}
	if ms := o.Latency.Threshold(); ms > 0 {
		t.took = min(t.took, time.Duration(min(ms, never))*time.Millisecond)
	}
	return t
}

// Reached reports whether a command must be passed to Outliers.Note.
func (t *Threshold) Reached(took time.Duration, reply int, args [][]byte) bool {
	return took >= t.took || int64(reply) >= t.reply || maxRequestBytes(args) >= t.request
}

// Note records a call wherever it belongs: in LATENCY, the command logs and HOTKEYS.
func (o *Outliers) Note(call Call, by Caller) {
	o.Log(call, by)
	if m := o.HotKeys.running.Load(); m != nil && call.Cmd.HasKeys() && call.Args != nil {
		m.note(&call)
	}
}

// Log is Note without HOTKEYS. It is for the commands that a script calls, because HOTKEYS counts
// the script for its keys.
func (o *Outliers) Log(call Call, by Caller) {
	if ms := o.Latency.Threshold(); ms > 0 && call.Took >= time.Duration(ms)*time.Millisecond {
		event := "command"
		if call.Cmd.Flags&command.Fast != 0 {
			event = "fast-command"
		}
		o.Latency.Add(event, time.Now().Unix(), call.Took.Milliseconds())
	}

	if call.Cmd.Flags&command.SkipSlowlog != 0 || call.Args == nil {
		return
	}
	if us := call.Took.Microseconds(); o.Slow.wants(us) {
		o.Slow.add(&call, by, us)
	}
	if o.LargeReplies.wants(int64(call.Reply)) {
		o.LargeReplies.add(&call, by, int64(call.Reply))
	}
	if o.LargeRequests.wants(maxRequestBytes(call.Args)) { // quick, and seldom true
		if size := RequestBytes(call.Args); o.LargeRequests.wants(size) {
			o.LargeRequests.add(&call, by, size)
		}
	}
}
