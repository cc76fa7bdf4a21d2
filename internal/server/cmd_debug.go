package server

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/base/units"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/server/diagnose"
	"github.com/kevydb/kevy/resp"
)

const msgDebugDenied = "ERR DEBUG command not allowed. Start kevy with --enable-debug-command local to allow it " +
	"for clients on the same machine, or with yes for all clients."

// debugFunc runs one DEBUG subcommand.
type debugFunc struct {
	arity int // number of arguments with DEBUG itself; negative for a minimum
	run   func(s *session, args [][]byte)
	locks bool // takes shard locks, so it can't run inside a transaction

	// DEBUG HELP shows these, and leaves out a subcommand without a summary.
	args, summary string
}

var debugCommands = map[string]debugFunc{
	"sleep": {
		arity: 3, run: debugSleep, args: "seconds",
		summary: "Waits that long before it replies.",
	},
	"reload": {
		arity: -2, run: debugReload, locks: true, args: "[NOSAVE]",
		summary: "Takes a snapshot unless NOSAVE is given, and loads the store from disk.",
	},
	"loadaof": {
		arity: 2, run: debugLoadAOF, locks: true,
		summary: "Is RELOAD NOSAVE.",
	},
	"object": {
		arity: 3, run: debugObject, locks: true, args: "key",
		summary: "Shows the encoding and size of a value.",
	},
	"digest": {
		arity: 2, run: debugDigest, locks: true,
		summary: "Hashes all keys, so that two servers can be compared.",
	},
	"digest-value": {
		arity: -2, run: debugDigestValue, locks: true, args: "[key ...]",
		summary: "Hashes the value of each key.",
	},
	"set-active-expire": {
		arity: 3, run: debugActiveExpire, args: "<0 | 1>",
		summary: "Stops or resumes the background removal of expired keys.",
	},
	"change-repl-id": {
		arity: 2, run: debugChangeReplID,
		summary: "Draws a new replication ID.",
	},
	"log": {
		arity: 3, run: debugLog, args: "message",
		summary: "Puts a line into the server's log.",
	},
	"error": {
		arity: 3, run: debugError, args: "text",
		summary: "Replies with the text as an error.",
	},
	"protocol": {
		arity: 3, run: debugProtocol, args: "type",
		summary: "Replies with a sample of a RESP3 type, such as map or double.",
	},
	"quicklist-packed-threshold": {
		arity: 3, run: debugPackedThreshold, args: "size",
		summary: "Checks the size, and changes nothing.",
	},
	"replybuffer":                  {arity: 4, run: debugIgnored},
	"pause-cron":                   {arity: 3, run: debugIgnored},
	"set-skip-checksum-validation": {arity: 3, run: debugIgnored},
	"set-disable-deny-scripts": {
		arity: 3, run: debugDenyScripts, args: "<0 | 1>",
		summary: "With 1, scripts may call commands that have the flag noscript.",
	},
	"jmap": {arity: -2, run: debugJmap},
}

func debugHelp(s *session, args [][]byte) {
	topics := []command.Topic{{Usage: "HELP", Summary: "Lists the subcommands of DEBUG."}}
	for name, d := range debugCommands {
		if d.summary != "" {
			topics = append(topics, command.Topic{Usage: ascii.Upper(name) + " " + d.args, Summary: d.summary})
		}
	}
	command.ReplyHelp(s.w, args[0], topics)
}

func debugCommand(s *session, args [][]byte) {
	if !s.debugAllowed() {
		s.w.Error(msgDebugDenied)
		return
	}
	d, ok := debugCommands[ascii.Lower(args[1])]
	switch {
	case len(args) == 2 && isName(args[1], "help"):
		debugHelp(s, args)
	case !ok || (d.arity > 0 && len(args) != d.arity) || len(args) < -d.arity:
		s.w.Error("ERR unknown subcommand or wrong number of arguments for '" + string(args[1]) +
			"'. Try DEBUG HELP.")
	case d.locks && s.multi.running:
		s.w.Error("ERR DEBUG " + ascii.Upper(args[1]) + " is not allowed inside a transaction")
	default:
		d.run(s, args)
	}
}

