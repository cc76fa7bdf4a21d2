package beside

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// These tests repair each accident with the command of the first row of kevy history, run by sh.

// startAlone returns a pair whose kevy takes the writes itself.
func startAlone(t *testing.T, flags ...string) *pair {
	s := proc.StartIn(t, t.TempDir(), flags...)
	return &pair{t: t, redis: s, kevy: s, Client: wire.DialT(t, s.Addr).For(t)}
}

// history returns all that kevy history prints.
func (p *pair) history(flags ...string) string {
	_, stdout, stderr := proc.Run(p.t, append([]string{"history", "--addr", p.kevy.Addr}, flags...)...)
	return stderr + stdout
}

// firstRow returns the text of the first row, once kevy has all changes.
func (p *pair) firstRow() string {
	if p.redis != p.kevy {
		p.synced()
	}
	return p.history("--count", "1")
}

// shell runs the first kevy undo in a text with sh, and returns its output.
func (p *pair) shell(text, flags string) string {
	p.t.Helper()
	contains(p.t, text, "kevy undo ")
	line, _, _ := strings.Cut(text[max(0, strings.Index(text, "kevy undo ")):], "\n")
	binary, err := proc.Kevy()
	check(p.t, err)
	out, err := exec.Command("sh", "-c", `kevy() { "$0" "$@"; }; `+line+" "+flags, binary).CombinedOutput()
	if err != nil || len(line) > 500 {
		p.t.Fatalf("%.600s: %v\n%s", line, err, out)
	}
	return string(out)
}

// reconnect lets some seconds show what is usual, and gives the next commands a new connection.
func (p *pair) reconnect() {
	time.Sleep(3 * time.Second)
	p.Client = wire.DialT(p.t, p.redis.Addr).For(p.t)
}

// takeLocks takes and releases locks until stop is called. Each is held for a few milliseconds.
func (p *pair) takeLocks(format string) (stop func()) {
	end := p.keepWriting(20*time.Millisecond, func(c *wire.Conn, n int) error {
		_, taken := c.Must("SET", fmt.Sprintf(format, n), "1", "EX", "3600")
		time.Sleep(5 * time.Millisecond)
		_, released := c.Must("DEL", fmt.Sprintf(format, n))
		return errors.Join(taken, released)
	})
	return func() { end() }
}

// numbered returns a word for each number below n. # stands for the number.
func numbered(n int, word string) (line string) {
	for i := range n {
		line += " " + strings.ReplaceAll(word, "#", strconv.Itoa(i))
	}
	return line
}

const spring = "\xac\xed\x00\x05"

