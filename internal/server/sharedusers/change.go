//lint:file-ignore ST1005 errors are replies

package sharedusers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/resp"
)

// MsgInTransaction refuses a change that would make all clients wait for etcd and the other nodes.
const MsgInTransaction = "ERR Shared users can't be changed or saved inside a transaction or script"

// Request is a command that changes users.
type Request struct {
	// Args is ACL SETUSER, DELUSER, LOAD or SAVE, or a CONFIG SET for which SetsPassword is true.
	Args [][]byte
	// Allowed reports whether the client may still run the command. The node may have just learned
	// that its user is gone.
	Allowed func() bool
	// Changed takes the place of Options.Changed for this change.
	Changed func([]acl.Change)
	// SetPassword stores the setting requirepass, without changing a user.
	SetPassword func(string)
}

// SetsPassword reports whether a CONFIG SET changes the shared users, and so is a Request.
func (s *Sharer) SetsPassword(pairs []config.Pair) bool {
	return s.on && slices.ContainsFunc(pairs, func(p config.Pair) bool { return ascii.EqualFold(p.Name, "requirepass") })
}

var (
	errOvertaken = errors.New("another node has changed the users at the same time")
	errRefused   = errors.New("the command has replied an error")
)

// change is a Request under way.
type change struct {
	*Sharer
	*Request
	cfg   *config.Config // as it will be afterwards
	began time.Time
	reply resp.Writer // of the command itself
}

// Change carries out a request on all nodes, and writes the reply.
func (s *Sharer) Change(ctx context.Context, w *resp.Writer, r *Request) {
	c := change{Sharer: s, Request: r, cfg: s.o.Config(), began: time.Now()}
	if c.setsPassword() {
		if len(r.Args) != 4 {
			w.Error("ERR CONFIG SET failed - requirepass changes the shared users: set it in a command of its own")
			return
		}
		c.cfg = c.cfg.Clone()
		c.cfg.RequirePass = string(r.Args[3])
	}

	s.changing.Lock()
	defer s.changing.Unlock()
	select {
	case <-s.ready:
	case <-time.After(s.patience()):
		w.Error("CLUSTERDOWN This node has not joined its replica group yet, so the users are not changed")
		return
	}
	if ascii.EqualFold(r.Args[1], "save") {
		s.saveEverywhere(ctx, w)
		return
	}
	err := errOvertaken
	for errors.Is(err, errOvertaken) && ctx.Err() == nil {
		err = c.try(ctx)
	}
	if err != nil && !errors.Is(err, errRefused) {
		w.Error("ERR " + strings.Join(strings.Fields(err.Error()), " "))
		return
	}
	w.Raw(c.reply.Buf)
}

func (c *change) setsPassword() bool { return ascii.EqualFold(c.Args[0], "config") }

func unchanged(err error) error { return fmt.Errorf("The users are not changed: %w", err) }

// try makes the change on the basis of what etcd has now.
func (c *change) try(ctx context.Context) error {
	found, revision, err := c.read(ctx)
	if err != nil {
		return unchanged(err)
	}
	if found != nil {
		return c.shared(ctx, found, revision)
	}

	// In a new group, a change on one node would keep sharing from starting a moment later.
	switch _, err = c.start(ctx, revision); {
	case err == nil || errors.Is(err, errOvertaken):
		return errOvertaken
	case c.Sharing():
		return unchanged(fmt.Errorf("etcd has lost them, and they are not stored again yet: %w", err))
	case errors.Is(err, errDeclined) || errors.Is(err, errDiffer):
		return c.alone(ctx, revision)
	case time.Since(c.began) < c.patience() && retry.Sleep(ctx, shortestPause) == nil:
		return errOvertaken
	}
	return unchanged(err)
}

// edit returns the users after the command.
func (c *change) edit(present *acl.Users) (*acl.Users, error) {
	if !c.Allowed() {
		return nil, unchanged(errors.New("the client's own user has changed meanwhile"))
	}
	next := present.Copy()
	next.AllChannels.Store(c.o.Users.AllChannels.Load())
	c.reply = resp.Writer{}
	if c.setsPassword() {
		next.SetPassword(c.cfg.RequirePass)
		c.reply.OK()
	} else if next.Command(&c.reply, c.Args, c.cfg.ACLFile); c.reply.Buf[0] == '-' {
		return nil, errRefused
	}
	return next, nil
}

