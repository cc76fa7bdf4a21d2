package oracle

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// peerNames are the servers of the matrix. "" is the redis-server on PATH.
var peerNames = []string{"", "redis72", "redis74", "redis88", "valkey91"}

// meeting is another server beside a kevy.
type meeting struct {
	t          *testing.T
	peer, kevy *party
	valkey     bool // the peer is one
}

// TestPeers takes values of every type and encoding, with and without deadlines, from each other
// server that is there to kevy and back, on every way that there is, and compares them by value.
func TestPeers(t *testing.T) {
	for _, name := range peerNames {
		t.Run("with "+name, func(t *testing.T) {
			t.Parallel()
			flags := []string{
				"--appendonly", "yes", "--appendfsync", "no", "--dbfilename", "peer.rdb", "--repl-diskless-sync-delay", "0",
				"--repl-timeout", "5", "--databases", "16",
			}
			var s *proc.Server
			if name == "" {
				s = proc.RedisForTest(t, flags...)
			} else {
				s = proc.PeerForTest(t, name, flags...)
			}
			m := &meeting{
				t: t, peer: newParty(t, s), kevy: newParty(t, proc.ForTest(t, "--shards", "3", "--databases", "16")),
				valkey: strings.HasPrefix(name, "valkey"),
			}
			m.part("files", m.files)
			m.part("followed", m.followed)
			m.part("payloads", m.payloads)
			m.part("moves", m.moves)
			m.part("follows", m.follows)
		})
	}
}

// part runs a part of the test. It does not depend on the parts before: the peer gets all values
// again, and kevy is empty.
func (m *meeting) part(name string, run func()) {
	whole := m.t
	defer func() { m.t, m.peer.t, m.kevy.t = whole, whole, whole }()
	whole.Run(name, func(t *testing.T) {
		m.t, m.peer.t, m.kevy.t = t, t, t
		for _, p := range []*party{m.kevy, m.peer} {
			p.lines("REPLICAOF NO ONE\nFLUSHALL\nFUNCTION FLUSH")
		}
		m.peer.fill()
		run()
	})
}

// same waits until kevy and the peer have the same values. Deadlines of fields are compared if both
// know them.
func (m *meeting) same(what string) {
	m.t.Helper()
	equal(m.t, what, func() (want, got []string) { return m.peer.values(m.kevy.dated), m.kevy.values(m.peer.dated) })
	if got := m.kevy.do("FCALL_RO", "f", "0").Text(); got != "from the library" {
		m.t.Errorf("%s: the function returns %q", what, got)
	}
}

// files imports the peer's dump, and its append-only file, which it has rewritten and written on.
func (m *meeting) files() {
	m.t.Helper()
	m.peer.do("SAVE")
	m.imports(&fromredis.Options{RDB: filepath.Join(m.peer.s.Dir, "peer.rdb")})
	m.same("the dump file")
	wait.NoComplaint(m.t, "a rewrite", func() string {
		if r, err := m.peer.c.Do("BGREWRITEAOF"); err != nil || r.IsError() {
			return r.String()
		}
		return ""
	})
	wait.NoComplaint(m.t, "the rewritten file", func() string {
		info := m.peer.do("INFO", "persistence").Text()
		if strings.Contains(info, "aof_rewrite_in_progress:1") || strings.Contains(info, "aof_rewrite_scheduled:1") {
			return "it is being written"
		}
		return ""
	})
	m.peer.lines("SET written later\nINCR written:n\nRPUSH list3 more")
	m.peer.changeDatabases()
	m.imports(&fromredis.Options{AOF: filepath.Join(m.peer.s.Dir, "appendonlydir")})
	m.same("the append-only file")
}

// imports has kevy take a file instead of what it has.
func (m *meeting) imports(o *fromredis.Options) {
	m.t.Helper()
	m.kevy.lines("FLUSHALL\nFUNCTION FLUSH")
	o.Addr = m.kevy.s.Addr
	o.ConnectTo = client.Dial
	if _, err := fromredis.Run(m.t.Context(), *o); err != nil {
		m.t.Fatal(err)
	}
}

// up waits until a party's link to its primary is up.
func (p *party) up() {
	p.t.Helper()
	wait.NoComplaint(p.t, "the link", func() string {
		if field(p.t, p.c, "master_link_status") == "up" {
			return ""
		}
		return "down: " + field(p.t, p.c, "repl_error")
	})
}

// followed has kevy follow the peer.
func (m *meeting) followed() {
	m.t.Helper()
	m.kevy.lines("FLUSHALL\nFUNCTION FLUSH\nREPLICAOF 127.0.0.1 " + strconv.Itoa(m.peer.s.Port))
	m.kevy.up()
	m.same("the copy for a replica")
	m.peer.changes()
	m.same("what a replica is sent")
	m.kevy.do("REPLICAOF", "NO", "ONE")
}

// changeDatabases moves keys between databases, flushes one of several, and leaves all that are
// used with keys.
func (p *party) changeDatabases() {
	p.t.Helper()
	p.lines(`
		SET mover from-0
		MOVE mover 1
		COPY list3 copied DB 15
		SELECT 1
		SET late in-1
		SWAPDB 1 15
		SET later in-15-before
		SELECT 7
		SET gone x
		FLUSHDB
		MULTI
		SET short x
		SWAPDB 7 8
		SELECT 8
		DEL short
		SELECT 15
		FLUSHDB
		SET last in-15
		SWAPDB 0 1
		SWAPDB 1 0
		EXEC
		APPEND last -more
		SELECT 0
		RPUSH list3 after`)
}

