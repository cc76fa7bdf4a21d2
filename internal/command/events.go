package command

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/trait"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// EventClass is a class of keyspace notifications, or a set of them.
type EventClass uint32

// The classes of notify-keyspace-events.
const (
	EventKeyspace EventClass = 1 << iota // K: to __keyspace@<db>__:<key>
	EventKeyevent                        // E: to __keyevent@<db>__:<event>
	EventGeneric
	EventString
	EventList
	EventSet
	EventHash
	EventZSet
	EventExpired
	EventEvicted
	EventStream
	EventMiss
	EventNew
	EventModule
	EventArray       // a: kevy has no arrays
	EventOverwritten // o: a key got a new value
	EventTypeChanged // c: and it has another type
	EventFieldsOfKey // S to V: the fields of hashes, to four kinds of channels
	EventFieldsOfEvent
	EventField
	EventFieldsOfBoth
)

// EventWays are the ways to publish events. The other classes are those of the events.
const EventWays = EventKeyspace | EventKeyevent | EventFieldWays

// EventFieldWays are the ways that publish the fields of hashes.
const EventFieldWays = EventFieldsOfKey | EventFieldsOfEvent | EventField | EventFieldsOfBoth

// eventLetters has the letters of notify-keyspace-events, in the order of the constants.
const eventLetters = "KEg$lshzxetmndaocSTIV"

// ParseEventClasses parses a value of notify-keyspace-events in the form that CONFIG GET shows.
func ParseEventClasses(s string) (c EventClass) {
	for _, r := range s {
		if r == 'A' {
			c |= ParseEventClasses("g$lshzxetd")
		} else if i := strings.IndexRune(eventLetters, r); i >= 0 {
			c |= 1 << i
		}
	}
	return c
}

// Touch is the effect of a command on one key, with what a notification needs to know: the command,
// and whether the key existed before and after. Key is a copy.
type Touch struct {
	Cmd             *Command
	Op              effect.Op
	Word            string // first argument of XGROUP
	Event           string // name that the planner gave the event, or ""
	DB              int    // database of the key
	Key             string
	Before, After   bool
	From, To        state.Type // types before and after
	Fields          string     // of a hash, as AppendField writes them
	Expired, Evicts bool
	NewConsumer     bool // an XCLAIM that creates its consumer
	SetsDeadline    bool // a SET that gives the key a deadline it did not have
	DropsDeadline   bool // an INCREX that removes the key's deadline
}

// Event is one keyspace notification.
type Event struct {
	Class EventClass
	Name  string
	Key   string
	DB    int // database of the key
	// Fields are the fields of a hash that the event concerns, as AppendField writes them.
	Fields string
}

// AppendField appends a field to a list as Redis publishes them, such as 1:a,3:b|c.
func AppendField(list, field []byte) []byte {
	if len(list) > 0 {
		list = append(list, ',')
	}
	list = strconv.AppendInt(list, int64(len(field)), 10)
	return append(append(list, ':'), field...)
}

// EachField calls fn with the fields of an event.
func (ev *Event) EachField(fn func(field string)) {
	for rest := ev.Fields; rest != ""; {
		size, after, _ := strings.Cut(rest, ":")
		n, err := strconv.Atoi(size)
		if err != nil || n > len(after) {
			return // not reached: AppendField has written the list
		}
		fn(after[:n])
		rest = strings.TrimPrefix(after[n:], ",")
	}
}

// fieldsOf returns the fields of a hash that an effect concerns.
func fieldsOf(e *effect.Effect) string {
	if e.Op.Traits().Type != trait.Hash {
		return ""
	}
	var list []byte
	for i, step := e.Op.NamesAt(); step > 0 && i < len(e.Args); i += step {
		list = AppendField(list, e.Args[i])
	}
	return string(list)
}

// NoteFields notes the fields of a hash that the effect e concerns.
func (t *Touch) NoteFields(e *effect.Effect) { t.Fields = fieldsOf(e) }

// events is the part of a command's row that says what it notifies. With the zero value, each
// effect sends its own event: see eventOf.
type events struct {
	// The event for all effects. A Del then means that the command has removed the last element,
	// unless it stores a result or makes a key.
	class EventClass
	name  string

	source string // the event of the place that a key leaves
	traits eventTraits
}

type eventTraits uint16

const (
	setsValue     eventTraits = 1 << iota // it gives a key a new value, whatever the key had
	storesResult                          // the same, but without a result it removes the key and sends "del"
	makesKey                              // the same, and Redis sends "new" even if the key existed
	alsoReads                             // it is a write for which Redis counts missing keys as misses
	pushesFirst                           // it sends the push event before the pop event
	aboutDeadline                         // a changed deadline is its purpose, and so an event
	aboutPosition                         // the same for the last ID of a stream or a consumer group
	trimsStream                           // the entries that it deletes count as trimmed
	hasNoConsumer                         // assigning pending entries creates no consumer
	silent                                // it has no event
)

