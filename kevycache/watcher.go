package kevycache

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client"
)

// table is a cache of any type, as its watcher sees it.
type table interface {
	Invalidate(key string)
	// reset drops all entries and loads. Nothing is stored until the next confirm.
	reset()
	// confirm says that all writes that were acknowledged before a time have been applied.
	confirm(asOf time.Time)
	fail(err error)
	Stats() Stats
}

// alone is the name of the only group outside a cluster.
const alone = ""

// A cache that is not live gives up its entries when it has read this many events to save them. A
// load costs a round trip, which is about as much as eventsPerLoad events.
const (
	leastBacklog  = 50_000
	eventsPerLoad = 20
)

// watcher applies the feeds of all groups to a table. docs/guides/cache.md has its rules, which the
// libraries in clients/ follow too.
type watcher struct {
	seed    server
	table   table
	limit   time.Duration
	options []string // of FEED.FOLLOW

	nodes     []string          // whom to ask for the primaries; empty until the seed has answered
	conns     map[string]*conn  // by group; empty while disconnected
	positions map[string]string // by group; they outlive the connections
	settled   bool              // all groups have caught up once since their first positions
	backlog   int               // events that were read since the cache was last live
}

func newWatcher(seed server, o *Options, t table) *watcher {
	w := &watcher{seed: seed, table: t, limit: o.MaxStaleness, conns: map[string]*conn{}}
	w.options = []string{"KEYSONLY", "NOMOVES", "WITHMARKERS", "WITHSTATUS", "COUNT", "4096"}
	for _, prefix := range o.Prefixes {
		w.options = append(w.options, "PREFIX", prefix)
	}
	return w
}

// start makes the first round. It returns only errors that point at a wrong setup.
func (w *watcher) start(ctx context.Context, offline bool) error {
	_, err := w.round(ctx)
	if err == nil {
		return nil
	}
	w.disconnect()
	w.table.fail(err)

	_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
	unreachable := len(w.nodes) == 0 || ctx.Err() != nil
	wrong := (unreachable && !offline) || distrusted || errors.Is(ctx.Err(), context.Canceled)
	if refusal, ok := errors.AsType[client.Error](err); ok {
		wrong = !temporary.MatchString(string(refusal))
	}
	if wrong {
		return err
	}
	return nil
}

// run makes rounds until ctx ends. The limit needs regular requests anyway. With BLOCK, each
// write would wake all caches on top of that.
func (w *watcher) run(ctx context.Context) {
	defer w.disconnect()
	for worked := time.Now(); ; {
		began := time.Now()
		switch caughtUp, err := w.round(ctx); {
		case ctx.Err() != nil:
			return
		case err != nil:
			w.disconnect()
			w.table.fail(err)
			_ = retry.Sleep(ctx, pauseAfter(time.Since(worked)))
		case caughtUp:
			worked = time.Now()
			_ = retry.Sleep(ctx, min(w.limit/2, time.Second)-time.Since(began))
		}
	}
}

// pauseAfter returns the pause before the next attempt to connect. Readers go to the server
// meanwhile, so it is a small part of the outage. Its jitter keeps caches from returning together.
func pauseAfter(outage time.Duration) time.Duration {
	pause := min(max(outage/20, 50*time.Millisecond), time.Second)
	return pause - rand.N(pause/2)
}

// round reads each group's feed once.
func (w *watcher) round(ctx context.Context) (caughtUp bool, err error) {
	if len(w.conns) == 0 {
		if err := w.connect(ctx); err != nil {
			return false, err
		}
	}

	// A reply may have been long on its way, so it only speaks for the time of its request.
	asked, caughtUp := time.Now(), true
	for group, c := range w.conns {
		r, err := w.follow(ctx, c, w.positions[group])
		if err == nil {
			err = w.apply(r.at(1))
		}
		if err != nil {
			return false, err
		}
		w.positions[group] = r.at(0).text()
		w.backlog += r.at(1).len()

		switch status := r.at(2).text(); {
		case status == "behind":
			caughtUp = false
		case status != "primary" && c.cluster:
			return false, fmt.Errorf("%s is no longer a primary", c.addr)
		case status != "primary" && status != "replica":
			return false, fmt.Errorf("%s lacks changes of its primary", c.addr)
		}
	}
	if !caughtUp {
		return false, w.checkBacklog()
	}
	w.settled, w.backlog = true, 0
	w.table.confirm(asked)
	return true, nil
}