// accidents each have some data, the form of the application's locks, and the harm.
var accidents = map[string]struct {
	besideRedis bool
	data        []string // for 1,000 numbers
	locks       string
	harm        func(p *pair)
}{
	"a script drains a queue": {
		data:  []string{"HSET bull:q:# data x", "LPUSH bull:q:wait #"},
		locks: "bull:q:%d:lock",
		harm: func(p *pair) {
			p.Lines(`EVAL "for _, id in ipairs(redis.call('LRANGE', KEYS[1], 0, -1)) do redis.call('DEL', 'bull:q:' .. id) end ` +
				`redis.call('LTRIM', KEYS[1], 1000, -1)" 1 bull:q:wait`)
		},
	},
	"transactions replace hashes": {
		data:  []string{"HSET user:# name Ada"},
		locks: "lock:%d",
		harm: func(p *pair) {
			p.repeat(500, "MULTI", "DEL user:#", "HSET user:# plan free", "EXEC")
		},
	},
	"celery purge": {
		data:  []string{"LPUSH celery task#"},
		locks: "lock:%d",
		harm: func(p *pair) {
			p.Lines("MULTI", "LLEN celery", "DEL celery", "EXEC")
		},
	},
	"one LTRIM": {
		data:  []string{"RPUSH log" + numbered(20, "#")},
		locks: "lock:%d",
		harm:  func(p *pair) { p.Lines("LTRIM log 0 0") },
	},
	"a slow deletion under a shared prefix": {
		data:  []string{"SET app:prod:user:# x"},
		locks: "app:prod:lock:%d",
		harm: func(p *pair) {
			for i := range 200 {
				p.Lines(fmt.Sprint("DEL app:prod:user:", i))
				time.Sleep(20 * time.Millisecond)
			}
		},
	},
	"EXPIRE on everything": {
		besideRedis: true,
		data:        []string{"SET sess:# x", "LPUSH queue:mail #", "SADD queues mail"},
		locks:       "lock:%d",
		harm: func(p *pair) {
			p.Lines("EXPIRE queues 1")
			p.repeat(1000, "EXPIRE sess:# 1")
			p.Lines("EXPIRE queue:mail 1")
			wait.For(p.t, "the expiry", func() bool {
				return p.Lines("EXISTS queues queue:mail"+numbered(1000, "sess:#")) == "0"
			})
		},
	},
	"hash tags": {
		besideRedis: true,
		data:        []string{"SET {u#}:cart x", "SET {v#}:cart x"},
		locks:       "{u%d}:lock",
		harm: func(p *pair) {
			p.repeat(1000, "DEL {u#}:cart", "DEL {v#}:cart")
		},
	},
	"one DEL of many keys": {
		besideRedis: true,
		data:        []string{"SET app:user:# x"},
		locks:       "app:lock:%d",
		harm: func(p *pair) {
			p.Lines("DEL" + numbered(1000, "app:user:#"))
		},
	},
	"five batches": {
		data:  []string{"SET sess:# x"},
		locks: "sess:%d:lock",
		harm: func(p *pair) {
			for batch := range 5 {
				p.reconnect()
				p.repeat(100, fmt.Sprint("DEL sess:#", batch))
				time.Sleep(time.Second)
			}
		},
	},
	"binary keys": {
		besideRedis: true,
		data:        []string{"SET " + spring + "user:# x"},
		locks:       spring + "order:%d",
		harm: func(p *pair) {
			p.repeat(1000, "SET "+spring+"user:# garbage")
		},
	},
}

// TestIncidentRows mostly waits, so all its cases run at once.
func TestIncidentRows(t *testing.T) {
	tier.Long(t)
	var running sync.WaitGroup
	defer running.Wait()
	for name, accident := range accidents {
		test := func(t *testing.T) {
			var p *pair
			if accident.besideRedis {
				p = startPair(t, "redis88")
			} else {
				p = startAlone(t)
			}
			digest := func() string {
				p.firstRow()
				return ask(t, p.kevy.Addr, "PREFIX.DIGEST", "")
			}

			// In one transaction, the data is the store's first write however slow the machine is.
			p.Lines("MULTI")
			p.repeat(1000, accident.data...)
			p.Lines("EXEC")
			want, stop := digest(), p.takeLocks(accident.locks)
			p.reconnect()
			accident.harm(p)
			time.Sleep(time.Second)
			stop()

			row := p.firstRow()
			if out := p.shell(row, "--yes"); digest() != want {
				t.Fatalf("the keys are not as before:\n%s%s", row, out)
			}
		}
		running.Go(func() { t.Run(name, test) })
	}
}

// TestIncidentPlan: a plan names what it leaves, and an undone row offers the way back.
func TestIncidentPlan(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := startAlone(t)
	p.Lines("MSET" + numbered(200, "user:# Ada"))
	p.reconnect()
	p.repeat(200, "MULTI", "DEL user:#", "SET gone:# 1", "EXEC")

	part := "kevy undo --since -1h --command DEL --addr " + p.kevy.Addr
	_, advice, _ := strings.Cut(p.shell(part, "--dry-run"), "leaves the rest of 200 transactions")
	contains(t, p.shell(advice, ""), "400 keys will change")
	_, advice, _ = strings.Cut(advice, "leaves unusual changes")
	if out := p.shell(advice, "--yes"); strings.Contains(out, "Warning") {
		t.Error(out)
	}
	p.want("MGET user:7 gone:7", "Ada ")

	contains(t, p.firstRow(), "new, undone")
	p.shell(p.firstRow(), "--yes")
	p.want("MGET user:7 gone:7", " 1")
	if row := p.firstRow(); strings.Contains(row, "undone") {
		t.Error(row)
	}
}