// by reports whether a command with one of the traits has made the touch.
func (t *Touch) by(traits eventTraits) bool { return t.Cmd != nil && t.Cmd.events.traits&traits != 0 }

// overwritten sends the events for a key that had a value before the command. old is the type of
// that value, or TypeNone.
func (t *Touch) overwritten(old state.Type, fn func(Event)) {
	if old == state.TypeNone || !t.After || !t.by(setsValue|storesResult|makesKey) {
		return
	}
	fn(Event{Class: EventOverwritten, Name: "overwritten", Key: t.Key, DB: t.DB})
	if old != t.To {
		fn(Event{Class: EventTypeChanged, Name: "type_changed", Key: t.Key, DB: t.DB})
	}
}

// Reads reports whether keys that the command does not find count as misses.
func (c *Ctx) Reads() bool {
	return c.Cmd.Flags&ReadOnly != 0 || c.Cmd.events.traits&alsoReads != 0 ||
		(c.Cmd.Name == "set" && slices.ContainsFunc(c.Args[1:], func(arg []byte) bool { return isWord(arg, "get") }))
}

// Events calls fn with the notifications of one command, in Redis's order. REQUIRES: SortTouches
// has ordered the touches.
func Events(touches []Touch, fn func(Event)) {
	var from *Touch // the old place of a RENAME or MOVE, until its event was sent
	if len(touches) > 0 && leaves(&touches[0]) != "" {
		from, touches = &touches[0], touches[1:]
	}

	var last Event
	type place struct {
		db  int
		key string
	}
	seen := make(map[place]bool, 4)      // keys whose event "new" was sent or is not needed
	old := make(map[place]state.Type, 4) // types before the command, until the events about them were sent
	for i := range touches {
		t := &touches[i]
		at := place{t.DB, t.Key}
		if _, again := old[at]; !again {
			old[at] = t.From
		}
		if t.Op == effect.Del && !t.Expired && !t.Evicts && touchedLater(touches[i+1:], t) {
			seen[at] = t.Before && t.Cmd != nil && !t.by(makesKey)
			continue // this removal only makes room for a new value, so it has no event
		}

		if t.After && !seen[at] && (!t.Before || t.by(makesKey)) {
			fn(Event{Class: EventNew, Name: "new", Key: t.Key, DB: t.DB})
		}
		if from != nil {
			fn(Event{Class: EventGeneric, Name: leaves(from), Key: from.Key, DB: from.DB})
			from = nil
		}

		seen[at] = true
		class, name := t.event()
		moved := t.by(makesKey)
		if !moved {
			t.overwritten(old[at], fn)
		}
		if class != EventHash {
			t.Fields = "" // such as RENAME of a hash
		}
		if ev := (Event{class, name, t.Key, t.DB, t.Fields}); name != "" && (ev != last || t.Op == effect.MSet) {
			fn(ev)
			last = ev
		}
		if moved {
			t.overwritten(old[at], fn)
		}
		old[at] = state.TypeNone
		if t.SetsDeadline {
			fn(Event{Class: EventGeneric, Name: "expire", Key: t.Key, DB: t.DB})
		}
		if t.DropsDeadline {
			fn(Event{Class: EventGeneric, Name: "persist", Key: t.Key, DB: t.DB})
		}

		// A command that removes the last element of a value also removes the key.
		if t.Before && !t.After && name != "del" && !t.Expired && !t.Evicts ||
			t.Expired && t.Op == effect.HDel && !t.After {
			fn(Event{Class: EventGeneric, Name: "del", Key: t.Key, DB: t.DB})
		}
	}
}

// SortTouches sorts the touches of one command into the order in which Redis sends their
// notifications. It may change the slice.
func SortTouches(touches []Touch) {
	n := len(touches)
	if n < 2 || touches[0].Cmd == nil {
		return
	}
	switch {
	case leaves(&touches[n-1]) != "": // the old place first
		last := touches[n-1]
		copy(touches[1:], touches)
		touches[0] = last
	case touches[0].by(pushesFirst):
		pop := slices.IndexFunc(touches, func(t Touch) bool { return t.Op == effect.LPop || t.Op == effect.RPop })
		if pop >= 0 {
			first := touches[pop]
			copy(touches[pop:], touches[pop+1:])
			touches[n-1] = first
		}
	}
}

// leaves returns the event of a touch that removes a key from its old place, because a RENAME or
// MOVE has given it another one. For all other touches it returns "".
func leaves(t *Touch) string {
	if t.Op != effect.Del || t.Cmd == nil || t.Expired {
		return ""
	}
	return t.Cmd.events.source
}

// touchedLater reports whether one of the touches is about the key of t.
func touchedLater(touches []Touch, t *Touch) bool {
	for i := range touches {
		if touches[i].Key == t.Key && touches[i].DB == t.DB {
			return true
		}
	}
	return false
}

