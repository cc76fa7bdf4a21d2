package server

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/resp"
)

// tracking is client-side caching (CLIENT TRACKING): it knows which clients may cache which keys. A
// key is recorded before the client reads it. So if the key changes meanwhile, the invalidation is
// sent after the value.
//
// Lock order: shard locks, then mu, then the locks of the client registry and of the inboxes.
type tracking struct {
	srv     *Server
	clients atomic.Int64 // number of clients with tracking on
	maxKeys atomic.Int64 // tracking-table-max-keys, 0 for no limit

	mu       sync.Mutex
	on       map[uint64]*session              // clients with tracking on
	keys     map[string]map[uint64]struct{}   // by key, the ids of the clients that may cache it
	items    int                              // number of pairs of key and client
	prefixes map[string]map[*session]struct{} // by prefix, the clients that track it with BCAST
	order    []string                         // the prefixes, sorted: messages are sent in this order
}

// tracked is the tracking state of a session. It is guarded by tracking.mu, except for caching and
// reads, which belong to the session.
type tracked struct {
	on, bcast, optin, optout, noloop, broken bool
	redirect                                 uint64
	prefixes                                 map[string]struct{}
	memory                                   int // memory of the prefixes in bytes

	caching bool // CLIENT CACHING was given for the next command or transaction
	reads   bool // the keys that the client reads are recorded: tracking is on, without BCAST
}

func (t *tracking) init(srv *Server) {
	t.srv = srv
	t.on = make(map[uint64]*session)
	t.keys = make(map[string]map[uint64]struct{})
	t.prefixes = make(map[string]map[*session]struct{})
}

// enable switches tracking on for a session, or changes its options.
func (t *tracking) enable(s *session, o *trackingOptions) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := &s.track
	if !k.on {
		t.clients.Add(1)
		t.on[s.id] = s
	}
	k.on, k.bcast, k.broken, k.redirect = true, o.bcast, false, o.redirect
	k.optin, k.optout, k.noloop = o.optin, o.optout, o.noloop
	k.reads = !o.bcast

	if !o.bcast {
		return
	}

	if len(o.prefixes) == 0 {
		o.prefixes = []string{""}
	}
	for _, p := range o.prefixes {
		if k.prefixes == nil {
			k.prefixes = make(map[string]struct{})
		}
		if _, has := k.prefixes[p]; !has {
			k.memory += prefixBytes + len(p)
		}
		k.prefixes[p] = struct{}{}
		if t.prefixes[p] == nil {
			t.prefixes[p] = make(map[*session]struct{})
			at, _ := slices.BinarySearch(t.order, p)
			t.order = slices.Insert(t.order, at, p)
		}
		t.prefixes[p][s] = struct{}{}
	}
}

// disable switches tracking off for a session. The keys recorded for it stay in the table until
// they change, or until no client tracks keys.
func (t *tracking) disable(s *session) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !s.track.on {
		return
	}
	if t.clients.Add(-1) == 0 { // nobody is left to be told about changes
		clear(t.keys)
		t.items = 0
	}

	delete(t.on, s.id)
	for p := range s.track.prefixes {
		delete(t.prefixes[p], s)
		if len(t.prefixes[p]) == 0 {
			delete(t.prefixes, p)
			if at, there := slices.BinarySearch(t.order, p); there {
				t.order = slices.Delete(t.order, at, at+1)
			}
		}
	}
	s.track = tracked{}
}

// remember records that s may cache the keys of a read-only command that it is about to run.
func (t *tracking) remember(s *session, cmd *command.Command, args [][]byte) {
	k := &s.track
	if k.optin && !k.caching || k.optout && k.caching || cmd.Flags&command.PubSub != 0 ||
		cmd.Group == "scripting" { // the commands that the script calls are recorded one by one
		return
	}

	positions := command.KeyPositions(cmd, args, nil)
	if len(positions) == 0 {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	for _, i := range positions {
		ids := t.keys[string(args[i])]
		if ids == nil {
			ids = make(map[uint64]struct{})
			t.keys[string(args[i])] = ids
		}
		if _, has := ids[s.id]; !has {
			ids[s.id] = struct{}{}
			t.items++
		}
	}
	t.shrink()
}

// limit drops keys if tracking-table-max-keys has become smaller.
func (t *tracking) limit() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.shrink()
}

// shrink removes keys from the table, and invalidates them at their clients, until the table is
// within its limit. REQUIRES: t.mu held.
func (t *tracking) shrink() {
	most := t.maxKeys.Load()
	if most == 0 {
		return
	}
	for key := range t.keys {
		if int64(len(t.keys)) <= most {
			return
		}
		t.invalidate(t.pull(key, 0, nil))
	}
}

// stale is a changed key, with the clients that may have it in their caches.
type stale struct {
	key string
	ids map[uint64]struct{}
}

