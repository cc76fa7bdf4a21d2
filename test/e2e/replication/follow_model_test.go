package replication

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/testkit/wire"
)

// event is an event of FEED.FOLLOW, as the model expects it or as a consumer has got it.
type event struct {
	txn    int // number of the model's transaction
	db     int // -1: none
	key    string
	cmd    string
	reason string // of a reset
	swaps  [2]int // the databases of a swap
	more   bool
}

// mostEvents is the number of events above which FEED.FOLLOW may split a transaction.
const mostEvents = 4096

// followModel makes random commands, and knows their events without looking at any log.
type followModel struct {
	rng    *rand.Rand
	keys   [4]map[string]bool // by database
	db     int
	txn    int
	events []event
	sends  [][][]byte // commands that are not sent yet
}

func newFollowModel(seed uint64) *followModel {
	m := &followModel{rng: rand.New(rand.NewPCG(seed, 1))}
	for db := range m.keys {
		m.keys[db] = make(map[string]bool)
	}
	return m
}

func (m *followModel) send(args ...string) { m.sends = append(m.sends, wire.Bytes(args...)) }

func (m *followModel) change(args ...string) {
	m.events = append(m.events, event{txn: m.txn, db: m.db, key: args[1], cmd: strings.Join(args, " ")})
	if m.keys[m.db][args[1]] = true; args[0] == "DEL" {
		delete(m.keys[m.db], args[1])
	}
}

func (m *followModel) reset(reason string, db int) {
	m.events = append(m.events, event{txn: m.txn, db: db, reason: reason})
}

// pick returns n different keys, some with the prefix "app:".
func (m *followModel) pick(n int) (keys []string) {
	for _, i := range m.rng.Perm(max(n, 24))[:n] {
		keys = append(keys, []string{"app:", "other:"}[i%2]+strconv.Itoa(i))
	}
	return keys
}

// mset writes n keys. No two writes have the same value.
func (m *followModel) mset(n int) {
	args := []string{"MSET"}
	for _, key := range m.pick(n) {
		value := strconv.Itoa(len(m.events))
		m.change("SET", key, value)
		args = append(args, key, value)
	}
	if n == 1 {
		args[0] = "SET"
	}
	m.send(args...)
}

// flush empties the selected database, or all.
func (m *followModel) flush(all bool) {
	others := 0
	for db := range m.keys {
		if db != m.db {
			others += len(m.keys[db])
		}
	}
	m.send(map[bool]string{true: "FLUSHALL", false: "FLUSHDB"}[all])
	switch {
	case all || m.db == 0 && others == 0:
		m.reset("flush", -1)
		for db := range m.keys {
			clear(m.keys[db])
		}
	case len(m.keys[m.db]) > 0:
		m.reset("flush", m.db)
		clear(m.keys[m.db])
	}
}

// command makes one command that is not a flush.
func (m *followModel) command() {
	switch n := m.rng.IntN(40); {
	case n < 14:
		m.mset(1)
	case n < 22:
		m.mset(2 + m.rng.IntN(5))
	case n < 28:
		keys := m.pick(1 + m.rng.IntN(5))
		m.send(append([]string{"DEL"}, keys...)...)
		for _, key := range keys {
			if m.keys[m.db][key] {
				m.change("DEL", key)
			}
		}
	case n < 33:
		args := []string{"RPUSH", m.pick(1)[0] + ":list", strconv.Itoa(len(m.events))}
		m.send(args...)
		m.change(args...)
	case n < 39:
		m.db = m.rng.IntN(len(m.keys))
		m.send("SELECT", strconv.Itoa(m.db))
	default:
		two := m.rng.Perm(len(m.keys))
		a, b := two[0], two[1]
		m.send("SWAPDB", strconv.Itoa(a), strconv.Itoa(b))
		if len(m.keys[a])+len(m.keys[b]) > 0 {
			m.events = append(m.events, event{txn: m.txn, db: -1, reason: "swap", swaps: [2]int{a, b}})
			m.keys[a], m.keys[b] = m.keys[b], m.keys[a]
		}
	}
}

// transaction makes one command or MULTI. A large one has more events than a reply, before and
// after a flush.
func (m *followModel) transaction(large bool) {
	m.txn++
	multi, flush := large || m.rng.IntN(3) == 0, large || m.rng.IntN(25) == 0
	if !multi {
		if flush {
			m.flush(m.rng.IntN(3) == 0)
		} else {
			m.command()
		}
		return
	}

	half := func() {
		for range m.rng.IntN(4) {
			m.command()
		}
		if large {
			m.mset(mostEvents + m.rng.IntN(500))
		}
	}
	m.send("MULTI")
	half()
	if flush {
		m.flush(m.rng.IntN(2) == 0)
	}
	half()
	m.send("EXEC")
}