// changes writes what a replica is sent.
func (p *party) changes() {
	p.t.Helper()
	p.changeDatabases()
	p.lines(`
		SET changed text PXAT 2600000000002
		RPUSH list700 last
		SADD set3 other
		MULTI
		HSET hash3 changed 1
		ZADD zset3 5 changed
		EXEC
		XADD stream3 9999-1 f v
		XACK stream3 busy 1-0`)
	if p.dated {
		p.lines(`
			MULTI
			HSET changed:hash a 1 b 2 c 3 d 4
			HPEXPIREAT changed:hash 2700000000003 FIELDS 2 a b
			HPERSIST changed:hash FIELDS 1 b
			HPEXPIRE changed:hash 1 FIELDS 1 d
			EXEC`)
	}
}

// payloads restores what each side dumps at the other one.
func (m *meeting) payloads() {
	m.t.Helper()
	want := m.peer.values(m.kevy.dated)
	for _, way := range [][2]*party{{m.peer, m.kevy}, {m.kevy, m.peer}} {
		from, to := way[0], way[1]
		if from == m.kevy && m.valkey {
			from.do("CONFIG", "SET", "dump-format", "valkey")
		}
		functions := from.do("FUNCTION", "DUMP").Text()
		dumps := map[[2]string][2]string{} // payload and deadline by database and key
		from.eachDatabase(func(db string) {
			keys := from.do("KEYS", "*")
			for i := range keys.Elems {
				k := keys.Elems[i].Text()
				dumps[[2]string{db, k}] = [2]string{from.do("DUMP", k).Text(), from.do("PEXPIRETIME", k).Text()}
			}
		})
		to.lines("FLUSHALL\nFUNCTION FLUSH")
		to.do("FUNCTION", "RESTORE", functions)
		to.eachDatabase(func(db string) {
			for k, d := range dumps {
				if k[0] == db && (to.dated || !strings.Contains(k[1], "dated")) {
					to.do("RESTORE", k[1], strings.Replace(d[1], "-1", "0", 1), d[0], "ABSTTL")
				}
			}
		})
		equal(m.t, "payloads", func() ([]string, []string) { return want, to.values(from.dated) })
	}
}

// moves has each side move its keys to the same databases of the other one by MIGRATE. A Redis
// sends for how long a key is still there, so its deadline is a little later at the target.
func (m *meeting) moves() {
	m.t.Helper()
	m.kevy.rough, m.peer.rough = true, true
	defer func() { m.kevy.rough, m.peer.rough = false, false }()
	m.kevy.do("CONFIG", "SET", "dump-format", "redis") // MIGRATE finds out what the target reads
	want := m.peer.values(m.kevy.dated)
	for _, way := range [][2]*party{{m.peer, m.kevy}, {m.kevy, m.peer}} {
		from, to := way[0], way[1]
		to.do("FLUSHALL")
		from.eachDatabase(func(db string) {
			args := []string{"MIGRATE", "127.0.0.1", strconv.Itoa(to.s.Port), "", db, "30000", "KEYS"}
			keys := from.do("KEYS", "*")
			for i := range keys.Elems {
				args = append(args, keys.Elems[i].Text())
			}
			from.do(args...)
		})
		equal(m.t, "moved keys", func() ([]string, []string) { return want, to.values(from.dated) })
		if left := from.databases(); len(left) > 0 {
			m.t.Errorf("keys are left in %s", left)
		}
	}
}

// follows has the peer follow kevy, which has values of every type and fields with deadlines, and
// go on where it was when the link is cut.
func (m *meeting) follows() {
	m.t.Helper()
	m.kevy.fill()
	m.kevy.lines("HSET dated:kevy a 1 b 2\nHPEXPIREAT dated:kevy " + fieldsDue + " FIELDS 1 a")
	m.peer.do("REPLICAOF", "127.0.0.1", strconv.Itoa(m.kevy.s.Port))
	m.peer.up()
	m.same("the copy for the peer")
	m.kevy.changes()
	m.same("what the peer is sent")
	before := counter(m.kevy, "sync_partial_ok")
	copies := counter(m.kevy, "sync_full")
	m.kevy.do("CLIENT", "KILL", "TYPE", "replica")
	m.kevy.lines("SET while away\nINCR while:n\nHSET hash3 while away\nSELECT 15\nSET while away\nSELECT 0")
	wait.NoComplaint(m.t, "it goes on", func() string {
		if counter(m.kevy, "sync_partial_ok") > before {
			return ""
		}
		return fmt.Sprint(counter(m.kevy, "sync_full")-copies, " copies")
	})
	m.peer.up()
	m.same("what was written while the peer was away")
	if n := counter(m.kevy, "sync_full") - copies; n != 0 {
		m.t.Errorf("%d more copies", n)
	}
}

func counter(p *party, name string) int {
	p.t.Helper()
	for line := range strings.Lines(p.do("INFO", "stats").Text()) {
		if v, ok := strings.CutPrefix(strings.TrimSpace(line), name+":"); ok {
			n, _ := strconv.Atoi(v)
			return n
		}
	}
	return -1
}