func (s *session) debugAllowed() bool {
	switch s.srv.config().DebugCommand {
	case "yes":
		return true
	case "no":
		return false
	}
	return s.isLocal()
}

// debugSleep is DEBUG SLEEP. The client waits, and the server serves the others meanwhile. Inside a
// transaction, which holds shard locks, the others have to wait too.
func debugSleep(s *session, args [][]byte) {
	f, err := strconv.ParseFloat(string(args[2]), 64)
	if err != nil || math.IsNaN(f) || f < 0 {
		f = 0
	}
	d := time.Duration(min(f, 1e6) * float64(time.Second))
	s.parkRun(func(w *resp.Writer) {
		t := time.NewTimer(d)
		defer t.Stop()
		select {
		case <-t.C:
		case <-s.srv.ctx.Done():
		}
		w.OK()
	})
}

// debugReload is DEBUG RELOAD [NOSAVE]. It takes a snapshot, and then replaces the keyspace by what
// is on disk.
func debugReload(s *session, args [][]byte) {
	save, merge, noFlush := true, false, false
	for _, a := range args[2:] {
		switch {
		case isName(a, "nosave"):
			save = false
		case isName(a, "merge"):
			merge = true
		case isName(a, "noflush"):
			noFlush = true
		default:
			s.w.Error("ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.")
			return
		}
	}

	// With NOFLUSH, Redis loads its snapshot into the existing data. Without MERGE that fails if a
	// library exists already. kevy always loads into an empty keyspace, but refuses the same
	// requests.
	if _, libraries, _, _ := s.srv.scripts.rt.Memory(); noFlush && !merge && libraries > 0 {
		s.w.Error("ERR Error trying to load the RDB dump, check server logs.")
		return
	}
	s.reload(save)
}

// debugDenyScripts is DEBUG SET-DISABLE-DENY-SCRIPTS 0|1. With 1, scripts may run the commands that
// are forbidden to them.
func debugDenyScripts(s *session, args [][]byte) {
	s.srv.scripts.rt.AllowAll(string(args[2]) != "0")
	s.w.OK()
}

func debugLoadAOF(s *session, _ [][]byte) { s.reload(false) }

func (s *session) reload(save bool) {
	s.parkRun(func(w *resp.Writer) {
		if err := s.srv.eng.Reload(save); err != nil {
			w.Error("ERR " + strings.TrimPrefix(err.Error(), "ERR "))
			return
		}
		w.OK()
	})
}

// inspect runs a data command on the keys as they are stored, including expired ones, and returns
// its encoded reply. args name the command as the table does, whatever rename-command says.
func (srv *Server) inspect(db int, args ...[]byte) []byte {
	c := srv.takeCtx()
	defer srv.giveCtx(c)
	c.Select(db)
	c.KeepExpired = true
	defer func() { c.KeepExpired = false }()

	var w resp.Writer
	c.Cmd, c.Args, c.W, c.NoTouch = command.Lookup(args[0]), args, &w, true
	if len(c.Cmd.Sub) > 0 {
		c.Cmd = c.Cmd.Subcommand(args[1])
	}
	srv.eng.Run(c, new(engine.Ticket))
	return w.Buf
}

// bulkText returns the text of a bulk or simple reply.
func bulkText(reply []byte) string {
	lines := strings.Split(string(reply), "\r\n")
	if len(reply) > 0 && reply[0] == '$' && len(lines) > 1 {
		return lines[1]
	}
	return strings.TrimLeft(lines[0], "+:-")
}

