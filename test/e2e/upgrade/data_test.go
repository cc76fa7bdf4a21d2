package upgrade

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// node is a running kevy of any version, with a connection to it.
type node struct {
	*proc.Server
	wire.Client
	t   *testing.T
	dbs []int // the databases that the test uses
}

func start(t *testing.T, binary, dir string, dbs []int, flags ...string) *node {
	t.Helper()
	s, err := proc.StartBinary(binary, dir, flags...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.KillAndCheck(t) })
	c, err := s.Dial()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return &node{s, c.For(t), t, dbs}
}

func (n *node) stop() {
	n.t.Helper()
	if err := n.Stop(); err != nil {
		n.t.Fatal(err, n.Log())
	}
}

// write changes keys of every type in every database. It writes several segments on each shard.
func (n *node) write(round int) {
	n.t.Helper()
	for _, db := range n.dbs {
		n.Linef("SELECT %d", db)
		n.Linef("CLIENT SETNAME writer-%d-%d", round, db)
		for i := range 60 {
			for _, line := range []string{
				"SET string:# @ PXAT 9999999999999", "SET long:# " + strings.Repeat("@", 3000), "HSET hash:# f@ v g w",
				"HPEXPIREAT hash:# 9999999999999 FIELDS 1 g", "RPUSH list:# a @", "SADD set:# @ m@", "ZADD zset:# @.5 m@",
				"XADD stream:# @-1 f v", "XGROUP CREATE stream:# g@ 0", "XREADGROUP GROUP g@ c STREAMS stream:# >",
				"MULTI", "INCR from:#", "DECR to:#", "EXEC", "COPY hash:# copy:# REPLACE",
			} {
				n.Line(strings.NewReplacer("#", fmt.Sprint(i), "@", fmt.Sprint(round)).Replace(line))
			}
		}
	}
}

// writeRare makes the kinds of changes that write leaves out.
func (n *node) writeRare() {
	n.t.Helper()
	for _, line := range []string{
		"SELECT 4", "SET flushed v", "FLUSHDB", "SELECT 3", "SET moved v", "DEL hash:1", "MOVE moved 15",
		"SETBIT bits 70000 1", "BITFIELD bits INCRBY u8 0 1", "PFADD visitors a b c", "GEOADD places 13.4 52.5 Berlin",
		"APPEND text more", "MSET one 1 two 2 three 3", "RENAME one four", "XADD once IDMP producer 1 * f v",
		"EVAL redis.call('INCR',KEYS[1]) 1 scripted", "SET undone v", "PAST.UNDO COMMAND SET",
	} {
		n.Line(line)
	}
}

// digests returns the number and the digest of the keys of each database.
func (n *node) digests() (all []string) {
	n.t.Helper()
	for _, db := range n.dbs {
		n.Linef("SELECT %d", db)
		r, err := n.Conn.Must("PREFIX.DIGEST", "")
		if err != nil {
			n.t.Fatal(err)
		}
		all = append(all, r.String())
	}
	return all
}

func (n *node) wantDigests(what string, want []string) {
	n.t.Helper()
	if got := n.digests(); !slices.Equal(got, want) {
		n.t.Errorf("%s: %q, want %q", what, got, want)
	}
}

// history returns the replies to questions about the log, by question.
func (n *node) history(r proc.Release) map[string]string {
	n.t.Helper()
	replies := map[string]string{}
	for _, db := range n.dbs {
		n.Linef("SELECT %d", db)
		var questions []string
		for shard := range shards {
			tail, err := n.Conn.Must("FEED.TAIL", fmt.Sprint(shard))
			if err != nil {
				n.t.Fatal(err)
			}
			questions = append(questions, fmt.Sprintf("FEED.READ %d %s 0 COUNT 4096", shard, tail.Elems[0].Text()))
		}
		if r.Databases {
			questions = append(questions, questions[0]+" WITHMETA")
			replies[fmt.Sprint(db, " PAST.LOG hash:7")] = n.pastLog("hash:7")
		}
		if r.Groups {
			questions = append(questions, "FEED.FOLLOW $")
			replies[fmt.Sprint(db, " PAST.LOG undone")] = n.pastLog("undone")
		}
		for _, q := range questions {
			replies[fmt.Sprint(db, " ", q)] = n.Line(q)
		}
	}
	return replies
}

// pastLog returns the fields of PAST.LOG that the releases have. Later versions may add more.
func (n *node) pastLog(key string) string {
	n.t.Helper()
	r, err := n.Conn.Must("PAST.LOG", key)
	must(n.t, err)
	var text strings.Builder
	for _, change := range r.Elems {
		for _, name := range []string{"cursor", "time", "cause", "user", "client", "effect"} {
			value, ok := change.Field(name)
			if !ok {
				n.t.Fatalf("PAST.LOG lacks the field %s: %s", name, change.String())
			}
			fmt.Fprintln(&text, name, value.String())
		}
	}
	return text.String()
}

