package beside

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// groupsOf describes the consumer groups of the stream x.
func groupsOf(t testing.TB, addr string) string {
	_, groups, _ := strings.Cut(ask(t, addr, "XINFO", "STREAM", "x", "FULL", "COUNT", "0"), " groups ")
	return regexp.MustCompile(`(seen-time|active-time|entries-read|lag) \S*`).ReplaceAllString(groups, "")
}

// Each of these writes comes after the undo's last look at the stream.
func TestWritesThatWatchMisses(t *testing.T) {
	onEachPeer(t, func(t *testing.T, peer string) {
		p := startRedis(t, peer)
		next, acknowledged := make(chan string, 1), make(chan string, 1)
		p.follow(p.interfere(func() {
			if len(next) > 0 {
				ask(t, p.redis.Addr, strings.Fields(<-next)...)
				acknowledged <- groupsOf(t, p.redis.Addr)
			}
		}))
		for write, pending := range map[string]int{
			"XACK x g 3-1": 5, "XREADGROUP GROUP g c COUNT 1 STREAMS x >": 5, "XCLAIM x g c 0 3-1 JUSTID": 5,
			"XAUTOCLAIM x g d 0 3-1": 5, "XGROUP CREATE x h $": 5, "XGROUP DESTROY x g": 5, "XGROUP SETID x g $": 5,
			"XGROUP CREATECONSUMER x g d": 5, "XGROUP DELCONSUMER x g c": 5,
			"XACK x g 1050-1": 1100, "XCLAIM x g c 0 1050-1": 1100,
		} {
			if pending > 5 && !tier.InFull(t) {
				continue
			}
			p.Lines("DEL x", "XGROUP CREATE x g 0 MKSTREAM")
			p.repeat(pending+5, "XADD x #-1 f v")
			p.Lines(fmt.Sprint("XREADGROUP GROUP g c COUNT ", pending, " STREAMS x >"), "XACK x g 0-1 1-1")
			flags := p.accident(func() { p.Lines("XTRIM x MINID 2") })

			next <- write
			r := p.undo(flags...)
			if got, want := groupsOf(t, p.redis.Addr), <-acknowledged; got != want {
				t.Errorf("%s is lost: the groups are %.300q, want %.300q", write, got, want)
			}
			if p.Lines("XLEN x") != strconv.Itoa(pending+5) {
				t.Errorf("%s: the entries are not back: %+v", write, r)
			}
		}
	})
}

func TestStreamsOfARestrictedUser(t *testing.T) {
	tier.Full(t)
	p := startPair(t, "redis88")
	p.Lines("ACL SETUSER u on >secret ~* +@write +@transaction +select +info +time +exists",
		"SELECT 2", "XADD x 1-1"+strings.Repeat(" f v", 4010), "XADD x 2-1 f v", "XADD y 1-1 f v", "SET k good")
	flags := p.accident(func() { p.Lines("XDEL x 1-1", "XDEL y 1-1", "SET k bad") })
	flags = append(flags, "--write-to", "redis://u:secret@"+p.redis.Addr)
	contains(t, fmt.Sprint(p.undo(flags...).FirstConflicts), "{x busy}")
	p.want("GET k", "good")

	p.Lines("ACL SETUSER u +eval +type +xinfo -xadd")
	p.refused("NOPERM", append(flags, "--prefix", "y")...)
	p.Lines("ACL SETUSER u +xadd")
	p.undo(flags...)
	p.want("XLEN x", "2")
	p.want("XLEN y", "1")
}

// undoUnderConsumers undoes a trim while a consumer group works. Each entry must arrive once.
func (p *pair) undoUnderConsumers(key string) {
	const entries = 300
	p.Lines("XGROUP CREATE " + key + " g 9-1 MKSTREAM")
	p.repeat(entries, "XADD "+key+" #-1 f v")
	since := p.Point()
	p.Lines("XTRIM " + key + " MINID 10")
	until := p.Point()

	var delivered sync.Map
	work := func(c *wire.Conn, n int) error {
		reply, err := c.Must("XREADGROUP", "GROUP", "g", fmt.Sprint("c", n%3), "COUNT", "1", "STREAMS", key, ">")
		if err != nil || len(reply.Elems) == 0 {
			return err
		}
		id := strings.Fields(reply.Flat())[1]
		_, again := delivered.LoadOrStore(id, true)
		if reply, err = c.Must("XACK", key, "g", id); err == nil && (again || reply.Text() != "1") {
			return fmt.Errorf("%s %s: delivered again: %t; XACK gives %s", key, id, again, reply.Text())
		}
		return err
	}
	first, second := p.keepWriting(3*time.Millisecond, work), p.keepWriting(5*time.Millisecond, work)
	_, err := p.UndoSpan(since, until, key, "merge")
	check(p.t, err)
	wait.For(p.t, "the last entry", func() bool {
		_, done := delivered.Load(fmt.Sprint(entries-1, "-1"))
		return done || p.t.Failed()
	})
	first()
	second()
	p.want("XLEN "+key, strconv.Itoa(entries))
	p.want("XPENDING "+key+" g - + 10", "")
}
