package server

import (
	"cmp"
	"container/heap"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/resp"
)

// Limits of HOTKEYS START.
const (
	hotMostKeys    = 64
	hotKeysDefault = 10
	hotMostSeconds = 1_000_000
	// hotCounters is how many keys a session counts at a time.
	hotCounters = 4096
)

// hotKeys is HOTKEYS: it finds the keys that take most of the time or of the network.
type hotKeys struct {
	running atomic.Pointer[hotSession] // nil: no session is running
	mu      sync.Mutex                 // held by HOTKEYS, and when a session ends by itself
	last    *hotSession                // the session that GET shows, or nil
}

// hotSession is one measurement, from HOTKEYS START on.
type hotSession struct {
	cpu, net bool  // what is measured
	most     int   // keys to show
	ratio    int64 // one command in so many is measured
	seconds  int64 // 0: until HOTKEYS STOP
	began    time.Time
	before   unix.Rusage // of the process at the start
	timer    *time.Timer // ends the session after seconds

	// Set when the session has ended.
	ended bool
	took  time.Duration
	after unix.Rusage

	mu       sync.Mutex
	allTime  time.Duration // of all commands with keys
	allBytes int64
	bytes    int64 // of the measured commands
	byTime   heavyKeys
	byBytes  heavyKeys
	pos      []int
}

// start begins a session. REQUIRES: h.mu held, and no session is running.
func (h *hotKeys) start(x *hotSession) {
	x.began = time.Now()
	_ = unix.Getrusage(unix.RUSAGE_SELF, &x.before)
	if x.seconds > 0 {
		x.timer = time.AfterFunc(time.Duration(x.seconds)*time.Second, func() {
			h.mu.Lock()
			defer h.mu.Unlock()
			if h.running.Load() == x {
				h.stop()
			}
		})
	}
	h.last = x
	h.running.Store(x)
}

// stop ends the running session, and reports whether there was one. REQUIRES: h.mu held.
func (h *hotKeys) stop() bool {
	x := h.running.Swap(nil)
	if x == nil {
		return false
	}
	if x.timer != nil {
		x.timer.Stop()
	}
	x.ended, x.took = true, time.Since(x.began)
	_ = unix.Getrusage(unix.RUSAGE_SELF, &x.after)
	return true
}

// note counts a command that has run. size is that of its request and reply in bytes. sample is a
// random number.
func (x *hotSession) note(cmd *command.Command, args [][]byte, took time.Duration, size int64, sample uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.pos = command.KeyPositions(cmd, args, x.pos[:0])
	if len(x.pos) == 0 {
		return
	}
	x.allTime += took
	x.allBytes += size
	if sample%uint64(x.ratio) != 0 {
		return
	}

	// Each key has an equal part.
	n := int64(len(x.pos))
	for _, at := range x.pos {
		if x.cpu {
			x.byTime.add(args[at], int64(took)/n)
		}
		if x.net {
			x.byBytes.add(args[at], size/n)
			x.bytes += size / n
		}
	}
}

// heavyKeys finds the keys with the largest sums in bounded memory. When it has hotCounters keys, a
// new key takes the place and the sum of the smallest one (the algorithm Space-Saving). So a sum is
// too large by at most that of all keys divided by hotCounters.
type heavyKeys struct {
	byName map[string]*heavyKey
	order  heavyOrder
}

type heavyKey struct {
	name string
	sum  int64
	at   int // index in the order
}

func (k *heavyKeys) add(name []byte, n int64) {
	x := k.byName[string(name)]
	switch {
	case x != nil:
		x.sum += n
		heap.Fix(&k.order, x.at)
		return
	case len(k.order) < hotCounters:
		if k.byName == nil {
			k.byName = make(map[string]*heavyKey)
		}
		x = &heavyKey{name: string(name), sum: n}
		heap.Push(&k.order, x)
	default:
		x = k.order[0]
		delete(k.byName, x.name)
		x.name = string(name)
		x.sum += n
		heap.Fix(&k.order, 0)
	}
	k.byName[x.name] = x
}

