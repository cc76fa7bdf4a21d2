// Package undomodel checks PAST.UNDO on any server that speaks RESP. Good and bad clients write the
// same keys at random, also in transactions and scripts. The bad ones are undone while the good
// ones go on. The package knows the documented rules and the replies that the clients have got, and
// shares no code with the product.
package undomodel

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/wire"
)

// Options describe one run.
type Options struct {
	// Dial connects to the server that has the keys now. It is called again after each failure.
	Dial func() (*wire.Conn, error)
	Seed uint64
	// Prefix begins all keys, and must be new on the server. In a cluster it needs a hash tag. The
	// default has the seed as its tag.
	Prefix string
	// Units is the number of commands and transactions before the undo. The default is 60.
	Units int
	// Flush lets a bad client send FLUSHALL.
	Flush bool
	// BeforeUndo, if set, is called between the accident and the undo, for example to move the slot.
	BeforeUndo func()
	// Disturb, if set, runs in a goroutine of its own beside the first undo. It may kill the server,
	// cause a failover or move the slot, but must not lose acknowledged writes. Commands that fail
	// are then repeated.
	Disturb func()
	// Follower, if set, undoes the changes of a Redis, to which Dial connects.
	Follower Follower
}

// Follower is a kevy beside a Redis. It knows no authors, so the bad clients write in a span of
// their own.
type Follower interface {
	// Point returns a point after all that Redis has acknowledged so far.
	Point() string
	// UndoSpan undoes the changes with a prefix between two points, and returns the number of keys.
	UndoSpan(since, until, prefix, policy string) (keys int64, err error)
}

// run is one run. Its clients take turns, so the order of their commands is known.
type run struct {
	Options
	t      testing.TB
	rnd    *rand.Rand
	number int // the last one that was used

	good, undoer *client
	bad          [2]*client
	since        [2]string // when each bad client began
	until        string    // with a Follower: when both had ended
	history      []unit
	disturbed    sync.Once
}

func begin(t testing.TB, o Options) *run {
	o.Prefix, o.Units = cmp.Or(o.Prefix, fmt.Sprintf("{%d}", o.Seed)), cmp.Or(o.Units, 60)
	r := &run{Options: o, t: t, rnd: rand.New(rand.NewPCG(o.Seed, 1))}
	named := func(name string) *client { return &client{Options: &r.Options, name: o.Prefix + name} }
	r.good, r.undoer, r.bad = named("good"), named("undoer"), [2]*client{named("bad1"), named("bad2")}
	return r
}

func (r *run) end() {
	for _, c := range []*client{r.good, r.undoer, r.bad[0], r.bad[1]} {
		c.close()
	}
}

// do sends a command that only reads.
func (r *run) do(args ...string) wire.Reply { return r.must(r.good.repeat(args...)) }

// accident calls write for each unit before the undo. bad is nil in the good client's turns. The
// second bad client begins later than the first.
func (r *run) accident(write func(bad *client)) {
	for range 20 {
		write(nil)
	}
	if r.Follower != nil {
		r.accidentInSpan(write)
		return
	}
	for i := range r.bad {
		now := r.do("TIME").Elems
		seconds, _ := now[0].Int()
		micros, _ := now[1].Int()
		r.since[i] = strconv.FormatInt(seconds*1000+micros/1000, 10)
		time.Sleep(2 * time.Millisecond) // the point has all of its millisecond
		for range r.Units / 2 {
			write([]*client{nil, r.bad[r.rnd.IntN(i+1)]}[r.rnd.IntN(2)])
		}
	}
	if r.BeforeUndo != nil {
		r.BeforeUndo()
		r.end() // the keys may be on another server now
	}
}

// accidentInSpan lets the bad clients write alone, and then the good one.
func (r *run) accidentInSpan(write func(bad *client)) {
	r.since[0] = r.Follower.Point()
	for range r.Units / 2 {
		write(r.bad[r.rnd.IntN(2)])
	}
	r.until = r.Follower.Point()
	for range r.Units / 2 {
		write(nil)
	}
}

