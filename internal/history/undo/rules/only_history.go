package rules

import (
	"hash/maphash"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/jsonfield"
	"github.com/kevydb/kevy/state"
)

// sighting is what a key has at a path.
type sighting struct {
	Value                 // the text of a JSON member, or of a whole field
	part   Part           // the string or the field
	within jsonfield.Path // the rest of the path in that part
	text   string         // of the part

	// holds says that the hash or object exists in which the value belongs. Otherwise there may be a
	// blocker: a parent that is not an object. blockedAt is its depth in the part.
	holds     bool
	blocker   string
	blockedAt int
}

// pathHistory follows one path through the changes of a key. It needs neither a merged key nor the
// records of earlier undos: their writes show what they have done.
type pathHistory struct {
	*OnlyPath
	memory *Memory

	logged    sighting
	merged    Value  // without the matching changes
	undamaged string // the text of the part when both last agreed
	created   bool   // matching changes have created the value's object, and nobody else has changed the value
	repaired  bool   // the verdict writes the merged value

	bad  map[uint64]bool       // the hashes of what matching changes have written, each with its path
	left map[string]leftMember // by the path below this one
}

// leftMember is a value at or below the path that the undo can't repair.
type leftMember struct {
	below  jsonfield.Path
	cause  Cause
	former Value
	at     *sighting // where the value was, if its key has gone; else nil
}

// look returns what a version of the key has at the path.
func (p *pathHistory) look(k Key) (s sighting) {
	s.part, s.within = Part{Type: k.Type()}, p.Path
	if k.Type() == state.TypeHash {
		s.part.Name, s.within = p.Path[0], p.Path[1:]
	} else if k.Type() != state.TypeString {
		return sighting{}
	}
	value := k.read(s.part)
	switch s.text = value.Text; {
	case len(s.within) == 0:
		s.Value, s.holds = value, true
		return s
	case s.part == p.logged.part && s.text == p.logged.text:
		return p.logged
	}

	p.memory.json.Reset()
	object := p.memory.json.Object(s.text)
	member, steps := object.Follow(s.within)
	switch s.holds = steps == len(s.within); {
	case s.holds:
		s.Value = memberValue(member.Text())
	case object == nil:
		s.blocker = s.text
	default:
		s.blocker, s.blockedAt = member.Text(), steps
	}
	return s
}

func sameText(a, b Value) bool { return a.Exists == b.Exists && a.Text == b.Text }

// isDamaged reports whether a matching change is still in the logged value.
func (p *pathHistory) isDamaged() bool { return !sameText(p.merged, p.logged.Value) }

// run follows the change c, after which the key has now at the path.
func (p *pathHistory) run(c *Change, now sighting) {
	before := p.logged
	switch {
	case !now.holds || c.Role == Expiry:
		p.lose(c, now)
	case !before.holds || before.part != now.part:
		p.begin(c, now)
	case sameText(before.Value, now.Value):
		// The change has at most saved the value again.
	case c.Role == Matching || (c.ByUndo() && p.returnsDamage(now.Value)):
		p.claim(now.Value)
	default:
		p.repeat(c, now.Value)
	}
	p.logged = now
}

// lose follows a change that leaves no object for the value, or an expiry. What is gone is neither
// repaired nor reported.
func (p *pathHistory) lose(c *Change, now sighting) {
	before := p.logged
	switch {
	case now.holds && sameText(before.Value, now.Value):
		return // another field has expired
	case c.movesKey() && !c.exists && c.Role == Other && (p.isDamaged() || len(p.left) > 0):
		p.left = map[string]leftMember{"": {cause: CauseMoved, former: p.merged, at: &before}}
	case now.blocker == "":
		p.left = nil
	case c.Role == Matching && now.blocker != before.blocker && (c.isSave() || before.holds):
		p.left = nil
		p.leave(nil, CauseNotJSON, p.merged)
		if now.blocker[0] == '[' && len(now.within)-now.blockedAt < len(p.Path) {
			p.Array = p.Path[:len(p.Path)-len(now.within)+now.blockedAt].String()
		}
		p.Changed = p.Changed || before.Exists
	case p.isDamaged():
		p.leave(nil, CauseChanged, p.merged)
	}
	p.merged, p.created = now.Value, false
}

// begin follows a change that has created the object for the value.
func (p *pathHistory) begin(c *Change, now sighting) {
	p.merged, p.created = now.Value, c.Role == Matching
	switch {
	case p.created && (now.Exists || p.Removed):
		p.left, p.Changed = nil, p.Changed || now.Exists
		p.leave(nil, CauseNoFormer, Value{})
	case !p.created && p.isBad(nil, now.Value) && now.Exists:
		p.leave(nil, CauseStillBad, Value{}) // as from a cache that was filled again
	}
}

// claim follows a matching change of the value.
func (p *pathHistory) claim(now Value) {
	p.Changed, p.Removed = true, p.Removed || !now.Exists
	if p.created {
		p.merged = now
		p.leave(nil, CauseNoFormer, Value{})
		return
	}
	if !p.isDamaged() {
		p.merged, p.undamaged = p.logged.Value, p.logged.text // with the field's newest TTL
	}
	p.diff(p.logged.Value, now, func(below jsonfield.Path, _, to Value) { p.noteBad(below, to) })
}