// eventName is the class and the name of an event.
type eventName struct {
	Class EventClass
	Name  string
}

// eventOf has the event of each effect, for commands whose row names none.
//
//exhaustive:enforce
var eventOf = map[effect.Op]eventName{
	effect.Set: {EventString, "set"}, effect.MSet: {EventString, "set"},
	effect.Append: {EventString, "append"}, effect.SetRange: {EventString, "setrange"},
	effect.Del:   {EventGeneric, "del"},
	effect.LPush: {EventList, "lpush"}, effect.RPush: {EventList, "rpush"},
	effect.LPop: {EventList, "lpop"}, effect.RPop: {EventList, "rpop"},
	effect.LSet: {EventList, "lset"}, effect.LInsert: {EventList, "linsert"},
	effect.LRem: {EventList, "lrem"}, effect.LTrim: {EventList, "ltrim"},
	effect.HSet: {EventHash, "hset"}, effect.HDel: {EventHash, "hdel"},
	effect.HPExpireAt: {EventHash, "hexpire"}, effect.HPersist: {EventHash, "hpersist"},
	effect.SAdd: {EventSet, "sadd"}, effect.SRem: {EventSet, "srem"},
	effect.ZAdd: {EventZSet, "zadd"}, effect.ZRem: {EventZSet, "zrem"},
	effect.XAdd: {EventStream, "xadd"}, effect.XDel: {EventStream, "xdel"},
	effect.XTrim: {EventStream, "xtrim"},

	// The events of these depend on the command.
	effect.PExpireAt: {}, effect.Persist: {}, effect.SetBit: {}, effect.BitField: {}, effect.PFAdd: {},
	effect.XSetID: {}, effect.XGroup: {}, effect.XClaim: {},

	// These have no event.
	effect.Invalid: {}, effect.FlushAll: {}, effect.FlushDB: {}, effect.SwapDB: {}, effect.Function: {},
	effect.XAck: {}, effect.XCfgSet: {}, effect.XIDMPRecord: {}, effect.Marker: {}, effect.CopyMark: {},
}

// event returns the class and the name of the effect's event. The name is empty if Redis sends
// none.
func (t *Touch) event() (EventClass, string) {
	switch {
	case t.Expired && t.Op == effect.HDel:
		return EventHash, "hexpired"
	case t.Expired:
		return EventExpired, "expired"
	case t.Evicts:
		return EventEvicted, "evicted"
	case t.Cmd == nil || t.by(silent):
		return 0, ""
	}
	if t.Event != "" {
		return t.named()
	}
	if own := &t.Cmd.events; own.name != "" && (t.Op != effect.Del || !t.by(storesResult|makesKey)) {
		if t.Op == effect.HPExpireAt || (t.Op == effect.PExpireAt && !t.by(makesKey)) {
			return 0, "" // the command keeps a deadline that existed before
		}
		return own.class, own.name
	}
	switch t.Op {
	case effect.PExpireAt, effect.Persist:
		return t.deadlineEvent()
	case effect.XClaim:
		if t.NewConsumer && !t.by(hasNoConsumer) {
			return EventStream, "xgroup-createconsumer"
		}
		return 0, ""
	case effect.XDel:
		if t.by(trimsStream) {
			return EventStream, "xtrim" // a trim with ACKED has left entries before this one
		}
	case effect.XSetID:
		if t.by(aboutPosition) {
			return EventStream, "xsetid"
		}
		return 0, ""
	case effect.XGroup:
		if t.Word == "SETID" && !t.by(aboutPosition) {
			return 0, "" // a read advanced the group's position
		}
		return EventStream, "xgroup-" + ascii.Lower(t.Word)
	}
	ev := eventOf[t.Op]
	return ev.Class, ev.Name
}

// deadlineEvent returns the event for setting or removing a deadline. Only commands whose purpose
// is the deadline send it.
func (t *Touch) deadlineEvent() (EventClass, string) {
	switch {
	case !t.by(aboutDeadline):
		return 0, ""
	case t.Op == effect.Persist:
		return EventGeneric, "persist"
	}
	return EventGeneric, "expire"
}

// named returns the event with the planner's name. Its class is that of the effect.
func (t *Touch) named() (EventClass, string) {
	if t.Op == effect.Del {
		return namedRemoval[t.Event], t.Event
	}
	return eventOf[t.Op].Class, t.Event
}

// namedRemoval has the classes of events that planners name when a whole key is removed.
var namedRemoval = map[string]EventClass{
	"zpopmin": EventZSet, "zpopmax": EventZSet, "zincr": EventZSet,
}

// nameEvent names the event of the planned effects. Planners call it if the command's name does not
// imply the event.
func (c *Ctx) nameEvent(name string) {
	for i := range c.planned {
		c.planned[i].Event = name
	}
}