// debugObject is DEBUG OBJECT key, in Redis's format as far as that has a meaning here. It also
// shows a key that is past its deadline but not deleted yet.
func debugObject(s *session, args [][]byte) {
	key, db := longcopy.CloneArgs(args[2:])[0], s.db
	s.parkRun(func(w *resp.Writer) {
		encoding := s.srv.inspect(db, []byte("object"), []byte("encoding"), key)
		if encoding[0] == '-' || string(encoding) == "$-1\r\n" {
			w.Error("ERR no such key")
			return
		}
		// 0 with an LFU policy.
		idle, _ := strconv.ParseInt(bulkText(s.srv.inspect(db, []byte("object"), []byte("idletime"), key)), 10, 64)
		size := bulkText(s.srv.inspect(db, []byte("memory"), []byte("usage"), key))
		const clockMask = 1<<24 - 1 // bits of Redis's access clock
		w.Simple(fmt.Sprintf("Value at:0x0 refcount:1 encoding:%s serializedlength:%s lru:%d lru_seconds_idle:%d",
			bulkText(encoding), size, (time.Now().Unix()-idle)&clockMask, idle))
	})
}

// debugDigest is DEBUG DIGEST: 40 hex digits that depend only on the keys of all databases, their
// values and their deadlines.
func debugDigest(s *session, _ [][]byte) {
	s.frozen(s.srv.eng.FreezeAll, nil, func(v *engine.Views, _ [][]byte, now int64, w *resp.Writer) {
		var sum uint64
		for _, db := range v.Databases() {
			_, digest := liveDigest(v.Database(db), nil, now)
			sum += command.DigestIn(db, digest)
		}
		digest := command.FormatDigest(sum)
		const none = "0000000000000000000000000000000000000000" // fills up to the length of Redis's digest
		w.Simple((digest + none)[:len(none)])
	})
}

// debugDigestValue is DEBUG DIGEST-VALUE key ...: a digest for each key's value.
func debugDigestValue(s *session, args [][]byte) {
	keys, db := longcopy.CloneArgs(args[2:]), s.db
	s.parkRun(func(w *resp.Writer) {
		w.Array(len(keys))
		for _, key := range keys {
			w.Simple(s.srv.valueDigest(db, key))
		}
	})
}

// valueDigest returns a digest of a key's type and value, and of whether the key expires. It is all
// zeros if there is no such key.
func (srv *Server) valueDigest(db int, key []byte) string {
	c := srv.takeCtx()
	defer srv.giveCtx(c)
	c.Select(db)
	digest := strings.Repeat("0", 40)
	row := command.Command{Name: "debug|digest-value", FirstKey: 1, LastKey: 1, Step: 1}
	row.Plan = func(c *command.Ctx) {
		e, ok := c.Peek(key)
		if !ok {
			return
		}
		_, expires := e.Deadline()
		h := sha1.New()
		fmt.Fprintf(h, "%d %v ", e.Type(), expires)
		fmt.Fprintf(h, "%016x", e.Digest())
		digest = hex.EncodeToString(h.Sum(nil))
	}
	c.Cmd, c.Args, c.W, c.NoTouch = &row, [][]byte{nil, key}, &resp.Writer{}, true
	srv.eng.Run(c, new(engine.Ticket))
	return digest
}

func debugActiveExpire(s *session, args [][]byte) {
	s.srv.eng.SetActiveExpire(string(args[2]) != "0")
	s.w.OK()
}

func debugChangeReplID(s *session, _ [][]byte) {
	s.srv.role.ChangeID()
	s.w.OK()
}

func debugLog(s *session, args [][]byte) {
	s.srv.log.Warn("DEBUG LOG", "message", string(args[2]))
	s.w.OK()
}

func debugError(s *session, args [][]byte) { s.w.Error(string(args[2])) }

func debugIgnored(s *session, _ [][]byte) { s.w.OK() }

func debugPackedThreshold(s *session, args [][]byte) {
	n, err := units.ParseSize(string(args[2]))
	if err != nil || n > 1<<32 {
		s.w.Error("ERR argument must be a memory value bigger than 1 and smaller than 4gb")
		return
	}
	s.w.OK()
}

func debugJmap(s *session, _ [][]byte) {
	s.w.Error("ERR DEBUG JMAP is refused: kevy has no heap map to show; see GODEBUG and pprof")
}

func debugProtocol(s *session, args [][]byte) { diagnose.Protocol(s.w, args[2]) }
