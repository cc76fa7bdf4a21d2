package relaytest

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// verdicts is what the judge of a chain knows.
type verdicts struct {
	last table           // the primary's keys at the last verdict
	gone map[string]bool // the keys that the primary has deleted or lost since

	knownBroken bool // the source has no link, and all relays have noticed
	unhealthy   int  // how often a relay had to answer 503, and did
	summary     string
}

// table has the fields of each key. A string is the field "".
type table map[string]map[string]string

// apply runs a command of the feed.
func (t table) apply(argv []string) {
	switch key := argv[1]; argv[0] {
	case "SET":
		t[key] = map[string]string{"": argv[2]}
	case "DEL":
		delete(t, key)
	case "HDEL":
		delete(t[key], argv[2])
		if len(t[key]) == 0 {
			delete(t, key)
		}
	case "HSET":
		if t[key] == nil {
			t[key] = map[string]string{}
		}
		for pair := range slices.Chunk(argv[2:], 2) {
			t[key][pair[0]] = pair[1]
		}
	}
}

// differences returns the keys that are not the same in two tables.
func (t table) differences(other table) (keys []string) {
	for key := range t {
		if !maps.Equal(t[key], other[key]) {
			keys = append(keys, key)
		}
	}
	for key := range other {
		if t[key] == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

func (t table) mustEqual(want table) error {
	if keys := t.differences(want); len(keys) > 0 {
		return fmt.Errorf("%d keys differ: %s is %v, want %v", len(keys), keys[0], t[keys[0]], want[keys[0]])
	}
	return nil
}

func texts[T ~string | ~[]byte](argv []T) (all []string) {
	for _, arg := range argv {
		all = append(all, string(arg))
	}
	return all
}

func errorUnless(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

func (c *chain) readPrimary() table {
	var reads [][][]byte
	for _, key := range c.send(wire.Bytes("KEYS", "k:*"))[0].Elems {
		if strings.HasPrefix(key.Text(), "k:h") {
			reads = append(reads, wire.Bytes("HGETALL", key.Text()))
		} else {
			reads = append(reads, wire.Bytes("GET", key.Text()))
		}
	}
	keys := table{}
	for i, reply := range c.send(reads...) {
		key := string(reads[i][1])
		if !reply.IsAggregate() {
			keys.apply([]string{"SET", key, reply.Text()})
		}
		for pair := range slices.Chunk(reply.Elems, 2) {
			keys.apply([]string{"HSET", key, pair[0].Text(), pair[1].Text()})
		}
	}
	return keys
}

// judge mends the chain, and waits until each consumer agrees with the primary.
func (c *chain) judge() {
	c.mend()
	c.write(50)
	want := c.readPrimary()
	c.await(nil, func() error { return c.mirror.mustEqual(want) })
	c.judgeRemovals(nil, c.mirror.takeRemovals())

	for _, o := range c.outlets {
		c.await(o, func() error {
			status, text := o.health()
			return errorUnless(status == http.StatusOK, "not healthy: %s", text)
		})
		switch o.emit {
		case sink.Documents:
			c.await(o, func() error { return c.documents(o).mustEqual(want) })
			removed := o.removals()
			c.judgeRemovals(o, removed[o.judged:])
			o.judged = len(removed)
		case sink.Changes:
			c.await(o, func() error { return c.replayed(o).mustEqual(want) })
		case sink.Keys:
			c.await(o, func() error { return c.judgeInvalidations(o, want) })
		case sink.Outbox:
			c.await(o, func() error { return c.judgeMessages(o) })
		}
	}
	c.last, c.trail = want, nil
	clear(c.gone)
}

// fail ends the test for an outlet, or with nil for the mirror.
func (c *chain) fail(o *outlet, err error) {
	name, log := "mirror", c.mirror.log.String()
	if o != nil {
		name, log = o.name, string(o.relay.log())
	}
	end := func(log string) string { return log[max(0, len(log)-5000):] }
	c.Fatalf("%s, after %q: %v\nits log:\n%s\nthe source's log:\n%s", name, c.trail, err, end(log), end(c.source.Log()))
}

func (c *chain) await(o *outlet, check func() error) {
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		if o != nil {
			c.watchRelay(o)
		}
		err := check()
		if err == nil {
			return
		}
		if time.Since(began) > patience {
			c.fail(o, err)
		}
	}
}

// watchRelay fails the test if a relay has ended. Only the late claim of a killed one may end it.
func (c *chain) watchRelay(o *outlet) {
	if !o.relay.exited() {
		return
	}
	if code := o.relay.exitCode(); code != exitFenced {
		c.fail(o, fmt.Errorf("exit code %d", code))
	}
	o.relay = startRelay(c, o.flags...)
}

// health returns the answer of /healthz. Without one, the status is 0.
func (o *outlet) health() (status int, text string) {
	reply, err := http.Get("http://" + o.metrics + "/healthz")
	if err != nil {
		return 0, err.Error()
	}
	defer reply.Body.Close()
	body, _ := io.ReadAll(reply.Body) // the status counts without a text too
	return reply.StatusCode, string(body)
}

// sourceHasNoticed returns an error until the source knows that its link is down.
func (c *chain) sourceHasNoticed() error {
	conn, err := c.source.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	return errorUnless(wire.InfoField(c, conn, "master_link_status") == "down", "the source's link is still up")
}

// judgeHealth checks that all relays notice when their source has no link. From then on none may
// say that it is healthy, whatever is restarted, until the link can work again.
func (c *chain) judgeHealth() {
	broken := c.cut || c.primary.Exited()
	if !broken || (c.source.Exited() && !c.knownBroken) {
		c.knownBroken = false
		return
	}
	if !c.knownBroken {
		c.await(nil, c.sourceHasNoticed)
	}

	for _, o := range c.outlets {
		if o.relay == nil {
			continue
		}
		c.await(o, func() error {
			// A new relay also says 503 while it waits for its first answer, which may be
			// older than the fault.
			status, text := o.health()
			noticed := status == http.StatusServiceUnavailable && (c.knownBroken || strings.Contains(text, "not receiving"))
			err := errorUnless(noticed, "/healthz says %d %q without a link", status, text)
			if status == http.StatusOK && c.knownBroken {
				c.fail(o, err)
			}
			return err
		})
		c.unhealthy++
	}
	c.knownBroken = true
}

func (c *chain) events(o *outlet) (events []sinktest.Fields) {
	for _, record := range o.to.Events(c) {
		events = append(events, record.Fields(c))
	}
	return events
}

func (c *chain) documents(o *outlet) table {
	keys := table{}
	for _, d := range o.to.ReadDocuments(c) {
		if d.Type == "string" {
			d.Value = fmt.Appendf(nil, `{"":%s}`, d.Value)
		}
		var fields map[string]string
		must(c, json.Unmarshal(d.Value, &fields))
		keys[d.Key] = fields
	}
	return keys
}

func (c *chain) replayed(o *outlet) table {
	keys := table{}
	for _, e := range afterResets(c.events(o)) {
		if e.Op == sink.OpChange {
			keys.apply(texts(e.Cmd))
		}
	}
	return keys
}

// removalsIn returns the key of each document that events remove.
func removalsIn(events []sinktest.Fields) (removed []string) {
	epochs := map[sinktest.Text]int64{}
	for _, e := range events {
		if e.Op == sink.OpPut {
			epochs[e.Key] = e.Epoch
			continue
		}
		for key, epoch := range epochs {
			if key == e.Key || (!e.Op.HasKey() && epoch != e.Epoch) {
				removed = append(removed, string(key))
				delete(epochs, key)
			}
		}
	}
	return removed
}

func (c *chain) judgeRemovals(o *outlet, removed []string) {
	for _, key := range removed {
		if !c.gone[key] {
			c.fail(o, fmt.Errorf("%s was removed while the primary had it (%d removals)", key, len(removed)))
		}
	}
}

// judgeInvalidations checks that a cache from the last verdict has dropped each key that differs.
func (c *chain) judgeInvalidations(o *outlet, want table) error {
	events := c.events(o)
	stale := c.last.differences(want)
	for _, e := range events[o.judged:] {
		stale = slices.DeleteFunc(stale, func(key string) bool { return !e.Op.HasKey() || key == string(e.Key) })
	}
	if len(stale) > 0 {
		return fmt.Errorf("%d keys have changed without an event, such as %s", len(stale), stale[0])
	}
	o.judged = len(events)
	return nil
}

// judgeMessages checks that each message has one id of its own, and has arrived unless a gap was
// reported since it was written. A message that the primary has lost with its data does not count.
func (c *chain) judgeMessages(o *outlet) error {
	ids, values := map[string]string{}, map[string]string{}
	var gaps, repeated int
	var lastGapMS int64
	for _, e := range c.events(o) {
		switch value := strings.Trim(string(e.Value), `"`); {
		case e.Op == sink.OpGap:
			gaps, lastGapMS = gaps+1, e.Time
		case e.Op != sink.OpMessage: // a rollback takes messages back, and excuses none
		case ids[value] == e.ID:
			repeated++
		case ids[value] != "" || values[e.ID] != "":
			c.fail(o, fmt.Errorf("message %s has the id %s, after %q and %q", value, e.ID, ids[value], values[e.ID]))
		default:
			ids[value], values[e.ID] = e.ID, value
		}
	}
	for _, m := range c.live {
		if ids[m.value] == "" && m.sentMS > lastGapMS {
			return fmt.Errorf("message %s of %d is missing without a gap", m.value, c.written)
		}
	}
	c.summary = fmt.Sprintf("an outbox got %d, %d again with the same id, and %d gaps", len(ids), repeated, gaps)
	return nil
}