// pull moves a key with its clients from the table to the end of list, if the key is there. by is
// the client that has changed the key. The options that the clients have now decide who is told: a
// transaction may change them before it ends. REQUIRES: t.mu held.
func (t *tracking) pull(key string, by uint64, list []stale) []stale {
	ids := t.keys[key]
	if ids == nil {
		return list
	}
	delete(t.keys, key)
	t.items -= len(ids)
	for id := range ids {
		if s := t.on[id]; s == nil || s.track.bcast || s.track.noloop && id == by {
			delete(ids, id)
		}
	}
	return append(list, stale{key, ids})
}

// take moves the keys that a command has changed from the table to c.Touched. A client that reads
// such a key later, even in the same transaction, gets the new value, so it is recorded again.
func (t *tracking) take(c *engine.Changes, at int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	list, _ := c.Touched.([]stale)
	for _, key := range c.Keys[at:] {
		list = t.pull(key, c.Client, list)
	}
	if list != nil {
		c.Touched = list
	}
}

// invalidate tells the clients of the keys to drop them. REQUIRES: t.mu held.
func (t *tracking) invalidate(list []stale) {
	for _, k := range list {
		var message []byte
		for id := range k.ids {
			s := t.on[id]
			if s == nil {
				continue
			}
			if message == nil {
				message = keyArray([]string{k.key})
			}
			t.send(s, message)
		}
	}
}

// send tells s, or the client to which s redirects, to drop keys; nil means all keys.
// REQUIRES: t.mu held.
func (t *tracking) send(s *session, keys []byte) {
	to, kind := s, itemInvalidate
	if id := s.track.redirect; id != 0 {
		if to = t.srv.clients.find(id); to == nil {
			s.track.broken = true
			var w resp.Writer
			w.Uint(id)
			s.push(item{w.Buf, itemBroken})
			return
		}
		kind = itemRedirected
	}
	to.push(item{keys, kind})
}

// changed tells clients about the keys that a committed group has changed.
func (t *tracking) changed(c *engine.Changes) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.Flushed {
		for _, s := range t.on {
			t.send(s, nil)
		}
		clear(t.keys)
		t.items = 0
	}
	if list, ok := c.Touched.([]stale); ok {
		t.invalidate(list)
	}
	for _, prefix := range t.order {
		t.broadcast(prefix, t.prefixes[prefix], c)
	}
}

// broadcast sends the changed keys that begin with prefix to its sessions, in one message.
// REQUIRES: t.mu held.
func (t *tracking) broadcast(prefix string, sessions map[*session]struct{}, c *engine.Changes) {
	var keys []string
	for _, key := range c.Keys {
		if strings.HasPrefix(key, prefix) {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return
	}
	slices.Sort(keys)
	message := keyArray(slices.Compact(keys))
	for s := range sessions {
		if !s.track.noloop || s.id != c.Client {
			t.send(s, message)
		}
	}
}

func keyArray(keys []string) []byte {
	var w resp.Writer
	w.Array(len(keys))
	for _, k := range keys {
		w.BulkString(k)
	}
	return w.Buf
}

// figures returns the numbers of keys, of pairs of key and client, and of prefixes, for INFO.
func (t *tracking) figures() (keys, items, prefixes int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.keys), t.items, len(t.prefixes)
}

// state returns a copy of a session's tracking state. Any goroutine may call it.
func (t *tracking) state(s *session) tracked {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := s.track
	k.prefixes = maps.Clone(k.prefixes)
	return k
}

// brief is state without the prefixes.
func (t *tracking) brief(s *session) tracked {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := s.track
	k.prefixes = nil
	return k
}

// noteRead records the keys of a command that s is about to run, if the client may cache them.
func (s *session) noteRead(cmd *command.Command, args [][]byte) {
	if s.track.reads && cmd.Flags&command.ReadOnly != 0 {
		s.srv.tracking.remember(s, cmd, args)
	}
}

// watcher returns a function to be called before each command of a transaction or script, or nil if
// there is no need. The function records keys that the client may cache, and shows the command to
// the clients of MONITOR.
func (s *session) watcher() func(*command.Command, [][]byte, bool) {
	if !s.track.reads && !s.multi.tracks && s.srv.gate.Load()&gateMonitor == 0 {
		return nil
	}
	return func(cmd *command.Command, args [][]byte, script bool) {
		if s.srv.monitored(cmd) {
			from := "lua"
			if !script {
				from = s.monitorAddr()
			}
			s.srv.monitors.show(cmd, args, s.databaseAfter(cmd, args), from)
		}
		s.noteRead(cmd, args)
	}
}

// commandOver ends the effect of CLIENT CACHING, which lasts for one command other than CLIENT, or
// for one transaction. cmd is the command that has ended, nil if it is unknown.
func (s *session) commandOver(cmd *command.Command) {
	if !s.multi.on && (cmd == nil || !strings.HasPrefix(cmd.Name, "client|")) {
		s.track.caching = false
	}
}
