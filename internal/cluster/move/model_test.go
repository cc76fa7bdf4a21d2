package move

import (
	"encoding/json"
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// The model has two groups and one slot with one key. It runs the real next, the real rules of the
// topology and the real markers. Only the copy is modelled, after runImport.
//
// Every CAS is late: it is sent, and arrives at any later time or never. A failover leaves a
// deposed primary behind, which keeps its old marker, reads and writes etcd, and commits nothing.

var (
	theSlot    = slot.SetOf(slot.Range{})
	groupNames = [2]string{"a", "b"}
)

// world is a state. Its pointers are interned, so worlds can be compared.
type world struct {
	etcd    *topology.Topology
	groups  [2]modelGroup
	written int8 // the value of the last acknowledged write

	// What may still happen.
	moves, faults, writes int8
}

type modelGroup struct {
	marker  *slot.Marker // committed
	value   int8         // of the key; 0 if the group does not have it
	primary process
	deposed process            // its marker is nil if there is none
	cas     *topology.Topology // on its way to etcd
}

type process struct {
	marker *slot.Marker // from which step was derived
	step   *step        // nil between steps
	pc     int8         // within a copy
	broken uint64       // the move whose copy has failed
}

// Where a process is within a copy. The source only knows begun and released.
const (
	begun int8 = iota
	importing
	released
	committed
	switching
	acquired
)

// flaw is a rule that the model leaves out.
type flaw string

const (
	keepsOnTimeout    flaw = "the source serves again without asking etcd"
	cedesAtSwitch     flaw = "the source deletes its keys before acquired"
	switchesEarly     flaw = "the target switches before it has committed the last changes"
	revokesWithoutLog flaw = "the target gives slots back without a marker"
)

type model struct {
	flaw       flaw
	topologies map[string]*topology.Topology
	markers    map[string]*slot.Marker
	memo       map[any]any
}

// remember returns what compute has returned for the same key.
func remember[T any](m *model, key any, compute func() T) T {
	if _, ok := m.memo[key]; !ok {
		m.memo[key] = compute()
	}
	return m.memo[key].(T)
}

func intern[T any](known map[string]*T, v *T) *T {
	text, _ := json.Marshal(v)
	if known[string(text)] == nil {
		known[string(text)] = v
	}
	return known[string(text)]
}

// changed returns the topology after a change, or nil if change refuses. key names the change.
func (m *model) changed(t *topology.Topology, key any, change func(*topology.Topology) bool) *topology.Topology {
	return remember(m, [2]any{t, key}, func() *topology.Topology {
		next := *t
		next.Serial, next.Groups, next.Moves = t.Serial+1, slices.Clone(t.Groups), slices.Clone(t.Moves)
		if !change(&next) {
			return nil
		}
		for i := range next.Moves {
			next.Moves[i].Why = ""
		}
		return intern(m.topologies, &next)
	})
}

// mark logs a marker in the group i, if last is still the newest one.
func (m *model) mark(w *world, i int, last *slot.Marker, event slot.Event, move uint64) bool {
	g := &w.groups[i]
	if g.marker != last {
		return false
	}
	g.marker = remember(m, [3]any{last, event, move}, func() *slot.Marker {
		next := last.Next(event, move, theSlot, groupNames[1-i], 0)
		next.Arrivals = nil
		return intern(m.markers, next)
	})
	if event == slot.Cleaned {
		g.value = 0
	}
	return true
}

func (m *model) derive(t *topology.Topology, marker *slot.Marker, value int8, broken uint64) *step {
	return remember(m, [4]any{t, marker, value > 0, broken}, func() *step {
		s := next(t, marker, func() int { return int(min(value, 1)) })
		switch {
		case (s.action == doImport || s.action == doExport) && s.move.ID == broken:
			s.action = doAbort
		case m.flaw == keepsOnTimeout && s.action == doAbort && marker.Event == slot.Released:
			s.action = doKeep
		case m.flaw == cedesAtSwitch && s.action == doWait && marker.Event == slot.Released:
			s.action, s.move.ID = doCede, marker.Move
		case m.flaw == revokesWithoutLog && s.action == doAbandon && s.move.State == topology.Switched:
			s.action = doRevoke
		}
		key := [3]any{s.action, s.move.ID, s.move.State}
		return remember(m, key, func() *step { return &s })
	})
}

// advance lets a process of the group i do its next thing. It returns false if there is none.
func (m *model) advance(w *world, i int, p *process, leads bool) bool {
	g := &w.groups[i]
	if p.step == nil {
		if leads {
			p.marker = g.marker
		}
		p.step = m.derive(w.etcd, p.marker, g.value, p.broken)
		return p.step.action != doWait
	}

	switch s := p.step; {
	case s.action == doExport:
		return false // the target drives it
	case s.action == doImport:
		return m.copyStep(w, i, p, leads)
	case s.event() != "":
		_ = leads && m.mark(w, i, p.marker, s.event(), s.move.ID)
	default:
		if t := m.changed(w.etcd, s, func(t *topology.Topology) bool { return s.apply(t, 1, 0) }); t != nil {
			g.cas = t
		}
	}
	p.step = nil
	return true
}

// copyStep takes the next step of runImport.
func (m *model) copyStep(w *world, i int, p *process, leads bool) bool {
	g, from, id := &w.groups[i], &w.groups[1-i], p.step.move.ID
	src := &from.primary
	exports := src.step != nil && src.step.action == doExport && src.step.move.ID == id

	switch {
	case p.pc == begun && leads && exports && src.pc == begun && m.mark(w, i, p.marker, slot.Importing, id):
		p.marker, g.value = g.marker, from.value
	case p.pc == importing && exports && src.pc == begun && m.mark(w, 1-i, src.marker, slot.Released, id):
		src.marker, src.pc = from.marker, released
	case p.pc == released && m.flaw == switchesEarly:
	case p.pc == released && leads && exports:
		g.value = from.value
	case p.pc == committed:
		g.cas = m.changed(w.etcd, id, func(t *topology.Topology) bool { return t.Switch(id, topology.Release{Keys: 1}, 0) })
	case p.pc == switching && leads && w.etcd.Move(id).State == topology.Switched &&
		m.mark(w, i, p.marker, slot.Acquired, id):
	case p.pc == acquired:
		if exports && m.mark(w, 1-i, src.marker, slot.Ceded, id) {
			src.step, src.pc = nil, begun
		}
		p.step, p.pc = nil, begun
		return true
	default:
		return false
	}
	p.pc++
	return true
}

func (w *world) write(t *topology.Topology) bool {
	if t == nil {
		return false
	}
	w.etcd, w.groups[0].cas, w.groups[1].cas = t, nil, nil // all others have an old revision now
	return true
}

// event is something that may happen in the group i. It returns false if it can't happen now.
type event struct {
	name    string
	outside bool // no progress may depend on it
	happen  func(m *model, w *world, i int, g *modelGroup) bool
}

var modelEvents = []event{
	{"step", false, func(m *model, w *world, i int, g *modelGroup) bool { return m.advance(w, i, &g.primary, true) }},
	{"CAS arrives", false, func(_ *model, w *world, _ int, g *modelGroup) bool { return w.write(g.cas) }},
	{"copy fails", false, func(_ *model, _ *world, _ int, g *modelGroup) bool {
		p := &g.primary
		if p.step == nil || p.step.action != doImport && p.step.action != doExport {
			return false
		}
		*p = process{broken: p.step.move.ID}
		return true
	}},
	{"step of the deposed", true, func(m *model, w *world, i int, g *modelGroup) bool {
		return g.deposed.marker != nil && m.advance(w, i, &g.deposed, false)
	}},
	{"failover", true, func(_ *model, w *world, _ int, g *modelGroup) bool {
		g.deposed, g.primary = g.primary, process{}
		if g.deposed.step == nil {
			g.deposed.marker = g.marker
		}
		return take(&w.faults)
	}},
	{"recover without the import", true, func(_ *model, w *world, _ int, g *modelGroup) bool {
		g.primary, g.value = process{}, 0
		return g.marker.Event == slot.Importing && take(&w.faults)
	}},
	{"cancel", true, func(m *model, w *world, i int, _ *modelGroup) bool {
		return i == 0 && take(&w.faults) && w.write(m.changed(w.etcd, "cancel", func(t *topology.Topology) bool {
			return len(t.Moves) > 0 && t.Abort(t.Moves[len(t.Moves)-1].ID, "", false, 0)
		}))
	}},
	{"migrate", true, func(m *model, w *world, i int, _ *modelGroup) bool {
		return take(&w.moves) && w.write(m.changed(w.etcd, i, func(t *topology.Topology) bool {
			free := !slices.ContainsFunc(t.Moves, func(mv topology.Move) bool { return mv.Undecided() })
			t.AddMove(groupNames[i], groupNames[1-i], theSlot, 0)
			return free && t.Groups[i].Slots.Has(0)
		}))
	}},
	{"write", true, func(_ *model, w *world, _ int, g *modelGroup) bool {
		w.written++
		g.value = w.written
		return g.marker.Owned.Has(0) && take(&w.writes)
	}},
}

func take(budget *int8) bool { *budget--; return *budget >= 0 }

// broken returns the invariant that a state breaks, or "".
func (w *world) broken() string {
	a, b := &w.groups[0], &w.groups[1]
	switch {
	case a.marker.Owned.Has(0) && b.marker.Owned.Has(0):
		return "both groups serve the slot"
	case a.marker.Owned.Has(0) && a.value != w.written, b.marker.Owned.Has(0) && b.value != w.written,
		a.value != w.written && b.value != w.written:
		return "a write is lost"
	}
	return ""
}

// settled reports whether all moves have ended, and only the owner has the key and serves it.
func (w *world) settled() bool {
	for i := range w.groups {
		g, owns := &w.groups[i], w.etcd.Groups[i].Slots.Has(0)
		if g.marker.Moving() || g.marker.Owned.Has(0) != owns || (g.value != 0) != owns {
			return false
		}
	}
	return !slices.ContainsFunc(w.etcd.Moves, func(mv topology.Move) bool { return !mv.Ended() })
}

// search visits all states. It returns their number, and what is wrong with one of them.
func search(f flaw, moves, faults int8) (states int, wrong string) {
	m := &model{f, map[string]*topology.Topology{}, map[string]*slot.Marker{}, map[any]any{}}
	first := world{written: 1, moves: moves, faults: faults, writes: 1}
	first.etcd = &topology.Topology{Groups: []topology.Group{{Name: "a", Slots: theSlot}, {Name: "b"}}}
	first.groups[0] = modelGroup{marker: &slot.Marker{Event: slot.Joined, Group: "a", Owned: theSlot}, value: 1}
	first.groups[1] = modelGroup{marker: &slot.Marker{Event: slot.Joined, Group: "b"}}

	type origin struct{ from, event, group int }
	all, index, origins := []world{first}, map[world]int{first: 0}, []origin{{}}
	before := [][]int{nil} // the states that lead to each state without help from outside
	trace := func(n int) string {
		var path []string
		for ; n > 0; n = origins[n].from {
			path = append(path, groupNames[origins[n].group]+": "+modelEvents[origins[n].event].name)
		}
		slices.Reverse(path)
		return strings.Join(path, ", ")
	}

	var w world
	for n := 0; n < len(all); n++ {
		if wrong := all[n].broken(); wrong != "" {
			return n, wrong + " after " + trace(n)
		}
		for k := range 2 * len(modelEvents) {
			e, i := modelEvents[k/2], k%2
			if w = all[n]; !e.happen(m, &w, i, &w.groups[i]) {
				continue
			}
			w.forgetUnused()
			at, known := index[w]
			if !known {
				at, index[w] = len(all), len(all)
				all, origins, before = append(all, w), append(origins, origin{n, k / 2, i}), append(before, nil)
			}
			if !e.outside {
				before[at] = append(before[at], n)
			}
		}
	}
	if n := firstStuck(all, before); n >= 0 {
		return len(all), "the move never ends after " + trace(n)
	}
	return len(all), ""
}

// forgetUnused makes states equal that differ only in what is never read.
func (w *world) forgetUnused() {
	for i := range w.groups {
		if p := &w.groups[i].primary; p.step == nil {
			p.marker = nil
		}
	}
}

// firstStuck returns a state from which the groups reach no settled one by themselves, or -1.
func firstStuck(all []world, before [][]int) int {
	ends := make([]bool, len(all))
	var queue []int
	for n := range all {
		if ends[n] = all[n].settled(); ends[n] {
			queue = append(queue, n)
		}
	}
	for ; len(queue) > 0; queue = queue[1:] {
		for _, n := range before[queue[0]] {
			if !ends[n] {
				ends[n], queue = true, append(queue, n)
			}
		}
	}
	return slices.Index(ends, false)
}

var (
	modelMoves  = flag.Int("model.moves", 1, "moves in TestLargerModel")
	modelFaults = flag.Int("model.faults", 2, "failovers, cancellations and lost logs in TestLargerModel")
)

func checkModel(t *testing.T, moves, faults int) {
	states, wrong := search("", int8(moves), int8(faults))
	if t.Logf("%d moves, %d faults: %d states", moves, faults, states); wrong != "" {
		t.Error(wrong)
	}
}

func TestModelKeepsOneOwnerAndEveryWrite(t *testing.T) {
	checkModel(t, 1, 1)
	checkModel(t, 2, 0)
}

func TestLargerModel(t *testing.T) {
	tier.Full(t)
	checkModel(t, *modelMoves, *modelFaults)
}

func TestModelNeedsEachRule(t *testing.T) {
	for _, f := range []flaw{keepsOnTimeout, cedesAtSwitch, switchesEarly, revokesWithoutLog} {
		if _, wrong := search(f, 1, 1); wrong == "" {
			t.Errorf("nothing goes wrong if %s", f)
		} else {
			t.Logf("if %s: %s", f, wrong)
		}
	}
}
