package slow

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// The servers have the sizing rule's memory for a maxmemory of 200 MB, which pages nearly fill.
const (
	tightLimitMB = 200*3/2 + 75
	pages        = 45_000
	pageBytes    = 3200 // takes 4 KB, with the room that SETRANGE leaves
)

// TestStormInTightMemory is TestStorm on full servers. In each step all pages change during a
// snapshot. Now and then an undo and a query run too. The kernel does not enforce the limit, so the
// peaks are compared with it.
func TestStormInTightMemory(t *testing.T) {
	tier.Full(t)
	for _, kind := range []string{"single", "group"} {
		t.Run(kind, func(t *testing.T) {
			w := newWorld(t, kind == "group", "--maxmemory", "200mb", "--memory-limit", fmt.Sprint(tightLimitMB, "mb"))
			s := &storm{world: w, rng: rand.New(rand.NewPCG(*seed, 0)), limitMB: tightLimitMB}
			s.changePages("a")

			step := 0
			s.run(30, func() { // a step takes several seconds
				step++
				s.changePagesDuringSnapshots(strconv.Itoa(step % 10))
				if step%5 == 1 {
					s.undoAndAsk()
				}
				s.peaksAreWithinTheLimit()
			})
		})
	}
}

// awake returns the servers that are not paused.
func (s *storm) awake() []*proc.Server {
	all := []*proc.Server{s.replica}
	if s.group == nil {
		return append(all, s.single)
	}
	for _, n := range s.group.Nodes {
		if n.Awake() {
			all = append(all, n.Process())
		}
	}
	return all
}

// changePages sets the last byte of each page. That makes a view keep the whole page, and costs the
// slow disk and the slow links little.
func (s *storm) changePages(last string) {
	const batch = 500
	next := 0
	wait.NoError(s.t, "the pages", func() error {
		c, err := wire.Dial(s.addr)
		if err != nil {
			return err
		}
		defer c.Close()
		for ; next < pages; next += batch {
			var commands [][][]byte
			for i := range batch {
				commands = append(commands, wire.Bytes("SETRANGE", fmt.Sprint("page:", next+i), strconv.Itoa(pageBytes-1), last))
			}
			replies, err := c.Pipeline(commands)
			if err != nil {
				return err
			}
			for _, r := range replies {
				if strings.HasPrefix(r.Text(), "OOM") {
					s.t.Fatal("a write was refused: ", r.Text())
				}
				if r.IsError() {
					return r.Err()
				}
			}
		}
		return nil
	})
}

func (s *storm) changePagesDuringSnapshots(last string) {
	for _, server := range s.awake() {
		_, _ = ask(server.Addr, "BGSAVE") // one that is running already will do
	}
	s.changePages(last)
}

// undoAndAsk deletes a page, asks for the number of keys before that, and brings the page back.
func (s *storm) undoAndAsk() {
	var before wire.Reply
	wait.NoError(s.t, "the number of keys", func() (err error) {
		before, err = ask(s.addr, "DBSIZE")
		return err
	})
	time.Sleep(2 * time.Millisecond) // a point in time has whole milliseconds
	then := fmt.Sprintf("@%.3f", float64(time.Now().UnixMilli())/1000)
	time.Sleep(2 * time.Millisecond)
	wait.NoError(s.t, "the deletion", func() error {
		_, err := ask(s.addr, "DEL", "page:0")
		return err
	})

	wait.NoError(s.t, "the query", func() error {
		got, err := ask(s.addr, "PAST.AT", then, "DBSIZE")
		// The writer of the world adds up to 50 keys, and removes none.
		if extra := parse(got.Text()) - parse(before.Text()); err == nil && (extra < 0 || extra > 50) {
			s.t.Fatalf("%s keys at %s, and %s just before", got.Text(), then, before.Text())
		}
		return err
	})
	wait.NoError(s.t, "the undo", func() error {
		_, err := ask(s.addr, "PAST.UNDO", "SINCE", then, "COMMAND", "DEL", "KEY", "page:0")
		if length, _ := ask(s.addr, "STRLEN", "page:0"); parse(length.Text()) != pageBytes {
			return fmt.Errorf("the page has %q bytes: %w", length.Text(), err)
		}
		return nil
	})
}

// anonymousPeakMB leaves out the program's own pages, which the kernel can take back.
func anonymousPeakMB(t *testing.T, server *proc.Server) int {
	return megabytes(t, server, "VmHWM") - megabytes(t, server, "RssFile")
}

func (s *storm) peaksAreWithinTheLimit() {
	for _, server := range s.awake() {
		if peak := anonymousPeakMB(s.t, server); peak > tightLimitMB {
			s.t.Fatalf("%s has taken %d MB", server.Addr, peak)
		}
	}
}

// TestMembersShortOfMemory lets the members take snapshots with no memory to spare, while the
// primary has plenty. They pause or give up, and the group stays as it is.
func TestMembersShortOfMemory(t *testing.T) {
	tier.Full(t)
	g := group.Start(t, group.Options{})
	primary := g.WaitInSync()
	writer := wire.Redial(t, primary.Process().Dial)

	// Many small keys make a snapshot last, and one short script makes it keep 8 MB.
	for i := range 20 {
		writer.Do("EVAL", "for i = 1, 10000 do redis.call('SET', ARGV[1] .. ':' .. i, i) end", "0", strconv.Itoa(i))
	}
	rewrite := func() {
		writer.Do("EVAL", "for i = 1, 128 do redis.call('SETRANGE', 'page:' .. i, 65535, ARGV[1]) end", "0",
			strconv.Itoa(rand.IntN(10)))
	}
	rewrite()

	for _, n := range g.Others(primary) {
		member := wire.Redial(t, n.Process().Dial)
		member.Do("CONFIG", "SET", "memory-limit", "1mb")
		wait.For(t, "a pause of "+n.Name, func() bool {
			member.Try("BGSAVE")
			for range 5 {
				rewrite()
			}
			return member.InfoInt("memory_waits") > 0
		})
		member.Save()
	}
	if now := g.WaitInSync(); now != primary {
		t.Errorf("node %s has taken over from %s", now.Name, primary.Name)
	}
}
