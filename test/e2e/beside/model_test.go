package beside

import (
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/undomodel"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var seeds = flag.Uint64("beside.seeds", 3, "how many histories TestModel runs against each server")

// UndoSpan implements undomodel.Follower. As the messages advise, it repeats an undo that was cut
// off, or that has met a busy key.
func (p *pair) UndoSpan(since, until, prefix, policy string) (keys int64, err error) {
	err = wait.Poll(wait.Limit, func() error {
		r, err := p.tryUndo("--since", since, "--until", until, "--prefix", prefix, "--on-conflict", policy)
		keys += r.Keys
		if strings.Contains(fmt.Sprint(r.FirstConflicts), "busy") {
			return errors.New("a key is busy")
		}
		return err
	})
	return keys, err
}

func TestModel(t *testing.T) {
	onEachPeer(t, func(t *testing.T, peer string) {
		runModel(t, startPair(t, peer), peer)
	})
}

func runModel(t *testing.T, p *pair, peer string) {
	reference := startRedis(t, peer)
	for seed := range *seeds {
		o := undomodel.Options{Dial: p.redis.Dial, Seed: seed, Flush: true, Follower: p}
		if seed%3 == 2 {
			o.Disturb = func() {
				time.Sleep(time.Duration(20+seed%40) * time.Millisecond)
				ask(t, p.redis.Addr, "CLIENT", "KILL", "TYPE", "replica")
			}
		}
		undomodel.Merge(t, o)
		o.Prefix = fmt.Sprint("commute", seed, ":")
		undomodel.Commute(t, o, reference.Conn)
		o.Prefix = fmt.Sprint("transfers", seed, ":")
		undomodel.Transfers(t, o, []string{"MERGE", "KEEP"}[seed%2], 40)
		p.undoUnderConsumers(fmt.Sprint("jobs", seed))
	}
}

// TestKilledHalfway stalls an undo of increments, so that Redis has a part of it, and kills one of
// those involved. An increment that the repeated command took back twice would show.
func TestKilledHalfway(t *testing.T) {
	const counters = 2000
	onEachPeer(t, func(t *testing.T, peer string) {
		p := startRedis(t, peer)
		proxy := proc.NewProxy(t, p.redis.Port)
		p.follow(fmt.Sprint("redis://127.0.0.1:", proxy.Port))
		for _, victim := range []string{"tool", "link", "kevy"} {
			p.repeat(counters, "SET a:# 0", "SET b:# 0")
			flags := p.accident(func() { p.repeat(counters, "MULTI", "INCRBY a:# 1000", "DECRBY b:# 1000", "EXEC") })
			stop := p.keepWriting(5*time.Millisecond, func(c *wire.Conn, n int) error {
				_, err := c.Must("INCR", fmt.Sprint("a:", n%counters))
				return err
			})

			proxy.Allow(150_000)
			binary, _ := proc.KevyAndPort(t)
			tool := exec.Command(binary, p.undoArgs(flags...)...)
			check(t, tool.Start())
			wait.For(t, "the undo to begin", func() bool { return slices.Contains(p.numbers("b:", counters), 0) })
			if !slices.Contains(p.numbers("b:", counters), -1000) {
				t.Fatal("the undo was not stalled")
			}
			switch victim {
			case "tool":
				check(t, tool.Process.Kill())
			case "link":
				proxy.Cut()
			case "kevy":
				check(t, p.kevy.Kill())
			}
			proxy.Allow(-1)
			if tool.Wait() == nil {
				t.Fatalf("the tool reports success, although the %s was killed", victim)
			}

			if victim == "kevy" {
				p.kevy = p.kevy.Again(t)
				p.synced()
				_, err := p.tryUndo(flags...)
				contains(t, fmt.Sprint(err), "--after-copy")
				flags = append(flags, "--after-copy")
			}
			p.synced()
			r := p.undo(flags...)
			if victim != "kevy" && r.Conflicts > 0 {
				t.Errorf("%s: %+v", victim, r)
			}

			// Each transfer is undone once, or stays whole and is reported.
			increments := stop()
			a, b := p.numbers("a:", counters), p.numbers("b:", counters)
			reported := fmt.Sprint(r.FirstConflicts)
			for i := range counters {
				stays := b[i] == -1000 && strings.Contains(reported, fmt.Sprintf("{b:%d ", i))
				if want := (increments + counters - 1 - i) / counters; a[i]+b[i] != want || (b[i] != 0 && !stays) {
					t.Fatalf("%s: a:%d is %d and b:%[2]d is %[4]d, after %d good increments", victim, i, a[i], b[i], want)
				}
			}
		}
	})
}

// numbers returns the values of the keys with a prefix and a number below n.
func (p *pair) numbers(prefix string, n int) (values []int) {
	args := []string{"MGET"}
	for i := range n {
		args = append(args, prefix+strconv.Itoa(i))
	}
	for text := range strings.FieldsSeq(p.Lines(strings.Join(args, " "))) {
		value, _ := strconv.Atoi(text)
		values = append(values, value)
	}
	return values
}
