package beside

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/config"
	checks "github.com/kevydb/kevy/internal/migrate/beside"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// replicate starts the kevy with --replicaof, in place of kevy follow.
func (p *pair) replicate(flags ...string) {
	p.kevy = proc.ForTest(p.t, append(flags, "--shards", "3", "--replicaof", "127.0.0.1", strconv.Itoa(p.redis.Port))...)
	p.synced()
}

func TestPastOfQuietRedis(t *testing.T) {
	p := startRedis(t, "redis88")
	p.Lines("SET k copied")
	p.replicate()
	contains(t, ask(t, p.kevy.Addr, "PAST.AT", p.Point(), "GET", "k"), "copied")
}

func TestCommandsOnLeftOutKeys(t *testing.T) {
	p := startRedis(t, "redis88")
	p.repeat(3, "VADD v# VALUES 2 1 0 a")
	p.replicate("--replica-leave-out", "yes")
	p.Lines("SET v0 text XX EX 1000", "SET other 1", "EXPIRE v1 1000", "MOVE v2 1")
	p.synced()
	contains(t, ask(t, p.kevy.Addr, "GET", "v0"), "text")

	p.Lines("VADD v3 VALUES 2 1 0 a")
	flags := p.accident(func() { p.Lines("SET v3 text XX", "SET other 2") })
	contains(t, ask(t, p.kevy.Addr, "GET", "v3"), "text")
	contains(t, ask(t, p.kevy.Addr, "INFO"), "repl_left_out:4\r") // EXPIRE and MOVE lose no further key
	p.refused(`left out data of the key "v3"`, flags...)

	// The names outlast a restart, without a full copy.
	check(t, p.kevy.Stop())
	p.kevy = p.kevy.Again(t)
	p.synced()
	contains(t, p.Lines("INFO stats"), "sync_full:1\r")
	p.refused(`left out data of the key "v3"`, flags...)
	p.undo(append(flags, "--except-prefix", "v")...)
	p.want("MGET v3 other", "text 1")
}

// failedStart checks that kevy follow stops with a text, and has cost Redis no full copy.
// It returns the rest of the text's line.
func (p *pair) failedStart(url, text string) string {
	p.t.Helper()
	copies := p.Info("sync_full")
	_, err := proc.Follow(p.t, url, p.t.TempDir())
	contains(p.t, fmt.Sprint(err), text)
	contains(p.t, p.Lines("INFO stats"), "sync_full:"+copies+"\r")
	_, rest, _ := strings.Cut(err.Error(), text)
	rest, _, _ = strings.Cut(rest, "\"\n")
	return rest
}

func TestChecksOfPermissions(t *testing.T) {
	onEachPeer(t, func(t *testing.T, peer string) {
		p := startRedis(t, peer)
		p.Lines("ACL SETUSER kevy on >secret +ping", "CONFIG SET requirepass other", "AUTH other")
		p.failedStart(p.url(), "Redis wants a login")
		p.failedStart("redis://kevy:wrong@"+p.redis.Addr, "WRONGPASS")

		url := "redis://kevy:secret@" + p.redis.Addr
		p.Lines(p.failedStart(url, "Run in Redis: "))
		p.follow(url)
		contains(t, p.Lines("INFO stats"), "sync_full:1\r")
		contains(t, p.kevy.Log(), "kevy serves the same data without one")

		p = startRedis(t, peer, "--rename-command", "PSYNC", "")
		p.failedStart(p.url(), "allows no replicas")
	})
}

func TestChecksOfData(t *testing.T) {
	p := startRedis(t, "redis88", "--databases", "32")
	p.Lines("SELECT 20", "VADD v VALUES 2 1 0 a")
	flags := p.failedStart(p.url(), "all other data, add ") + " " + p.failedStart(p.url(), "database 20: add ")
	p.follow(p.url(), strings.Fields(flags)...)

	p.repeat(100, "SETRANGE k# 100000 x")
	findings := checks.Check(t.Context(), client.Endpoint{Addr: p.redis.Addr}, config.Default(), 5<<20)
	aboutMemory := func(f checks.Finding) bool { return f.Fatal && strings.Contains(f.Text, "5mb of free memory") }
	if !slices.ContainsFunc(findings, aboutMemory) {
		t.Errorf("10 MB of data in 5 MB of memory give %v", findings)
	}
}

func TestCheckOfOutputBuffer(t *testing.T) {
	p := startPair(t, "redis88") // the first replica makes Redis keep a stream that can be measured
	check(t, p.kevy.Stop())
	p.Lines("CONFIG SET client-output-buffer-limit 'replica 20kb 0 0'")
	p.keepWriting(5*time.Millisecond, func(c *wire.Conn, _ int) error {
		_, err := c.Must("SET", "k", strings.Repeat("x", 50_000))
		return err
	})
	p.Lines(p.failedStart(p.url(), "Run in Redis: "))
	p.follow(p.url())
}

func TestStartWhileRedisIsDown(t *testing.T) {
	p := startPair(t, "redis88")
	p.Lines("SET k kept")
	point := p.Point()
	wait.For(t, "the end of the copy in the log", func() bool { return strings.Contains(p.kevy.Log(), "has the data") })
	check(t, p.redis.Kill())
	check(t, p.kevy.Kill())
	contains(t, ask(t, p.kevy.Again(t).Addr, "PAST.AT", point, "GET", "k"), "kept")

	_, err := proc.Follow(t, p.url(), t.TempDir())
	contains(t, fmt.Sprint(err), "--skip-checks")
	_, err = proc.Follow(t, p.url(), t.TempDir(), "--skip-checks")
	check(t, err)
}

func TestSentinelMovesTheFollower(t *testing.T) {
	p := startPair(t, "redis72")
	next := startRedis(t, "redis72", "--replicaof", "127.0.0.1", strconv.Itoa(p.redis.Port))
	wait.For(t, "the replica", func() bool { return next.Info("master_link_status") == "up" })
	p.Lines("SET k good")
	flags := p.accident(func() { p.Lines("SET k bad", "WAIT 2 0") })

	sentinel := p.startSentinel()
	wait.For(t, "Sentinel to announce only the Redis replica", func() bool {
		replicas := ask(t, sentinel.Addr, "SENTINEL", "REPLICAS", "main")
		return strings.Contains(replicas, next.redis.Addr) && !strings.Contains(replicas, p.kevy.Addr)
	})
	wait.For(t, "a failover", func() bool { return ask(t, sentinel.Addr, "SENTINEL", "FAILOVER", "main") == "OK" })
	wait.For(t, "kevy to follow the new primary", func() bool {
		// Sentinel sends CLIENT KILL together with REPLICAOF, which may close this connection.
		conn := wire.DialT(t, p.kevy.Addr)
		defer conn.Close()
		role, err := conn.Do("ROLE")
		return err == nil && strings.Contains(role.Flat(), fmt.Sprint(next.redis.Port, " connected"))
	})

	// Nobody but its own directory can tell kevy of the new primary now.
	check(t, errors.Join(sentinel.Kill(), p.redis.Kill(), p.kevy.Stop()))
	next.kevy = p.kevy.Again(t)
	next.Client = wire.DialT(t, next.redis.Addr).For(t) // Sentinel has closed all connections
	next.synced()
	contains(t, ask(t, next.kevy.Addr, "INFO"), "slave_priority:0\r")
	next.undo(flags...)
	next.want("GET k", "good")
}