// changed applies the change to the node's settings and connections.
func (c *change) changed(changes []acl.Change) {
	if c.setsPassword() {
		c.SetPassword(c.cfg.RequirePass)
	}
	c.Changed(changes)
}

// alone changes only this node, because sharing has not started.
func (c *change) alone(ctx context.Context, revision int64) error {
	c.applying.Lock()
	defer c.applying.Unlock()
	next, err := c.edit(c.o.Users)
	if err == nil {
		err = c.swap(ctx, revision, nil) // see "Start and end" in the package comment
	}
	if err != nil {
		return err
	}
	c.changed(c.o.Users.Become(next, false))
	c.o.Logger.Warn("ACL users are not shared yet, so a change has concerned only this node")
	return nil
}

// shared changes the set that etcd has, and passes the result on to all nodes.
func (c *change) shared(ctx context.Context, found *set, revision int64) error {
	present, err := found.users()
	if err != nil {
		return unchanged(err)
	}
	users, err := c.edit(present)
	if err != nil {
		return err
	}
	nodes, err := c.allNodes(ctx)
	if err != nil {
		return unchanged(err)
	}

	// A node may know a set that etcd has lost. The next try writes that one back.
	answers := c.askAll(ctx, nodes, question{})
	for i := range answers {
		c.takeIfLater(answers[i].Set)
	}
	if c.current().follows(found) {
		return errOvertaken
	}
	next := found.next(users, loginsOf(answers, found, loginOf(c.cfg)))
	if err := checkLogins(present, users, answers, next.Logins); err != nil {
		return unchanged(err)
	}
	if _, err := next.users(); err != nil {
		return unchanged(fmt.Errorf("they could not be read again from their text: %w", err))
	}

	// The lock keeps the watch from applying the set, which would close this client before its reply.
	c.applying.Lock()
	if err = c.swap(ctx, revision, next); err == nil {
		c.apply(next, false, c.changed)
	}
	c.applying.Unlock()
	if err != nil {
		return err
	}

	// A node may have joined since the first list, and have read etcd before the swap.
	if now, err := c.allNodes(ctx); err == nil {
		nodes = now
	}
	return missed(c.askAll(ctx, nodes, question{Apply: next}), next)
}

// missed returns an error that names the nodes which lack a set, or nil.
func missed(answers []answer, next *set) error {
	var parts []string
	add := func(what string, match func(*answer) bool) {
		if addrs := addrsOf(answers, match); addrs != "" {
			parts = append(parts, what+": "+addrs)
		}
	}
	add("These nodes will apply it on their return, before they serve data", func(a *answer) bool {
		return !a.declines() && (a.err != nil || a.Fault == "" && !a.Set.covers(next))
	})
	add("These nodes keep their own users until they have cluster-share-users", (*answer).declines)
	add("These nodes can't apply or store it, and their status says why", func(a *answer) bool { return a.Fault != "" })
	if parts == nil {
		return nil
	}
	return fmt.Errorf("The change is stored, but not all nodes have it. %s", strings.Join(parts, ". "))
}

// next returns the set that follows s.
func (s *set) next(users *acl.Users, logins map[string]login) *set {
	return &set{
		Version: version, ID: s.ID, Serial: max(s.Serial+1, time.Now().UnixMilli()), Users: linesOf(users), Logins: logins,
	}
}

// swap writes a set to etcd, or nil for none. It returns errOvertaken if the key no longer has the
// revision.
func (s *Sharer) swap(ctx context.Context, revision int64, next *set) error {
	value := next.encode()
	if len(value) > maxBytes {
		return unchanged(fmt.Errorf("they would take %d bytes in etcd, and the limit is %d", len(value), maxBytes))
	}
	ctx, cancel := context.WithTimeout(ctx, s.patience())
	defer cancel()
	switch now, swapped, err := s.joined.Load().Store.Swap(ctx, key(s.o.Config()), revision, value); {
	case err != nil:
		return fmt.Errorf("etcd has not confirmed the change, which may still take effect. Run it again: %w", err)
	case !swapped && (next == nil || string(now.Value) != string(value)): // a repeated request finds its own value
		return errOvertaken
	}
	return nil
}