func hasSealedSegment(dir string) bool {
	sealed, _ := filepath.Glob(dir + "/*/*.sealed")
	return len(sealed) > 0
}

const shards = 3

// TestReleasedData lets each release write a directory and an archive, with snapshots, sealed and
// raw segments and an earlier generation. Today's version must show the same keys and the same
// history, and continue both.
func TestReleasedData(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, release := range proc.Releases {
		t.Run(release.Commit, func(t *testing.T) {
			upgrade(t, release, release.Build(t), today(t))
			upgradeAfterCrash(t, release, release.Build(t), today(t))
		})
		if release.Encrypts {
			t.Run(release.Commit+" with a key", func(t *testing.T) {
				old, key := release.Build(t), filepath.Join(t.TempDir(), "backup.key")
				tool(t, old, "archive", "keygen", key)
				upgrade(t, release, old, today(t), "--archive-key-file", key)
			})
		}
	}
}

// databasesOf returns the databases in which a release gets keys.
func databasesOf(release proc.Release) []int {
	if release.Databases {
		return []int{0, 3, 15}
	}
	return []int{0}
}

// upgrade gives the flags in key to all servers and tools.
func upgrade(t *testing.T, release proc.Release, old, now string, key ...string) {
	dir, archive := t.TempDir(), "file://"+t.TempDir()
	dbs := databasesOf(release)
	flags := append([]string{
		"--shards", fmt.Sprint(shards), "--archive-url", archive, "--log-segment-size", "64kb", "--log-seal-after", "0",
		"--log-keep-time", "1h", "--shutdown-timeout", "120",
	}, key...)
	restored := func(from string, point ...string) *node {
		to := filepath.Join(t.TempDir(), "restored")
		tool(t, now, slices.Concat([]string{"restore", "--from", from, "--to", to}, point, key)...)
		return start(t, now, to, dbs)
	}

	n := start(t, old, dir, dbs, flags...)
	n.write(1)
	if release.Groups {
		n.writeRare()
		n.Line("SWAPDB 3 15")
	}
	beforeFlush := n.digests()
	n.Line("FLUSHALL")
	n.write(2)
	if release.Groups {
		n.writeRare()
	}
	n.Line("SAVE")
	n.Line("ACL SETUSER ada on >secret ~* +@all")
	n.Line("AUTH ada secret")
	n.write(3)
	if release.Groups {
		n.writeRare()
	}
	keys, history := n.digests(), n.history(release)
	wait.For(t, "a sealed segment", func() bool { return hasSealedSegment(dir) })
	n.stop()

	// The tools read all that the release has written.
	for _, place := range []string{dir, archive} {
		tool(t, now, append([]string{"verify", "--deep", place}, key...)...)
		restored(place).wantDigests("the newest state of "+place, keys)
		restored(place, "--before", "FLUSHALL").wantDigests("the state before the flush of "+place, beforeFlush)
		dump := tool(t, now, append([]string{"log", "dump", "--format", "json", place}, key...)...)
		if release.Databases && (!strings.Contains(dump, `"ada"`) || !strings.Contains(dump, `"writer-1-15"`)) {
			t.Errorf("the log of %s lacks its authors: %.500s", place, dump)
		}
	}

	// The server continues the directory at the same cursors, and the archive too.
	n = start(t, now, dir, dbs, flags...)
	n.wantDigests("after the upgrade", keys)
	for question, got := range n.history(release) {
		if want := history[question]; got != want {
			t.Errorf("%s:\n got %.300s\nwant %.300s", question, got, want)
		}
	}
	n.write(4)
	n.Linef("CONFIG SET data-format %s", newFormat)
	n.write(5)
	keys = n.digests()
	n.stop()
	restored(archive).wantDigests("the continued archive", keys)

	// After a rollback, the release reads the objects that today's version has encrypted.
	if key != nil {
		tool(t, old, append([]string{"verify", "--deep", archive}, key...)...)
	}
}

// upgradeAfterCrash opens a directory that the release has left in a crash.
func upgradeAfterCrash(t *testing.T, release proc.Release, old, now string) {
	dir, dbs := t.TempDir(), databasesOf(release)
	n := start(t, old, dir, dbs, "--shards", fmt.Sprint(shards))
	n.write(1)
	n.Line("SAVE")
	n.write(2)
	keys := n.digests()
	n.KillAndCheck(t)
	start(t, now, dir, dbs).wantDigests("after a crash of the release", keys)
	tool(t, now, "verify", "--deep", dir)
}
