// Package watch tells an operator how a relay is doing: warnings and progress in the log,
// Prometheus metrics, a health check, and the report of --check.
//
// A Watcher asks the server for FEED.INFO each second, on a connection of its own, and compares the
// reply with the cursors that the sink has. So its numbers stay current while the sink is down.
//
//	watch.go    the loop, the log and the health
//	info.go     the reply of FEED.INFO, and distances in a shard's log
//	lag.go      how far the relay is behind in a shard
//	metrics.go  /metrics and /healthz
//	check.go    --check
package watch

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/relay"
	"github.com/kevydb/kevy/log"
)

const (
	pollEvery     = time.Second
	progressEvery = 5 * time.Second
	// stallLimit is how long a healthy relay can be without a commit while changes wait.
	stallLimit = 30 * time.Second
)

// Watcher observes one relay.
type Watcher struct {
	cfg    relay.Config
	status func() relay.Status
	began  time.Time
	view   atomic.Pointer[view]

	// Only Run uses these.
	servers map[string]*server // by the name of the group; "" is a single server
	warned  bool
	heard   bool // a server has answered, if only with an error
	copied  copyReport
}

// server is a single server, or the primary of a cluster's group.
type server struct {
	feedclient.Client

	trackers []lagTracker
	stale    string // why the server lacked changes of its primary when it last answered, or ""
}

func newServer(cfg *relay.Config, group string) *server {
	if group == "" {
		return &server{Dial: cfg.Dial}
	}
	return &server{Dial: cfg.Cluster.Primary(group)}
}

// byGroup returns the cursors of each group, or those of a single server under the name "".
func byGroup(cursors []log.Cursor, groups map[string][]log.Cursor) map[string][]log.Cursor {
	if groups == nil {
		return map[string][]log.Cursor{"": cursors}
	}
	return groups
}

// view is the result of one poll. It is never changed.
type view struct {
	heard    bool // as in Watcher
	serverUp bool
	stale    bool  // the server is a replica that lacks changes of its primary
	lags     []lag // for each shard; nil while the server's state or the relay's position is unknown
}

// copyReport is the state of a copy when it was last logged.
type copyReport struct {
	at   time.Time // zero unless a copy is under way
	keys uint64
}

// New returns a watcher of the relay that has this configuration and this status.
func New(cfg relay.Config, status func() relay.Status) *Watcher {
	w := &Watcher{cfg: cfg, status: status, began: time.Now(), servers: map[string]*server{}}
	w.view.Store(new(view))
	return w
}

// Run watches until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	defer w.keepServers(nil)
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		w.poll(ctx, time.Now())
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// poll brings the view up to date. It logs no error of the server, because the relay does that.
func (w *Watcher) poll(ctx context.Context, now time.Time) {
	status := w.status() // first, so that its cursors are not newer than the server's reply
	w.logCopy(now, &status)

	// A server that hangs must not leave an old view in place for long.
	ctx, cancel := context.WithTimeout(ctx, stallLimit)
	defer cancel()
	groups := byGroup(status.Cursors, status.Groups)
	w.keepServers(groups)
	v := &view{serverUp: true}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		lags, err := w.observe(ctx, now, group, groups[group])
		v.lags, v.serverUp = append(v.lags, lags...), v.serverUp && err == nil
		v.stale = v.stale || w.servers[group].stale != ""
	}
	v.heard = w.heard
	w.view.Store(v)
}

// observe returns how far the relay is behind in each shard of a server.
func (w *Watcher) observe(ctx context.Context, now time.Time, group string, at []log.Cursor) (lags []lag, err error) {
	if w.servers[group] == nil {
		w.servers[group] = newServer(&w.cfg, group)
	}
	s := w.servers[group]
	shards, err := readInfo(ctx, &s.Client)
	w.heard = w.heard || !feedclient.Temporary(err)
	if feedclient.IsMasterDown(err) {
		w.noteStale(s, err.Error())
	} else if len(shards) > 0 {
		w.noteStale(s, shards[0].stale)
	}

	// The warnings about the server's settings are logged once, at its first reply.
	if err == nil && !w.warned {
		w.warned = true
		for _, text := range warnings(ctx, &w.cfg, &s.Client, shards, now) {
			w.cfg.Log.Warn(text)
		}
	}

	// The cursors can't be compared while the relay has no position, or one of another number of
	// shards.
	if err != nil || len(shards) != len(at) {
		return nil, err
	}

	// The samples of a tracker are of no use after the number of shards has changed.
	if len(s.trackers) != len(shards) {
		s.trackers = make([]lagTracker, len(shards))
	}
	for i := range shards {
		l := s.trackers[i].observe(now, &shards[i], at[i])
		l.shard = strconv.Itoa(i)
		if group != "" {
			l.shard = group + "/" + l.shard
		}
		lags = append(lags, l)
	}
	return lags, nil
}

// noteStale logs when a server stops receiving its primary's changes, and when it has them again.
// The relay itself sees only a quiet feed.
func (w *Watcher) noteStale(s *server, why string) {
	switch why {
	case s.stale: // said before
	case "":
		w.cfg.Log.Info("the server has the changes of its primary again")
	default:
		w.cfg.Log.Warn(errStale.Error(), "reason", why)
	}
	s.stale = why
}

var errStale = errors.New("the server is not receiving the changes of its primary")

// keepServers closes the connections to all but some groups.
func (w *Watcher) keepServers(groups map[string][]log.Cursor) {
	for group, s := range w.servers {
		if _, keep := groups[group]; !keep {
			s.Close()
			delete(w.servers, group)
		}
	}
}

// logCopy logs the progress of a copy.
func (w *Watcher) logCopy(now time.Time, status *relay.Status) {
	switch elapsed := now.Sub(w.copied.at); {
	case !status.Copying:
		w.copied = copyReport{}
	case w.copied.at.IsZero() || status.CopiedKeys < w.copied.keys:
		// A copy has begun, or begun again. Its rate is measured from here.
		w.copied = copyReport{now, status.CopiedKeys}
	case elapsed >= progressEvery:
		rate := float64(status.CopiedKeys-w.copied.keys) / elapsed.Seconds()
		w.cfg.Log.Info("copying the keys", "keys", status.CopiedKeys, "per_second", int(rate))
		w.copied = copyReport{now, status.CopiedKeys}
	}
}

// health returns an error if nothing was committed for too long although changes wait, or may wait.
// So it does if the server is stale. The error has no key, value or address, because anybody can
// ask for it.
func (w *Watcher) health(now time.Time, status *relay.Status, v *view) error {
	if v.stale {
		return fmt.Errorf("%w: the link is down or catching up, and the relay's log has the cause", errStale)
	}
	if !v.heard {
		return errors.New("the server has not answered yet")
	}

	// A relay that has never committed counts from its start.
	idle := now.Sub(w.began)
	if !status.LastCommit.IsZero() {
		idle = now.Sub(status.LastCommit)
	}

	// A long time without a commit is healthy only if it is certain that nothing waits.
	var why error
	switch {
	case idle <= stallLimit:
		return nil
	case !v.serverUp:
		why = errors.New("the server does not answer")
	case v.lags == nil:
		why = errors.New("the relay has no position in this feed")
	case status.Copying || slices.ContainsFunc(v.lags, func(l lag) bool { return l.frames > 0 }):
		why = errors.New("changes wait")
	default:
		return nil
	}
	return fmt.Errorf("%w, and nothing was committed for %v", why, idle.Round(time.Second))
}