// repeat applies somebody else's change of the value to the merged value.
func (p *pathHistory) repeat(c *Change, now Value) {
	p.created = false
	if p.isDamaged() && c.increments() {
		s := sum{base: "0", before: "0", after: now.Text}
		if p.merged.Exists {
			s.base = p.merged.Text
		}
		if p.logged.Exists {
			s.before = p.logged.Text
		}
		if total, ok := s.resultOf(c.Command); ok {
			p.merged = Value{Exists: true, Text: string(total)}
			p.noteBad(nil, now)
			return
		}
	}

	// A request that has loaded the bad value may save it after another one has saved the good value.
	p.diff(p.logged.Value, now, func(below jsonfield.Path, from, to Value) {
		if p.isBad(below, to) && !p.isBad(below, from) {
			p.leave(below, CauseChanged, from)
		}
	})
	p.merged = p.rebase(p.logged.Value, now, func(below jsonfield.Path, saved, former Value) {
		if !sameText(saved, former) {
			p.leave(below, CauseChanged, former)
		}
	})
}

// returnsDamage reports whether a write only brings back bad values that a repair had removed, as
// the undo of that repair does.
func (p *pathHistory) returnsDamage(now Value) (returns bool) {
	returns = true
	p.diff(p.logged.Value, now, func(below jsonfield.Path, _, to Value) {
		_, changedSince := p.left[below.String()]
		returns = returns && p.isBad(below, to) && !changedSince
	})
	return returns
}

// leave notes a value that can't be repaired. Its first cause and former value stand.
func (p *pathHistory) leave(below jsonfield.Path, cause Cause, former Value) {
	if p.left == nil {
		p.left = map[string]leftMember{}
	}
	if _, known := p.left[below.String()]; !known {
		former.TTL = state.NoDeadline
		p.left[below.String()] = leftMember{below: slices.Clone(below), cause: cause, former: former}
	}
}

var badSeed = maphash.MakeSeed()

func hashOfBad(below jsonfield.Path, v Value) uint64 {
	v.TTL = state.NoDeadline
	return maphash.Comparable(badSeed, v) ^ maphash.String(badSeed, strings.Join(below, "\x00"))
}

func (p *pathHistory) noteBad(below jsonfield.Path, v Value) {
	if p.bad == nil {
		p.bad = map[uint64]bool{}
	}
	p.bad[hashOfBad(below, v)] = true
}

func (p *pathHistory) isBad(below jsonfield.Path, v Value) bool { return p.bad[hashOfBad(below, v)] }

// parse returns values at the path as the only members of objects, so that scalars and missing
// values compare as members do. It returns nil for the fields of a hash, unless all are objects.
func (p *pathHistory) parse(values ...Value) (objects []*jsonfield.Value) {
	p.memory.json.Reset()
	for _, v := range values {
		text := "{}"
		if v.Exists {
			text = wrapper + v.Text + "}"
		}
		isJSON := len(p.logged.within) > 0 || p.memory.json.Object(v.Text) != nil
		object := p.memory.json.Object(text)
		if object == nil || !isJSON {
			return nil
		}
		objects = append(objects, object)
	}
	return objects
}

// wrapper begins the objects of parse.
const wrapper = `{"":`

// diff calls f with each member in which two values at the path differ.
func (p *pathHistory) diff(from, to Value, f func(below jsonfield.Path, from, to Value)) {
	objects := p.parse(from, to)
	if objects == nil {
		f(nil, from, to)
		return
	}
	jsonfield.Diff(objects[0], objects[1], func(path jsonfield.Path, from, to *jsonfield.Value) {
		f(path[1:], memberValue(from.Text()), memberValue(to.Text()))
	})
}

// rebase is jsonfield.Rebase onto the merged value. onClash may be nil if loaded and saved are
// equal.
func (p *pathHistory) rebase(loaded, saved Value, onClash func(below jsonfield.Path, saved, former Value)) Value {
	if !p.isDamaged() {
		return saved
	}
	objects := p.parse(loaded, saved, p.merged)
	switch {
	case objects == nil && sameText(loaded, saved):
		return p.merged
	case objects == nil:
		onClash(nil, saved, p.merged)
		return saved
	}
	clash := func(path jsonfield.Path, saved, former *jsonfield.Value) {
		onClash(path[1:], memberValue(saved.Text()), memberValue(former.Text()))
	}
	text := string(jsonfield.Rebase(nil, objects[0], objects[1], objects[2], clash))
	if text == "{}" {
		return Value{}
	}
	return memberValue(text[len(wrapper) : len(text)-1])
}

// below returns a member of a value at the path.
func (p *pathHistory) below(v Value, path jsonfield.Path) Value {
	if v.TTL = state.NoDeadline; len(path) == 0 {
		return v
	}
	p.memory.json.Reset()
	return memberValue(p.memory.json.Object(v.Text).At(path).Text())
}