// sendUndo undoes the bad clients from number first to last. A Follower undoes both.
func (r *run) sendUndo(policy string, first, last int) (keys int64, err error) {
	if r.Follower != nil {
		return r.Follower.UndoSpan(r.since[0], r.until, r.Prefix, policy)
	}
	args := []string{"PAST.UNDO", "SINCE", r.since[first], "PREFIX", r.Prefix, "ONCONFLICT", policy}
	for _, c := range r.bad[first : last+1] {
		args = append(args, "CLIENT", c.name)
	}
	reply, err := r.undoer.repeat(args...)
	if err != nil {
		return 0, err
	}
	field, _ := reply.Field("keys")
	keys, _ = field.Int()
	return keys, nil
}

// undo calls sendUndo, and calls meanwhile until that is done.
func (r *run) undo(policy string, first, last int, meanwhile func()) (keys int64) {
	var err error
	var wg sync.WaitGroup
	wg.Go(func() { keys, err = r.sendUndo(policy, first, last) })
	if r.Disturb != nil {
		r.disturbed.Do(func() { wg.Go(r.Disturb) })
	}
	done := make(chan struct{})
	go func() { wg.Wait(); close(done) }()
	defer func() { <-done }() // also if meanwhile ends the test

	// The model's time grows with the square of the history, so the history has a limit.
	for n := 0; meanwhile != nil && n < 10*r.Units && !isClosed(done); n++ {
		meanwhile()
	}
	<-done
	r.must(wire.Reply{}, err)
	return keys
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// write sends commands as one unit, and adds what they have done to the history.
func (r *run) write(bad *client, during bool, commands ...command) {
	u := unit{bad: bad != nil}
	for i, reply := range r.send(cmp.Or(bad, r.good), commands, during && r.Disturb != nil)[:len(commands)] {
		if d, changed := commands[i].done(reply); changed {
			u.deeds = append(u.deeds, d)
		}
	}
	onlyDeletes := !slices.ContainsFunc(u.deeds, func(d deed) bool { return d.verb != remove })
	u.whole = len(u.deeds) > 1 && !onlyDeletes
	r.history = append(r.history, u)
}

// some returns one command, or sometimes two or three.
func (r *run) some(forms ...[]form) (commands []command) {
	for range max(1, r.rnd.IntN(6)-2) {
		commands = append(commands, r.command(forms...))
	}
	return commands
}

// misbehave sends a unit of a bad client.
func (r *run) misbehave(bad *client) {
	switch x := r.rnd.IntN(40); {
	case x == 0 && r.Flush:
		r.write(bad, false, command{[]string{"FLUSHALL"}, deed{verb: deleteKey}})
	case x < 10:
		r.write(bad, false, r.command(deletions, members))
	default:
		r.write(bad, false, r.some(commuting, pops, sets, removals)...)
	}
}

// compare fails the test unless the server has the wanted keys, and a further undo changes nothing.
func (r *run) compare(want keys) {
	r.t.Helper()
	got := r.read(r.do)
	for _, part := range slices.Concat(slices.Collect(maps.Keys(got)), slices.Collect(maps.Keys(want))) {
		is, exists := got[part]
		if wanted, needed := want[part]; is != wanted || exists != needed {
			r.t.Fatalf("seed %d: %q is %q (exists: %v), want %q (%v), after %v", r.Seed, part, is, exists, wanted, needed,
				r.history)
		}
	}
	if keys := r.undo("MERGE", 0, 1, nil); keys != 0 {
		r.t.Fatalf("seed %d: the same undo has changed %d keys again", r.Seed, keys)
	}
}

// Merge checks that MERGE gives the keys of the model. For odd seeds an undo with KEEP comes first,
// which must make no difference.
func Merge(t testing.TB, o Options) {
	t.Helper()
	r := begin(t, o)
	defer r.end()
	r.accident(func(bad *client) {
		switch {
		case bad != nil:
			r.misbehave(bad)
		case r.rnd.IntN(8) == 0:
			// On its own, a removal might be taken for a repair of a part that had not existed.
			r.write(nil, false, r.command(deletions, removals, members), r.command(commuting))
		default:
			r.write(nil, false, r.some(commuting, commuting, pops, sets)...)
		}
	})

	// The outcome of these commands does not depend on when the undo reaches their keys.
	meanwhile := func() { r.write(nil, true, r.some(commuting, pops)...) }
	if o.Seed%2 == 1 {
		r.undo("KEEP", 0, 1, meanwhile)
	}
	r.undo("MERGE", 0, 1, meanwhile)
	r.compare(merged(r.history))
}

// Commute checks that MERGE gives the keys of a server that has got only the good client's
// commands, if these commute with all others. The bad clients are undone one by one, and then
// together. The reference is a connection to a Redis. Without one, the model stands in.
func Commute(t testing.TB, o Options, reference *wire.Conn) {
	t.Helper()
	r := begin(t, o)
	defer r.end()
	ask := func(args ...string) wire.Reply { return r.must(reference.Must(args...)) }
	behave := func(during bool) {
		commands := r.some(commuting)
		r.write(nil, during, commands...)
		for i := 0; i < len(commands) && reference != nil; i++ {
			ask(commands[i].args...)
		}
	}
	r.accident(func(bad *client) {
		if bad != nil {
			r.misbehave(bad)
		} else {
			behave(false)
		}
	})

	first := r.rnd.IntN(2)
	for _, who := range [][2]int{{first, first}, {1 - first, 1 - first}, {0, 1}} {
		r.undo("MERGE", who[0], who[1], func() { behave(true) })
	}
	if reference != nil {
		r.compare(r.read(ask))
	} else {
		r.compare(merged(r.history))
	}
}

// Overwrite checks that the keys are as before the accident if only the bad clients have written
// since, one of them is undone with OVERWRITE, and then the other with any policy.
func Overwrite(t testing.TB, o Options) {
	t.Helper()
	r := begin(t, o)
	defer r.end()
	began := false
	r.accident(func(bad *client) {
		if bad != nil {
			began = true
			r.misbehave(bad)
		} else if !began {
			r.write(nil, false, r.some(commuting, sets, members)...)
		}
	})

	first := r.rnd.IntN(2)
	r.undo("OVERWRITE", first, first, nil)
	r.undo([]string{"KEEP", "MERGE", "OVERWRITE"}[o.Seed%3], 1-first, 1-first, nil)
	r.compare(merged(r.history))
}

// transfer moves an amount between two accounts by reading and setting them.
const transfer = `
redis.call('SET', KEYS[1], (redis.call('GET', KEYS[1]) or 0) - ARGV[1])
redis.call('SET', KEYS[2], (redis.call('GET', KEYS[2]) or 0) + ARGV[1])`

// Transfers checks that the sum of some accounts stays 0 before, during and after an undo with a
// policy, if all clients only make transfers. The amounts are small, so that accounts often come
// back to a former balance by chance.
func Transfers(t testing.TB, o Options, policy string, accounts int) {
	t.Helper()
	r := begin(t, o)
	defer r.end()
	all := []string{"MGET"}
	for n := range accounts {
		all = append(all, r.key("account", n))
	}
	check := func() {
		var sum int64
		for _, balance := range r.do(all...).Elems {
			n, _ := balance.Int() // a missing account has 0
			sum += n
		}
		if sum != 0 {
			t.Fatalf("seed %d: with %s the sum is %d", o.Seed, policy, sum)
		}
	}
	pay := func(bad *client, during bool) {
		from, to, amount := all[1+r.rnd.IntN(accounts)], all[1+r.rnd.IntN(accounts)], strconv.Itoa(1+r.rnd.IntN(3))
		if r.rnd.IntN(4) == 0 {
			r.must(cmp.Or(bad, r.good).repeat("EVAL", transfer, "2", from, to, amount))
			return
		}
		commands := []command{{args: []string{"DECRBY", from, amount}}, {args: []string{"INCRBY", to, amount}}}
		r.send(cmp.Or(bad, r.good), commands, during && r.Disturb != nil)
	}

	r.accident(func(bad *client) { pay(bad, false) })
	for _, who := range [][2]int{{1, 1}, {0, 1}} {
		r.undo(policy, who[0], who[1], func() { pay(nil, true); check() })
		check()
	}
}