// checkBacklog starts over if catching up costs more than loading the entries again.
func (w *watcher) checkBacklog() error {
	switch s := w.table.Stats(); {
	case s.Live:
		w.backlog = 0
	case w.backlog > leastBacklog+eventsPerLoad*s.Entries:
		return w.startOver("the cache is too far behind the feed")
	}
	return nil
}

func (w *watcher) follow(ctx context.Context, c *conn, position string) (reply, error) {
	return c.ask(ctx, append([]string{"FEED.FOLLOW", position}, w.options...)...)
}

func (w *watcher) apply(events reply) error {
	for i := range events.len() {
		switch event := events.at(i); event.field("op").text() {
		case "change":
			w.table.Invalidate(event.field("key").text())
		case "reset":
			if event.field("reason").text() == "gap" { // it may hide a marker
				return w.startOver("the feed has a gap")
			}
			w.table.reset()
		case "marker":
			// Slots may move among the followed groups. A move between the first positions of two
			// groups, however, may have had their slots counted twice.
			m := markerOf(event)
			leaves := m.Event == slot.Released && w.positions[m.Other] == ""
			if leaves || !w.settled || w.positions[m.Group] == "" {
				return w.startOver("the cluster's groups have changed")
			}
		}
	}
	return nil
}

// markerOf returns the marker of an event. Without one it has no group and no slots.
func markerOf(event reply) (m slot.Marker) {
	cmd := event.field("cmd")
	if json.Unmarshal([]byte(cmd.at(cmd.len()-1).text()), &m) != nil {
		return slot.Marker{}
	}
	return m
}

// startOver gives up the positions, and with them the entries.
func (w *watcher) startOver(why string) error {
	w.table.reset()
	w.positions, w.settled = nil, false
	w.backlog = 0
	return errors.New(why)
}

// connect connects to each group. The positions stay if the groups are the same.
func (w *watcher) connect(ctx context.Context) error {
	primaries, err := w.discover(ctx)
	if err != nil {
		return err
	}

	// A node's map may be old. Each group's own marker says what it serves.
	now, served := map[string]string{}, 0
	for _, addr := range primaries {
		c, err := w.seed.dial(ctx, addr)
		if err != nil {
			return err
		}
		r, err := w.follow(ctx, c, "$")
		group, slots := alone, slot.Count
		if m := markerOf(r.at(1).at(0)); c.cluster && m.Group != "" {
			group, slots = m.Group, m.Owned.Len()
		}
		if err != nil || w.conns[group] != nil {
			c.Close()
			return cmp.Or(err, errUncovered)
		}
		w.conns[group], now[group] = c, r.at(0).text()
		served += slots
	}

	switch {
	case served != slot.Count:
		return errUncovered
	case w.positions == nil:
		w.positions = now
	case !slices.Equal(slices.Sorted(maps.Keys(now)), slices.Sorted(maps.Keys(w.positions))):
		return w.startOver("the cluster's groups have changed")
	}
	return nil
}

var errUncovered = errors.New("the cluster's primaries do not serve each slot once")

// discover returns the addresses to follow. It asks a random node, because any one may be down or
// cut off.
func (w *watcher) discover(ctx context.Context) (primaries []string, err error) {
	addr := w.seed.Addr
	if len(w.nodes) > 0 {
		addr = w.nodes[rand.IntN(len(w.nodes))]
	}
	c, err := w.seed.dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	w.learn(addr)
	if !c.cluster {
		return []string{w.seed.Addr}, nil
	}

	// A range has its first and last slot, its primary, and then its replicas.
	ranges, err := c.ask(ctx, "CLUSTER", "SLOTS")
	if ranges.len() > 0 {
		w.nodes = []string{w.seed.Addr}
	}
	ownHost, _, _ := net.SplitHostPort(addr)
	for i := range ranges.len() {
		for j := 2; j < ranges.at(i).len(); j++ {
			node := ranges.at(i).at(j)
			addr := net.JoinHostPort(cmp.Or(node.at(0).text(), ownHost), fmt.Sprint(node.at(1).value))
			w.learn(addr)
			if j == 2 && !slices.Contains(primaries, addr) {
				primaries = append(primaries, addr)
			}
		}
	}
	return primaries, err
}

func (w *watcher) learn(node string) {
	if !slices.Contains(w.nodes, node) {
		w.nodes = append(w.nodes, node)
	}
}

func (w *watcher) disconnect() {
	for _, c := range w.conns {
		c.Close()
	}
	clear(w.conns)
}