// top returns the n keys with the largest sums, the largest first. Sums below least do not count.
func (k *heavyKeys) top(n int, least int64) []heavyKey {
	var all []heavyKey
	for _, x := range k.order {
		if x.sum >= least {
			all = append(all, *x)
		}
	}
	slices.SortFunc(all, func(a, b heavyKey) int { return cmp.Or(cmp.Compare(b.sum, a.sum), cmp.Compare(a.name, b.name)) })
	return all[:min(n, len(all))]
}

// heavyOrder is a heap of keys, the smallest sum first.
type heavyOrder []*heavyKey

func (o heavyOrder) Len() int           { return len(o) }
func (o heavyOrder) Less(i, j int) bool { return o[i].sum < o[j].sum }
func (o heavyOrder) Swap(i, j int) {
	o[i], o[j] = o[j], o[i]
	o[i].at, o[j].at = i, j
}

// Push implements heap.Interface.
func (o *heavyOrder) Push(x any) {
	k := x.(*heavyKey)
	k.at = len(*o)
	*o = append(*o, k)
}

// Pop implements heap.Interface. Keys are replaced and never removed.
func (o *heavyOrder) Pop() any {
	last := (*o)[len(*o)-1]
	*o = (*o)[:len(*o)-1]
	return last
}

var hotKeysHelp = []string{
	"START <METRICS count [CPU] [NET]> [COUNT k] [DURATION duration] [SAMPLE ratio] [SLOTS count slot...]",
	"    Starts hotkeys tracking with specified metrics.",
	"    * METRICS count [CPU] [NET]",
	"        Specify count of metrics and choose amongst:",
	"        - CPU: Track hotkeys by CPU time percentage",
	"        - NET: Track hotkeys by network bytes percentage",
	"    * COUNT k",
	"        Specifies the value of K for the top-K hotkeys tracking. Default: 10",
	"    * DURATION duration",
	"        Specifies tracking duration in seconds. 0 means tracking will continue until manually stopped. Default: 0",
	"    * SAMPLE ratio",
	"        Keys are tracked with probability 1/ratio. Default: 1 (tracks every key)",
	"    * SLOTS count slot...",
	"        Specify which slots to track keys from. Only available in cluster mode. Default: empty (track all slots)",
	"STOP", "    Stop hotkeys tracking. Results are still available via GET",
	"GET", "    Get results from hotkeys tracking.",
	"RESET", "    Reset memory used for hotkeys tracking. Tracking must have been stopped.",
	"    Results will no longer be available after this command.",
}

func registerHotKeys(r registry) {
	r["hotkeys|help"] = func(s *session, args [][]byte) { command.ReplyHelp(s.w, args[0], hotKeysHelp) }
	r["hotkeys|start"] = func(s *session, args [][]byte) {
		h := &s.srv.hot
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.running.Load() != nil {
			s.w.Error("ERR hotkey tracking session already in progress")
			return
		}
		x, bad := parseHotKeys(args)
		if bad != "" {
			s.w.Error(bad)
			return
		}
		h.start(x)
		s.w.OK()
	}
	r["hotkeys|stop"] = func(s *session, _ [][]byte) {
		s.srv.hot.mu.Lock()
		defer s.srv.hot.mu.Unlock()
		if !s.srv.hot.stop() {
			s.w.Null()
			return
		}
		s.w.OK()
	}
	r["hotkeys|reset"] = func(s *session, _ [][]byte) {
		s.srv.hot.mu.Lock()
		defer s.srv.hot.mu.Unlock()
		if s.srv.hot.running.Load() != nil {
			s.w.Error("ERR hotkey tracking session in progress, stop tracking first")
			return
		}
		s.srv.hot.last = nil
		s.w.OK()
	}
	r["hotkeys|get"] = hotKeysGet
}

