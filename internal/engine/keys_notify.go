package engine

import (
	"slices"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/base/lockorder"
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Changes are what a group did, as a Listener sees it. The listener owns all of it.
type Changes struct {
	Client  uint64          // id of the client that sent the command (Ticket.Client); 0 if there is none
	Events  []command.Event // keyspace notifications of the wanted classes, in order
	Keys    []string        // keys changed, in order; only if WantKeys
	Touched any             // for the listener: what Touched leaves to Committed
	Flushed bool            // all keys were removed; only if WantKeys
}

// Listener is called for every group after it is logged and folded, before the locks of its shards
// are released. Under always and in a replica group, Committed is called later, when the group is
// safe. Committed must not block and must not use the engine.
type Listener interface {
	Committed(*Changes)
	// Touched is called after each command of a group that changed keys, before the next command
	// reads them. c.Keys[at:] are these keys. The group may still fail. Then Committed follows
	// without events and keys, if c.Touched is set.
	Touched(c *Changes, at int)
	// Heard reports whether anybody would get an event now. It must be quick, and take no lock.
	Heard() bool
}

// WantKeys asks for Changes.Keys, in addition to classes of events.
const WantKeys = 1 << 31

// Listen sets the listener, in place of an earlier one.
func (e *Engine) Listen(l Listener) { e.listening.Store(&l) }

// listener returns the listener, or nil if there is none.
func (e *Engine) listener() Listener {
	if l := e.listening.Load(); l != nil {
		return *l
	}
	return nil
}

// SetWanted says what the listener wants to know: classes of events and WantKeys. If it wants
// nothing, commands do no work for it.
func (e *Engine) SetWanted(bits uint32) { e.wanted.Store(bits) }

// notes gathers what a group does, for the listener. It is nil if the listener wants nothing.
type notes struct {
	e       *Engine
	want    uint32
	touches []command.Touch // the keys that the running command has changed
	whole   [][]byte        // its Planned.Whole
	changes Changes
}

// newNotes returns notes for a group of a client, or nil if the listener wants nothing.
func (e *Engine) newNotes(client uint64) *notes {
	want := e.wanted.Load()
	if want == 0 || e.listener() == nil {
		return nil
	}
	return &notes{e: e, want: want, changes: Changes{Client: client}}
}

// notesIfHeard is newNotes, but returns nil if nobody would get the events. It does not suit the
// transaction of a client, which may subscribe before it writes.
func (e *Engine) notesIfHeard(client uint64) *notes {
	if want := e.wanted.Load(); want == 0 || want&WantKeys == 0 && !e.heard() {
		return nil
	}
	return e.newNotes(client)
}

func (e *Engine) heard() bool {
	l := e.listener()
	return l != nil && l.Heard()
}

// observe calls fold, which applies the effect p on one shard, and notes what changes. REQUIRES:
// the shard's lock is held.
func (n *notes) observe(sh *shard, p *command.Planned, cause log.FrameCause, fold func()) {
	if p.Effect.Op == effect.FlushAll || p.Effect.Op == effect.FlushDB {
		n.changes.Flushed = n.want&WantKeys != 0
		fold()
		return
	}

	if key, single := p.Effect.SingleKey(); single && sh.dbs.First().Hides(key) {
		n.hidden(sh.dbs.First().Marker(), key)
		fold()
		return
	}

	at, db := len(n.touches), int(p.Effect.DB)
	n.whole = p.Whole
	p.Effect.EachKey(func(key []byte) {
		t := command.Touch{
			Cmd: p.Cmd, Op: p.Effect.Op, Event: p.Event, DB: db, Key: string(key),
			Expired: p.Expired || cause == log.ByExpiry, Evicts: cause == log.ByEviction,
		}
		ks := sh.dbs.In(db)
		entry, ok := ks.Lookup(key)
		if t.Before = ok; ok {
			t.From = entry.Type()
		}
		if n.want&uint32(command.EventFieldWays) != 0 {
			t.NoteFields(&p.Effect)
		}
		switch p.Effect.Op {
		case effect.Set:
			t.SetsDeadline = setsDeadline(p, ok)
			if p.Cmd != nil && p.Cmd.Name == "increx" {
				t.SetsDeadline, t.DropsDeadline = deadlineChange(entry, ok, p.Effect.Args)
			}
		case effect.XClaim:
			t.NewConsumer = ok && newConsumer(ks, entry, p.Effect.Args)
		case effect.XGroup:
			t.Word = string(p.Effect.Args[0])
		}
		n.touches = append(n.touches, t)
	})

	fold()
	for i := at; i < len(n.touches); i++ {
		t := &n.touches[i]
		var entry state.Entry
		if entry, t.After = sh.dbs.In(db).Lookup([]byte(t.Key)); t.After {
			t.To = entry.Type()
		}
	}
}

// hidden notes the change of a hidden key, which has no events. As in Redis, the deletion of a
// ceded key invalidates the caches of clients, which would not hear of the key again.
func (n *notes) hidden(m *slot.Marker, key []byte) {
	if m.Event == slot.Ceded && n.want&WantKeys != 0 {
		n.changes.Keys = append(n.changes.Keys, string(key))
		n.e.listener().Touched(&n.changes, len(n.changes.Keys)-1)
	}
}

// newConsumer reports whether an XCLAIM creates its consumer.
func newConsumer(ks *state.Keyspace, entry state.Entry, args [][]byte) bool {
	if entry.Type() != state.TypeStream {
		return false
	}
	s := ks.Stream(entry)
	g, ok := s.Group(args[1])
	if !ok {
		return false
	}
	_, there := g.Consumer(args[2])
	return !there
}

// setsDeadline reports whether a SET gives a key a deadline that it did not have.
func setsDeadline(p *command.Planned, ok bool) bool {
	if len(p.Effect.Args) < 4 || p.Cmd == nil {
		return false
	}
	switch p.Cmd.Name {
	case "setex", "psetex":
		return true
	case "set", "msetex":
		return p.Event == "" || !ok
	}
	return false
}

// deadlineChange reports whether a SET with these arguments gives an entry another deadline, or
// removes its deadline. ok says that the entry exists.
func deadlineChange(entry state.Entry, ok bool, args [][]byte) (sets, drops bool) {
	old, had := int64(0), false
	if ok {
		old, had = entry.Deadline()
	}
	if len(args) < 4 { // no PXAT
		return false, had
	}
	return !had || string(args[3]) != strconv.FormatInt(old, 10), false
}

// commandEnds derives the events of the command that has just run, and passes its keys to Touched.
func (n *notes) commandEnds() {
	if n == nil || len(n.touches) == 0 {
		return
	}

	if n.whole != nil {
		sortTouches(n.touches, n.whole)
	}
	command.SortTouches(n.touches)

	if n.want&WantKeys != 0 {
		at := len(n.changes.Keys)
		for i := range n.touches {
			n.changes.Keys = append(n.changes.Keys, n.touches[i].Key)
		}
		n.e.listener().Touched(&n.changes, at)
	}

	if n.want&^WantKeys != 0 {
		command.Events(n.touches, n.event)
	}
	n.touches = n.touches[:0]
}

// sortTouches sorts the changes of a command's keys into the order in which the request names the
// keys. If a request names a key several times, the changes of the key take these places in turn.
func sortTouches(touches []command.Touch, request [][]byte) {
	named := make(map[string][]int, len(touches))
	for _, i := range command.KeyPositions(touches[0].Cmd, request, nil) {
		named[string(request[i])] = append(named[string(request[i])], i)
	}

	at := make(map[*command.Touch]int, len(touches))
	order := make([]*command.Touch, len(touches))
	for i := range touches {
		t := &touches[i]
		order[i] = t
		if places := named[t.Key]; len(places) > 0 {
			at[t], named[t.Key] = places[0], places[1:]
		}
	}

	slices.SortStableFunc(order, func(a, b *command.Touch) int { return at[a] - at[b] })
	sorted := make([]command.Touch, len(touches))
	for i, t := range order {
		sorted[i] = *t
	}
	copy(touches, sorted)
}

func (n *notes) event(ev command.Event) {
	if n.want&uint32(ev.Class) != 0 {
		n.changes.Events = append(n.changes.Events, ev)
	}
}

// deliver passes what the group did to the listener. REQUIRES: the group is appended and folded,
// and the locks of mask, its shards, are held.
func (n *notes) deliver(mask log.ShardSet) {
	if n == nil {
		return
	}
	n.commandEnds()
	c := n.changes
	n.changes = Changes{Client: c.Client}
	if len(c.Events) == 0 && len(c.Keys) == 0 && !c.Flushed {
		return
	}
	n.e.tell(&c, mask)
}

// abandon gives Changes.Touched back to the listener, because the group has failed.
func (n *notes) abandon() {
	if n != nil && n.changes.Touched != nil {
		n.e.listener().Committed(&Changes{Client: n.changes.Client, Touched: n.changes.Touched})
	}
}

// tell calls Committed: at once or, if replies wait, when the frames of the shards in mask are
// safe.
func (e *Engine) tell(c *Changes, mask log.ShardSet) {
	if !e.RepliesWait() {
		e.listener().Committed(c)
		return
	}
	var t Ticket
	for i := range mask.Each() {
		t.note(e.shards[i])
	}
	e.tellAfter(&t, c)
}

// tellAfter calls Committed when everything that t depends on is safe.
func (e *Engine) tellAfter(t *Ticket, c *Changes) {
	n := e.notifications.add(c)
	settle := func(err error) { e.notifications.settle(n, !Lost(err), e.listener()) }
	if e.rounds.on {
		e.rounds.onCommit(t.rounds, time.Time{}, settle) // a late commit must still invalidate caches
		return
	}
	e.OnSafe(t, settle)
}

// tellFlushed tells the listener that any key may have changed.
func (e *Engine) tellFlushed() {
	if e.listener() != nil && e.wanted.Load()&WantKeys != 0 {
		e.listener().Committed(&Changes{Flushed: true})
	}
}

// pendingNotifications holds the groups that are not safe yet, in the order in which they were
// logged. The listener is called for each when it is safe. One sync makes many of them safe at
// once.
type pendingNotifications struct {
	mu   lockorder.Mutex[lockorder.Notifications]
	list []*notification
}

// notification is one group of pendingNotifications, guarded by its mu.
type notification struct {
	changes       *Changes
	settled, safe bool
}

func (u *pendingNotifications) add(c *Changes) *notification {
	u.mu.Lock()
	defer u.mu.Unlock()
	n := &notification{changes: c}
	u.list = append(u.list, n)
	return n
}

// settle records whether n is safe or lost. Then it calls l for all safe groups that have no
// undecided group before them.
func (u *pendingNotifications) settle(n *notification, safe bool, l Listener) {
	u.mu.Lock()
	defer u.mu.Unlock()
	n.settled, n.safe = true, safe
	for len(u.list) > 0 && u.list[0].settled {
		if first := u.list[0]; first.safe {
			l.Committed(first.changes)
		}
		u.list[0] = nil
		u.list = u.list[1:]
	}
}

// missed tells the listener about the keys that a command has not found.
func (e *Engine) missed(c *command.Ctx, t *Ticket) {
	if len(c.Missed()) == 0 || e.listener() == nil {
		return
	}
	n := notes{e: e, want: uint32(command.EventMiss), changes: Changes{Client: t.Client}}
	n.missed(c)
	if !e.rounds.on {
		e.listener().Committed(&n.changes)
		return
	}

	// The key may be missing because of a deletion that is not committed.
	var seen Ticket
	e.NoteAll(&seen)
	e.tellAfter(&seen, &n.changes)
}

// missed notes the keys that a command of the group has not found.
func (n *notes) missed(c *command.Ctx) {
	if n == nil {
		return
	}
	for _, key := range c.Missed() {
		n.event(command.Event{Class: command.EventMiss, Name: "keymiss", Key: string(key), DB: c.DB})
	}
}

// noteMisses makes c remember the keys that its command does not find, if the listener wants to
// know them.
func (e *Engine) noteMisses(c *command.Ctx) {
	c.NoteMisses = e.wanted.Load()&uint32(command.EventMiss) != 0 && c.Reads()
}
