package incident

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/script"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

const startMS = 1_800_000_000_000

// store is an engine on the clock of a world.
type store struct {
	*engine.Engine
	t      testing.TB
	ctx    *command.Ctx
	ticket engine.Ticket
}

func must(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

func (w *world) openStore(t testing.TB) *store {
	e, _, err := engine.Open(engine.Options{
		Databases: 2, Now: w.nowMS.Load, Snapshots: &upkeep.Policy{History: 48 * time.Hour},
		Log: log.Options{FS: vfs.NewMem(), Dir: "data", Shards: 2, HashSeed: 1, Policy: log.No, SealAfter: 48 * time.Hour},

		NoActiveExpiry: true,
	})
	must(t, err)
	t.Cleanup(func() { must(t, e.Close(true)) })
	s := &store{Engine: e, t: t, ctx: e.NewCtx()}
	s.ctx.W = new(resp.Writer)
	return s
}

// run runs a command or a transaction, and returns the last reply.
func (s *store) run(by log.Author, commands ...[]string) string {
	c := s.ctx
	load := func(words []string) {
		c.Args, c.W.Buf = wire.Bytes(words...), c.W.Buf[:0]
		c.Cmd, _ = command.Resolve(c.Args)
	}
	all := func(run func() error) (err error) {
		for _, words := range commands {
			load(words)
			err = cmp.Or(err, run())
		}
		return err
	}
	eval := func(c *command.Ctx) error { return script.New(s.Engine).Run(c, &script.Host{Began: time.Now()}) }

	s.ticket.Author = by
	switch {
	case s.IsReplica():
		must(s.t, s.Replay(c, &s.ticket, nil, all))
	case len(commands) > 1 || commands[0][0] == "EVAL":
		must(s.t, s.UpdateAs(log.ByClient, c, &s.ticket, eval, all))
	default:
		load(commands[0])
		s.Run(c, &s.ticket)
	}
	return string(c.W.Buf)
}

func (s *store) past() *past.Past {
	return &past.Past{
		Engine: s.Engine, Fits: func(int64) error { return nil },
		Admit: func(context.Context, bool, *engine.Ticket) error { return nil },
	}
}

// world has an application with sessions, locks, rate limits and queues, on a fake clock.
//
// All commands go to two stores. The subject is a kevy, or follows the other store as if that were
// a Redis. The other store is the judge's: there the bad changes have a user of their own.
type world struct {
	*rand.Rand
	subject, judge *store
	key            func(kind string, id int) string

	nowMS    atomic.Int64
	due      map[int64][]func()
	expiring map[string]bool // keys with a short TTL

	pool     []netip.AddrPort // the application's connections
	ports    uint16           // how many have been used
	requests float64          // in a second, at present
}

// ids is how many keys of each kind the application uses. Accidents also hit keys with higher ids.
const ids = 400

// keyStyles are the ways in which applications name their keys.
var keyStyles = map[string]func(kind string, id int) string{
	"plain":         func(kind string, id int) string { return fmt.Sprint(kind, ":", id) },
	"shared prefix": func(kind string, id int) string { return fmt.Sprint("app:prod:", kind, ":", id) },
	"Django":        func(kind string, id int) string { return fmt.Sprint(":1:", kind, "_", id) },
	"hash tags":     func(kind string, id int) string { return fmt.Sprint("{u", id, "}:", kind) },
	"UUIDs": func(kind string, id int) string {
		x := rand.NewPCG(uint64(id), uint64(crc32.ChecksumIEEE([]byte(kind)))).Uint64()
		return fmt.Sprintf("%08x-%04x-4000-8000-%012x", x>>32, uint16(x), id)
	},
	"binary": func(kind string, id int) string { // as Java serializes a string
		key := fmt.Sprint(kind, ":", id)
		return "\xac\xed\x00\x05t\x00" + string(rune(len(key))) + key
	},
}

func newWorld(t *testing.T, random *rand.Rand, keyStyle string, besideRedis bool) *world {
	w := &world{Rand: random, key: keyStyles[keyStyle], due: map[int64][]func(){}, expiring: map[string]bool{}}
	w.nowMS.Store(startMS)
	w.subject, w.judge = w.openStore(t), w.openStore(t)
	if besideRedis {
		w.subject.RecordsCommands()
		must(t, w.subject.BecomeReplica())
		w.subject.SetReached(math.MaxInt64)
		w.subject.ctx.KeepExpired = true
	}
	w.deploy(1)
	return w
}

// connect returns a new connection of a host.
func (w *world) connect(host int) netip.AddrPort {
	w.ports++
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(host)}), 1000+w.ports%60_000)
}

// deploy moves the application to a host and the next one.
func (w *world) deploy(host int) {
	w.pool = nil
	for i := range 8 {
		w.pool = append(w.pool, w.connect(host+i%2))
	}
}