// view is what one consumer asks for and may see.
type view struct {
	user     string
	dbs      []int // those that it sees; it selects the first
	allDBs   bool
	prefix   string
	keysOnly bool
	withMeta bool
	count    int // the largest COUNT
}

// expected returns the model's events as the consumer must get them.
func (v *view) expected(events []event) (want []event) {
	sees := func(db int) bool { return slices.Contains(v.dbs, db) }
	for _, e := range events {
		switch {
		case e.reason == "swap" && !sees(e.swaps[0]) && !sees(e.swaps[1]),
			e.db >= 0 && !sees(e.db), e.reason == "" && !strings.HasPrefix(e.key, v.prefix):
			continue
		}
		if !v.allDBs {
			e.db = -1
		}
		if v.keysOnly {
			e.cmd = ""
		}
		want = append(want, e)
	}
	return want
}

// followReply is a reply with the COUNT that it was asked with.
type followReply struct {
	count  int
	events []event
}

// checker compares the replies that a consumer has got with the events that it should get.
type checker struct {
	want []event
	// The events between two resets may come in any order that keeps the order of each key.
	next  int                // the reset that is due, in want
	byKey map[string][]event // what is due before that reset
	sizes map[int]int        // events by transaction
	open  map[int]int        // how many events are missing of the transactions that have begun
}

func newChecker(want []event) *checker {
	c := &checker{want: want, next: -1, byKey: map[string][]event{}, sizes: map[int]int{}, open: map[int]int{}}
	for _, e := range want {
		c.sizes[e.txn]++
	}
	c.passReset()
	return c
}

func (c *checker) passReset() {
	for c.next++; c.next < len(c.want) && c.want[c.next].reason == ""; c.next++ {
		e := c.want[c.next]
		name := fmt.Sprint(e.db, " ", e.key)
		c.byKey[name] = append(c.byKey[name], e)
	}
}

// take returns the expected event that got is.
func (c *checker) take(got event) (want event, err error) {
	name := fmt.Sprint(got.db, " ", got.key)
	switch due := c.byKey[name]; {
	case got.reason != "" && len(c.byKey) == 0 && c.next < len(c.want):
		want = c.want[c.next]
		c.passReset()
	case got.reason == "" && len(due) > 0:
		if want, c.byKey[name] = due[0], due[1:]; len(due) == 1 {
			delete(c.byKey, name)
		}
	default:
		return want, fmt.Errorf("%+v is not due; %d keys are", got, len(c.byKey))
	}
	if got.reason != want.reason || got.db != want.db || got.reason == "" && got.cmd != want.cmd {
		return want, fmt.Errorf("got %+v, want %+v", got, want)
	}
	return want, nil
}

func (c *checker) reply(r followReply) error {
	var last event
	for i, got := range r.events {
		want, err := c.take(got)
		if err != nil {
			return err
		}
		if _, begun := c.open[want.txn]; !begun {
			if len(c.open) > 0 {
				return fmt.Errorf("%+v comes inside the transactions %v", want, c.open)
			}
			c.open[want.txn] = c.sizes[want.txn]
		}
		if c.open[want.txn]--; c.open[want.txn] == 0 {
			delete(c.open, want.txn)
		}
		if got.more && i < len(r.events)-1 {
			return fmt.Errorf("%+v is not the last event", got)
		}
		last, last.more = want, got.more
	}

	// What follows a FLUSHALL in the same millisecond may count as a part of its transaction.
	flushAll := slices.ContainsFunc(r.events, func(e event) bool { return e.reason == "flush" })
	switch n := len(r.events); {
	case len(c.open) > 0 && !last.more:
		return fmt.Errorf("the reply ends inside the transactions %v", c.open)
	case last.more && n != mostEvents, n > mostEvents, last.more && len(c.open) == 0 && !flushAll:
		return fmt.Errorf("%d events, and more is %v", n, last.more)
	case n > r.count && n > c.sizes[last.txn] && !flushAll:
		return fmt.Errorf("%d events of several transactions for COUNT %d", n, r.count)
	}
	return nil
}

// check returns an error unless the replies have exactly the expected events.
func (c *checker) check(replies []followReply) error {
	for i, r := range replies {
		if err := c.reply(r); err != nil {
			return fmt.Errorf("reply %d: %w", i, err)
		}
	}
	if len(c.byKey) > 0 || c.next < len(c.want) {
		return fmt.Errorf("events are missing: of %d keys, and the last %d", len(c.byKey), len(c.want)-c.next)
	}
	return nil
}