// TestIncidentUndoneInPart leaves out most keys of a row. The same host has made so many other
// changes that the undo still selects more than the row has.
func TestIncidentUndoneInPart(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := startAlone(t)
	p.Lines("MSET"+numbered(200, "user:# Ada"), "SET cart:0 full")
	p.reconnect()
	p.Lines("SET cart:1 full")
	p.repeat(200, "DEL user:#")
	p.Lines("DEL cart:0")
	p.reconnect()
	p.repeat(300, "SET cart:# full")

	p.shell("kevy undo --since -1h --except-prefix user: --addr "+p.kevy.Addr, "--yes")
	row := p.firstRow()
	if strings.Contains(row, "undone") {
		t.Fatal(row)
	}
	p.shell(row, "--yes")
	p.want("GET user:7", "Ada")
}

// crashRedis starts Redis again. kevy copies it only after some commands.
func (p *pair) crashRedis(t *testing.T, commands ...string) {
	p.synced()
	check(t, p.kevy.Freeze())
	check(t, p.redis.Kill())
	p.redis = p.redis.Again(t)
	p.Client = wire.DialT(t, p.redis.Addr).For(t)
	p.Lines(commands...)
	check(t, p.kevy.Thaw())
}

func TestIncidentOlderDump(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := startPair(t, "redis88")
	p.Lines("MSET balance:1 100 balance:2 100 sess:1 in sess:2 in", "HSET account a 1 b 1 c 1", "RPUSH jobs 1 2 3",
		"ZADD delayed 1 old", "XADD events 1-1 f a", "XGROUP CREATE events g $")
	p.Save()
	p.synced()
	time.Sleep(100 * time.Millisecond) // kevy knows the time of a dump only that well
	p.Lines("INCRBY balance:1 50", "INCRBY balance:2 50", "DEL sess:1", "SET sess:3 in", "HSET account a 2 b 2 d 2",
		"LPOP jobs", "RPUSH jobs 4", "ZADD delayed 2 lost", "XADD events 2-1 f lost")
	p.crashRedis(t, "SET balance:2 7", "DEL sess:2", "HSET account b 3", "LREM jobs 1 2", "RPUSH jobs 5",
		"ZREM delayed old")
	row := p.firstRow()
	p.Lines("INCR balance:1", "LMOVE jobs done LEFT LEFT", "XADD events 3-1 f c",
		"XREADGROUP GROUP g worker STREAMS events >")
	p.synced()

	out := p.shell(row, "--yes")
	p.want("MGET balance:1 balance:2 sess:1 sess:2 sess:3", "151 7   in")
	p.want("HMGET account a b c d", "2 3 1 2")
	p.want("LRANGE jobs 0 -1", "3 4 5")
	p.want("ZRANGE delayed 0 -1", "lost")
	p.want("XREADGROUP GROUP g kevy-undo STREAMS events 0", "events 2-1 f lost")
	contains(t, out, "XGROUP SETID events g")
	contains(t, row, "has lost the writes since")
	contains(t, p.firstRow(), "copy, undone")

	contains(t, p.shell(row, "--yes"), "No key has to change")
	p.shell(strings.Replace(row, "merge", "overwrite", 1), "--yes --only-key balance:2")
	p.want("GET balance:2", "150")
}

// TestIncidentDumpOfBusyQueues changes queues right before and after the dump, so that kevy can't
// tell which of these changes it has. They all get a new job before kevy's next copy.
func TestIncidentDumpOfBusyQueues(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := startPair(t, "redis88")
	p.Lines("RPUSH taken 0 1 2 3", "RPUSH added 1", "RPUSH brief 1", "RPUSH alike x x x", "RPUSH rebuilt a b",
		"SADD online ada bob")
	p.synced()
	time.Sleep(100 * time.Millisecond)
	p.Lines("LPOP taken", "LPOP alike 2", "RPUSH brief 2", "SAVE",
		"LPOP taken 2", "RPUSH added 2", "RPOP brief", "LPOP rebuilt 2", "SREM online ada bob")
	p.crashRedis(t, "RPUSH taken 9", "RPUSH added 9", "RPUSH brief 9", "RPUSH alike 9",
		"DEL rebuilt online", "RPUSH rebuilt a b c", "SADD online ada cy")

	p.shell(p.firstRow(), "--yes")
	p.want("LRANGE taken 0 -1", "3 9")
	p.want("LRANGE added 0 -1", "1 2 9")
	p.want("LRANGE brief 0 -1", "1 9")
	p.want("LRANGE alike 0 -1", "x 9")
	p.want("LRANGE rebuilt 0 -1", "a b c")
	p.want("SMISMEMBER online ada bob cy", "1 0 1")
}