// parseHotKeys parses HOTKEYS START.
func parseHotKeys(args [][]byte) (x *hotSession, bad string) {
	if len(args) < 4 || !isName(args[2], "metrics") {
		return nil, "ERR METRICS parameter is required"
	}
	x = &hotSession{most: hotKeysDefault, ratio: 1}
	metrics, ok := command.ParseInt(args[3])
	if !ok || metrics < 1 || metrics > 2 {
		return nil, "ERR METRICS count must be > 0 and <= 2"
	}
	rest := args[4:]
	if len(rest) < int(metrics) {
		return nil, "ERR METRICS count does not match number of metric types provided"
	}
	for _, name := range rest[:metrics] {
		switch {
		case isName(name, "cpu") && x.cpu:
			return nil, "ERR METRICS CPU defined more than once!"
		case isName(name, "net") && x.net:
			return nil, "ERR METRICS NET defined more than once!"
		case isName(name, "cpu"):
			x.cpu = true
		case isName(name, "net"):
			x.net = true
		}
	}
	if !x.cpu && !x.net {
		return nil, "ERR METRICS no valid metrics passed. Supported: CPU|NET"
	}
	return x, x.options(rest[metrics:])
}

// options parses the options after the metrics.
func (x *hotSession) options(args [][]byte) (bad string) {
	for ; len(args) >= 2; args = args[2:] {
		n, ok := command.ParseInt(args[1])
		switch {
		case isName(args[0], "count"):
			if !ok || n < 1 || n > hotMostKeys {
				return "ERR COUNT must be between 1 and 64"
			}
			x.most = int(n)
		case isName(args[0], "duration"):
			if !ok || n < 1 || n > hotMostSeconds {
				return "ERR DURATION must be between 1 and 1000000"
			}
			x.seconds = n
		case isName(args[0], "sample"):
			if !ok || n < 1 {
				return "ERR SAMPLE ratio must be positive"
			}
			x.ratio = n
		case isName(args[0], "slots"):
			return "ERR SLOTS parameter cannot be used in non-cluster mode"
		default:
			return msgSyntax
		}
	}
	if len(args) > 0 {
		return msgSyntax
	}
	return ""
}

// hotKeysGet replies with the results of the last session.
func hotKeysGet(s *session, _ [][]byte) {
	h := &s.srv.hot
	h.mu.Lock()
	defer h.mu.Unlock()
	x := h.last
	if x == nil {
		s.w.Null()
		return
	}
	took, after := x.took, x.after
	if !x.ended {
		took = time.Since(x.began)
		_ = unix.Getrusage(unix.RUSAGE_SELF, &after)
	}
	x.reply(s.w, took, &after)
}

// reply writes the results. after is what the process has used up to the session's end, or up to
// now.
func (x *hotSession) reply(w *resp.Writer, took time.Duration, after *unix.Rusage) {
	x.mu.Lock()
	defer x.mu.Unlock()
	fields := 7
	if x.cpu {
		fields += 3
	}
	if x.net {
		fields += 2
	}
	number := func(name string, n int64) {
		w.BulkString(name)
		w.Int(n)
	}
	keys := func(name string, k *heavyKeys, unit int64) {
		top := k.top(x.most, unit)
		w.BulkString(name)
		w.Array(2 * len(top))
		for i := range top {
			number(top[i].name, top[i].sum/unit)
		}
	}

	w.Array(1)
	w.Map(fields)
	number("tracking-active", int64(bit(!x.ended)))
	number("sample-ratio", x.ratio)
	w.BulkString("selected-slots") // all, because there is no cluster
	w.Array(1)
	w.Array(2)
	w.Int(0)
	w.Int(16383)
	number("all-commands-all-slots-us", x.allTime.Microseconds())
	number("net-bytes-all-commands-all-slots", x.allBytes)
	number("collection-start-time-unix-ms", x.began.UnixMilli())
	number("collection-duration-ms", took.Milliseconds())
	if x.cpu {
		number("total-cpu-time-user-ms", between(x.before.Utime, after.Utime))
		number("total-cpu-time-sys-ms", between(x.before.Stime, after.Stime))
	}
	if x.net {
		number("total-net-bytes", x.bytes)
	}
	if x.cpu {
		keys("by-cpu-time-us", &x.byTime, int64(time.Microsecond))
	}
	if x.net {
		keys("by-net-bytes", &x.byBytes, 1)
	}
}

// between returns the milliseconds from a to b.
func between(a, b unix.Timeval) int64 { return (b.Nano() - a.Nano()) / int64(time.Millisecond) }
