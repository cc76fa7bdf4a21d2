package sharedusers

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/base/safefile"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/vfs"
)

const (
	// The pause between two rounds grows from shortestPause to longestPause while nothing happens.
	shortestPause = 200 * time.Millisecond
	longestPause  = 5 * time.Second
	// etcdGrace is how much longer a node waits for etcd when another node has answered.
	etcdGrace = 500 * time.Millisecond
)

// Run keeps the node's users up to date until ctx ends.
func (s *Sharer) Run(ctx context.Context, g Group) {
	s.joined.Store(&g)
	close(s.ready)
	if !s.on {
		s.runWithout(ctx)
		return
	}

	// Commands wait for refresh, so the work that may wait for a dead node has its own goroutine.
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { g.Store.Watch(ctx, key(s.o.Config()), func(replgroup.Stored) { s.wake() }) })
	running.Go(func() { s.runChecks(ctx) })
	pause := retry.Backoff{Shortest: shortestPause, Longest: longestPause}
	for ctx.Err() == nil {
		wait := longestPause
		if s.refresh(ctx) {
			pause.Reset()
		} else {
			wait = pause.Next()
		}
		select {
		case <-s.kick:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// refresh takes the newest users from etcd or the primary, and lets the commands run that have
// waited for that. It reports whether either has answered.
func (s *Sharer) refresh(ctx context.Context) bool {
	s.mu.Lock()
	doubts := s.doubts
	s.mu.Unlock()

	// The nodes are asked only if etcd is slow or has no set. Their answer shortens the wait for etcd.
	ctx, cancel := context.WithTimeout(ctx, s.patience())
	defer cancel()
	fromNodes := sync.OnceValue(func() bool { return s.askPrimary(ctx) })
	slow := time.AfterFunc(etcdGrace/10, func() {
		if fromNodes() {
			time.AfterFunc(etcdGrace, cancel)
		}
	})
	found, _, err := s.read(ctx)
	slow.Stop()
	reached := err == nil
	if found == nil && (err != nil || s.current() == nil) {
		reached = fromNodes() || reached
	}

	// A node without any answer so far has only the users of its files, which may be long out of date.
	s.update(func() {
		s.reached = reached
		if reached || s.settled > 0 || s.current() != nil {
			s.settled = doubts
		}
	})
	return reached
}

// askPrimary takes the primary's users if they are newer, and reports whether it has answered. The
// primary itself asks the other nodes of its group, and returns with the first answer.
func (s *Sharer) askPrimary(ctx context.Context) bool {
	j := s.joined.Load()
	r := j.Node.Record()
	if r == nil {
		return false
	}
	asked := slices.DeleteFunc(slices.Clone(r.Nodes), func(p replgroup.Peer) bool {
		return p.ID == j.Self || r.Primary != j.Self && p.ID != r.Primary
	})
	if r.Primary == j.Self && s.current() == nil {
		return false // a replica may have brought its set from elsewhere
	}

	answered := make(chan bool, len(asked))
	for i := range asked {
		go func() {
			a := s.ask(ctx, &asked[i], question{})
			s.takeIf(a.Set, func(own *set) bool { return own == nil || a.Set.follows(own) })
			answered <- a.err == nil && !a.Blank || a.declines()
		}()
	}
	for range asked {
		if <-answered {
			return true
		}
	}
	return false
}

// read puts etcd's set into force, and returns it with its revision. The set is nil if etcd has
// none. If etcd has lost changes that this node knows, read writes them back.
func (s *Sharer) read(ctx context.Context) (found *set, revision int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.patience())
	defer cancel()
	store, at, before := s.joined.Load().Store, key(s.o.Config()), s.current()
	stored, err := store.Read(ctx, at)
	for err == nil && stored.Revision != 0 {
		if found, err = decode(stored.Value); err != nil {
			s.applying.Lock()
			s.fault = "the key " + at + " in etcd: " + err.Error()
			s.applying.Unlock()
			return nil, 0, err
		}
		if !before.follows(found) {
			break
		}
		stored, _, err = store.Swap(ctx, at, stored.Revision, before.encode())
	}
	if err != nil {
		return nil, 0, fmt.Errorf("etcd does not answer: %w", err)
	}

	// A newer set may have arrived since the read.
	if s.on {
		s.takeIf(found, func(own *set) bool { return own == before && !own.covers(found) || found.follows(own) })
	}
	return found, stored.Revision, nil
}

func (s *Sharer) takeIfLater(next *set) { s.takeIf(next, next.follows) }

// takeIf puts a set into force if wanted says so. It also stores the set in force, if that has
// failed before.
func (s *Sharer) takeIf(next *set, wanted func(own *set) bool) {
	if next == nil {
		return
	}
	s.applying.Lock()
	defer s.applying.Unlock()
	switch own := s.current(); {
	case wanted(own):
		s.apply(next, s.behind(), s.o.Changed)
	case own.covers(next):
		s.save()
	}
}

// apply puts a set into force, and stores it. late is as for acl.Users.Become. REQUIRES: applying
// is held.
func (s *Sharer) apply(next *set, late bool, changed func([]acl.Change)) {
	users, err := next.users()
	if err != nil {
		s.fault = err.Error()
		return
	}
	if s.set.Swap(next) == nil {
		s.o.Logger.Info("this node has the shared ACL users now", "users", len(next.Users))
		s.overruled.Store(compare(s.o.Users, users, s.o.Config()))
	}
	s.overruled.Store(s.overruled.Load().remaining(users))
	changed(s.o.Users.Become(users, late))
	s.unsaved = true
	s.save()
}

// save writes the set in force to the file, unless the file has it. REQUIRES: applying is held.
func (s *Sharer) save() {
	s.fault = ""
	if s.unsaved {
		err := safefile.Replace(pathOf(s.o.Config()), vfs.AddChecksum(append(s.current().encode(), '\n')))
		if s.unsaved = err != nil; s.unsaved {
			s.fault = err.Error()
		}
	}
}

// every calls step until ctx ends or step returns true. The pauses grow, and begin again when the
// group's record changes.
func (s *Sharer) every(ctx context.Context, step func() (done bool)) {
	node := s.joined.Load().Node
	pause := retry.Backoff{Shortest: shortestPause, Longest: longestPause}
	for ctx.Err() == nil {
		record := node.Record()
		if step() {
			return
		}
		for due, changed := time.After(pause.Next()), node.Changed(); due != nil; changed = node.Changed() {
			if now := node.Record(); now != nil && (record == nil || now.Serial != record.Serial) {
				pause.Reset()
				break
			}
			select {
			case <-changed:
			case <-due:
				due = nil
			case <-ctx.Done():
				return
			}
		}
	}
}

// runChecks starts sharing when that is possible, and finds the problems of the node's group.
func (s *Sharer) runChecks(ctx context.Context) {
	logged := ""
	s.every(ctx, func() bool {
		var troubles []health.Problem
		found, revision, err := s.read(ctx)
		if err == nil && found == nil {
			found, err = s.start(ctx, revision)
			if errors.Is(err, errDiffer) {
				troubles = append(troubles, health.Problemf(health.UsersDiffer, "ACL users are not shared: %v.", err))
			} else if err != nil && s.Sharing() {
				troubles = append(troubles, health.Problemf(health.UsersNotShared, "etcd lacks the shared users: %v.", err))
			}
			if err != nil && err.Error() != logged && ctx.Err() == nil && !s.Sharing() {
				logged = err.Error()
				s.o.Logger.Info("ACL users are not shared yet", "reason", err)
			}
		}
		if r := s.joined.Load().Node.Record(); found != nil && r != nil {
			if addrs := addrsOf(s.askAll(ctx, r.Nodes, question{}), (*answer).declines); addrs != "" {
				troubles = append(troubles, declineProblem(addrs))
			}
		}
		if fault := s.report().Fault; fault != "" {
			troubles = append(troubles, health.Problemf(health.UsersNotShared,
				"This node can't apply or store the shared ACL users: %s.", fault))
		}
		s.update(func() { s.troubles = troubles })
		return false
	})
}

func declineProblem(who string) health.Problem {
	return health.Problemf(health.UsersNotShared, "The other nodes share their ACL users, but not %s, so a deleted user "+
		"may still log in there. Give all nodes this version of kevy, and the same cluster-share-users.", who)
}

// The reasons against a start that only an administrator can remove.
var (
	errDeclined = errors.New("these nodes have an older version of kevy, or lack cluster-share-users")
	errDiffer   = errors.New("these nodes have other users than this one")
)

// start writes the first set to etcd, if all nodes have the setting and equal users. revision is
// that of the key, from before the call.
func (s *Sharer) start(ctx context.Context, revision int64) (*set, error) {
	nodes, err := s.allNodes(ctx)
	if err != nil {
		return nil, err
	}

	// A founder that runs is a node too, although a new group's record does not have it yet.
	listed, cfg := len(nodes), s.o.Config()
	for _, f := range cfg.Founders() {
		if !slices.ContainsFunc(nodes, func(p replgroup.Peer) bool { return p.ClusterAddr() == f.ClusterAddr() }) {
			nodes = append(nodes, replgroup.Peer{Host: f.Host, Port: f.Port, ClusterPort: f.Cluster})
		}
	}
	answers := s.askAll(ctx, nodes, question{})
	founders := slices.DeleteFunc(answers[listed:], func(a answer) bool { return a.err != nil && !a.declines() })
	answers = answers[:listed+len(founders)]

	// After a loss of etcd, the nodes first agree on the newest set that one of them has.
	for i := range answers {
		s.takeIfLater(answers[i].Set)
	}
	users, last := s.o.Users.Copy(), s.current()
	if err := mayStart(answers, sumOf(users)); err != nil {
		return nil, err
	}
	if listed < int(cfg.ClusterCopies) {
		return nil, errors.New("the replica group has fewer nodes than cluster-copies")
	}

	first := &set{Version: version, ID: ascii.Lower(rand.Text())}
	if last != nil {
		first = last
	}
	first = first.next(users, loginsOf(answers[:listed], last, loginOf(cfg)))
	if err := s.swap(ctx, revision, first); err != nil && !errors.Is(err, errOvertaken) {
		return nil, err
	}
	found, _, err := s.read(ctx)
	if err == nil && found == nil {
		err = errOvertaken
	}
	return found, err
}

// mayStart returns why sharing can't start. sum is that of this node's users.
func mayStart(answers []answer, sum string) error {
	if addrs := addrsOf(answers, (*answer).declines); addrs != "" {
		return fmt.Errorf("%w: %s", errDeclined, addrs)
	}
	if addrs := addrsOf(answers, func(a *answer) bool { return a.err == nil && a.Sum != sum }); addrs != "" {
		return fmt.Errorf("%w: %s. Give all nodes the same users, and sharing starts", errDiffer, addrs)
	}
	if addrs := addrsOf(answers, func(a *answer) bool { return a.err != nil }); addrs != "" {
		return errors.New("sharing starts when all nodes answer: start or forget " + addrs)
	}
	return nil
}

// runWithout is Run for a node without cluster-share-users. It returns when no users are shared,
// and ends the sharing once no node has the setting.
func (s *Sharer) runWithout(ctx context.Context) {
	s.every(ctx, func() bool {
		found, revision, err := s.read(ctx)
		if err != nil {
			return false
		}
		if found != nil && !s.end(ctx, revision) {
			s.update(func() { s.troubles = []health.Problem{declineProblem("this one")} })
			return false
		}
		s.update(func() { s.troubles = nil })
		return true
	})
}

// end removes the set from etcd if all nodes run without the setting, and reports whether it has.
func (s *Sharer) end(ctx context.Context, revision int64) bool {
	nodes, err := s.allNodes(ctx)
	if err != nil || addrsOf(s.askAll(ctx, nodes, question{}), func(a *answer) bool { return !a.declines() }) != "" {
		return false
	}
	return s.swap(ctx, revision, nil) == nil
}