// Nothing tells which values such a dump has set back, so a merge leaves them to overwrite.
func TestIncidentDumpFromBeforeKevy(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := startRedis(t, "redis88")
	p.Lines("SET balance 100", "HSET account a 1", "ZADD scores 1 ada", "RPUSH jobs 1")
	p.Save()
	p.follow(p.url())
	p.Lines("INCRBY balance 50", "HSET account a 2 b 2", "ZADD scores 2 ada", "RPUSH jobs 2", "SET new 1")
	p.crashRedis(t)

	row := p.firstRow()
	out := p.shell(row, "--yes")
	contains(t, out, "Not repaired: 3 changes")
	p.want("MGET balance new", "100 1")
	contains(t, p.shell(row, "--yes"), "No key has to change")
	p.runPrinted(out)
	p.want("MGET balance new", "150 1")
	p.want("HMGET account a b", "2 2")
	p.want("ZSCORE scores ada", "2")
	p.want("LRANGE jobs 0 -1", "1 2")
}

// TestIncidentEmptyRedis repairs with the command in the server's log.
func TestIncidentEmptyRedis(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := startPair(t, "redis88")
	p.Lines("MSET a secret b secret")
	p.crashRedis(t, "SET c 1")
	contains(t, p.firstRow(), "has lost everything (keys: 2 before, 1 after)")

	var line string
	wait.For(t, "the line in the log", func() bool {
		line = regexp.MustCompile(`incident: .*kevy undo [^"\n]*`).FindString(p.kevy.Log())
		return line != ""
	})
	p.shell(line, "--yes")
	p.want("MGET a b c", "secret secret 1")
}

func TestIncidentOnlyKevyCrashes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p, dir := startRedis(t, "redis88"), t.TempDir()
	var missed string // a time without kevy
	without := func(commands ...string) {
		if p.kevy != nil {
			check(t, p.kevy.Kill())
		}
		p.repeat(179, commands...)
		missed = fmt.Sprint(time.Now().UnixMilli())
		var err error
		p.kevy, err = proc.Follow(t, p.url(), dir)
		check(t, err)
		p.synced()
	}
	without("PING")
	p.repeat(200, "SET job:# x", "RPUSH jobs #")
	p.synced()

	without("LPOP jobs", "DEL job:#")
	out := p.history()
	if strings.Contains(out, "--cause copy") {
		t.Fatalf("finished jobs would run again:\n%s", out)
	}
	contains(t, out, "has lost nothing (keys: 201 before, 22 after)")
	contains(t, out, "was not recording from")
	for _, tool := range [][]string{
		{"diff", dir + "@" + missed, "latest"}, {"restore", "--from", dir, "--time", missed, "--dry-run"},
	} {
		_, _, stderr := proc.Run(t, tool...)
		contains(t, stderr, "was not recording from")
	}

	// A flush in that time is no ordinary progress.
	without("FLUSHALL")
	contains(t, p.firstRow(), "may have lost data (keys: 22 before, 0 after)")
	contains(t, p.shell(p.firstRow(), "--yes"), "It is unknown whether Redis has lost data")
	p.want("LLEN jobs", "21")
}

func TestIncidentLinkDown(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := startPair(t, "redis88")
	p.Lines("SET a 1")
	p.synced()
	p.Lines("ACL SETUSER default -psync", "CLIENT KILL TYPE replica", "FLUSHALL")
	wait.For(t, "the link to end", func() bool { return !strings.Contains(ask(t, p.kevy.Addr, "ROLE"), "connected") })
	contains(t, p.history(), "is not recording")

	for rights, want := range map[string]string{"+@past": "is not recording", "+past.activity": "may not be recording"} {
		ask(t, p.kevy.Addr, "ACL", "SETUSER", "ada", "reset", "on", "nopass", "~*", rights)
		contains(t, p.history("--login-user", "ada", "--password", "x"), want)
	}

	p.Lines("ACL SETUSER default +psync")
	contains(t, p.firstRow(), "the link to Redis was down")
	p.shell(p.firstRow(), "--yes")
	p.want("GET a", "1")
}