func (w *world) after(ms int, do func()) {
	at := w.nowMS.Load() + int64(max(ms, 1))
	w.due[at] = append(w.due[at], do)
}

// pass lets time pass, and waits until all frames can be read.
func (w *world) pass(ms int) {
	for range ms {
		now := w.nowMS.Add(1)
		if list, some := w.due[now]; some {
			delete(w.due, now)
			for _, do := range list {
				do()
			}
		}
	}
	for _, s := range []*store{w.subject, w.judge} {
		must(s.t, s.Await(&s.ticket))
	}
}

// commands fills in a text such as "DEL @user; SREM @tags0 #". @kind is the key with the id, @kind0
// is the one with the id 0, and # is the id.
func (w *world) commands(text string, id int) (all [][]string) {
	for line := range strings.SplitSeq(strings.ReplaceAll(text, "#", strconv.Itoa(id)), "; ") {
		words := strings.Fields(line)
		for i, word := range words {
			if kind, first := strings.CutSuffix(word[1:], "0"); word[0] == '@' && first {
				words[i] = w.key(kind, 0)
			} else if word[0] == '@' {
				words[i] = w.key(kind, id)
			}
		}
		all = append(all, words)
	}
	return all
}

// message is what a client sends at once: a command, a transaction or a script.
type message struct {
	from        netip.AddrPort
	commands    [][]string
	bad, script bool
}

func (w *world) send(m message) {
	sent, eval := m.commands, []string{"EVAL", runAll, "0"}
	for _, words := range m.commands {
		w.expire(words[1])
		if words[0] == "EXPIRE" && len(words[2]) <= 2 {
			seconds, _ := strconv.Atoi(words[2])
			w.expiring[words[1]] = true
			w.after(1000*seconds+1+w.IntN(100), func() { w.expire(words[1]) })
		}
		if m.script {
			eval = append(append(eval, strconv.Itoa(len(words))), words...)
			sent = [][]string{eval}
		}
	}

	user := map[bool]string{false: "good", true: "bad"}[m.bad]
	w.judge.run(log.NewAuthor(user, "").WithAddress(m.from), sent...)
	if w.subject.IsReplica() {
		w.subject.run(log.Author{}, m.commands...)
	} else {
		w.subject.run(log.Author{}.WithAddress(m.from), sent...)
	}
}

// runAll is a script that runs its arguments. The number of words comes before each command.
const runAll = `local i = 1
while i < #ARGV do
	redis.pcall(unpack(ARGV, i + 1, i + ARGV[i]))
	i = i + ARGV[i] + 1
end`

// expire removes a key whose TTL has passed. Redis sends its replicas a DEL for that.
func (w *world) expire(key string) {
	if w.expiring[key] && w.judge.run(log.Author{}, []string{"EXISTS", key}) == ":0\r\n" {
		w.subject.run(log.Author{}, []string{"DEL", key})
		delete(w.expiring, key)
	}
}

// write sends commands of the application.
func (w *world) write(text string, id int) {
	w.send(message{from: w.pool[w.IntN(len(w.pool))], commands: w.commands(text, id)})
}

// serve starts the application, with about so many requests in a second. The rate changes every few
// seconds, and now and then there is a rush.
func (w *world) serve(usual float64) {
	var vary, next func()
	vary = func() {
		w.requests = usual * math.Exp(0.5*w.NormFloat64())
		if w.IntN(25) == 0 {
			w.requests *= 6
		}
		if i := w.IntN(4 * len(w.pool)); i < len(w.pool) {
			w.pool[i] = w.connect(int(w.pool[i].Addr().As4()[3]))
		}
		w.after(500+w.IntN(5000), vary)
	}
	next = func() {
		w.request(1 + w.IntN(ids))
		w.after(int(1000*w.ExpFloat64()/w.requests), next)
	}
	vary()
	next()
}

func (w *world) request(id int) {
	later := func(ms int, text string) { w.after(w.IntN(ms), func() { w.write(text, id) }) }
	switch n := w.IntN(20); {
	case n < 4:
		w.write("SET @sess # EX 86400", id)
	case n < 6:
		w.write("EXPIRE @sess 86400", id)
	case n < 7:
		w.write("DEL @sess", id)
	case n < 12:
		w.write("SET @lock 1 NX EX 600", id)
		w.write("HSET @user seen #", id)
		later(50, "DEL @lock")
	case n < 15:
		w.write("INCR @rate; EXPIRE @rate 5", id)
	case n < 18:
		w.write("SADD @tags0 default; LPUSH @queue0 job#", id)
		later(2000, "RPOP @queue0")
	case n < 19:
		w.write("ZADD @delayed0 # job#", id)
		later(5000, "ZREM @delayed0 job#; XADD @events0 * done #")
	default:
		w.write("LPUSH @recent #; LTRIM @recent 0 1", 1+id%10)
	}
}
