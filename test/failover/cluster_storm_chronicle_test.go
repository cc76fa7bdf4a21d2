package failover

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/group"
)

// The slots are divided into blocks. The chronicle has one key in the middle of each.
const (
	blocks    = 8
	blockSize = slot.Count / blocks
)

// blurMS is by how much the time of a frame may differ from the test's clock: each marker can raise
// the time of a log by a millisecond.
const blurMS = 10

var hashTags = sync.OnceValue(func() (tags []string) {
	tags = make([]string, slot.Count)
	for n, missing := 0, slot.Count; missing > 0; n++ {
		tag := "{" + strconv.Itoa(n) + "}"
		if s := slot.Of([]byte(tag)); tags[s] == "" {
			tags[s], missing = tag, missing-1
		}
	}
	return tags
})

// tagOf returns a hash tag of a slot.
func tagOf(s int) string { return hashTags()[s] }

func slotOfKey(block int) int { return block*blockSize + blockSize/2 }

func keyOfBlock(block int) string { return loadPrefix + tagOf(slotOfKey(block)) }

func onlySlot(s int) slot.Set { return slot.SetOf(slot.Range{First: s, Last: s}) }

// chronicle is all that a storm has done to a cluster. It says what each key was at any time, and
// which parts of the past a plan has given up.
type chronicle struct {
	changes [blocks][]change // of each key, oldest first
	batches []*batch
	moments []*moment
	lives   []*life
	losses  []loss

	archivedMS int64 // the archives of all groups have reached this time
}

func newChronicle() (c chronicle) {
	for i := range c.changes {
		c.changes[i] = []change{{version: new(version)}}
	}
	c.moments = []*moment{{}}
	return c
}

// version is a value of a key. An undo of its batch brings the former version back.
type version struct {
	value  string // "" if the key does not exist
	batch  *batch
	former *version
}

// change gives a key a version, at some time between two others.
type change struct {
	*version
	fromMS, toMS int64
}

// batch is some writes of a client with a name of its own.
type batch struct {
	client string
	since  *moment
	blocks []int
}

// moment is a time at which no key changes.
type moment struct {
	ms       int64
	versions [blocks]*version
	owners   map[*life]slot.Set
	// moving says that slots may move at that time. They then have both their owners.
	moving bool
}

// life is a group from its founding or its restore until it is forgotten. It has one history.
type life struct {
	*group.Group
	number int
	first  *life // with the same id: this one, unless the group was restored

	confirmed bool // it has been seen to serve all its slots

	// These are set at its end.
	endedMS    int64
	places     []string // from which its history can be restored, the best one last
	archivedMS int64    // its archive has certainly reached this time
	dark       slot.Set // the past of these slots in this group is lost, as a plan has said
}

func (l *life) String() string { return fmt.Sprintf("%s (life %d)", l.Name, l.number) }

// loss is the replacement of a group by a backup, or by empty nodes.
type loss struct {
	*life
	slots slot.Set // that the group or the backup had
	anew  slot.Set // that were then assigned, or began empty

	inMove bool // the backup may have been made during a move
}

func (c *chronicle) living() []*life {
	return slices.DeleteFunc(slices.Clone(c.lives), func(l *life) bool { return l.endedMS != 0 })
}

func (c *chronicle) present() *moment { return c.moments[len(c.moments)-1] }

func (c *chronicle) version(block int) *version {
	return c.changes[block][len(c.changes[block])-1].version
}

// set records that a key has got a version since a time.
func (c *chronicle) set(block int, v *version, since time.Time) {
	c.changes[block] = append(c.changes[block], change{v, since.UnixMilli(), time.Now().UnixMilli()})
}

// mark records a moment, with the owners of the last one.
func (c *chronicle) mark(moving bool) {
	time.Sleep(2 * blurMS * time.Millisecond)
	m := &moment{ms: time.Now().UnixMilli(), owners: maps.Clone(c.present().owners), moving: moving}
	for i := range m.versions {
		m.versions[i] = c.version(i)
	}
	c.moments = append(c.moments, m)
	time.Sleep(2 * blurMS * time.Millisecond)
}

// markRest records a moment after all moves have ended.
func (c *chronicle) markRest(owners map[*life]slot.Set) {
	for i := len(c.moments) - 1; c.moments[i].moving; i-- {
		for l, slots := range owners {
			c.moments[i].owners[l] = slots.Union(c.moments[i].owners[l])
		}
	}
	c.mark(false)
	c.present().owners = owners
}

// versionsAt returns the versions that a key can have had at a time.
func (c *chronicle) versionsAt(block int, ms int64) (possible []*version) {
	changes := c.changes[block]
	for i, x := range changes {
		if x.fromMS-blurMS <= ms && (i+1 == len(changes) || ms <= changes[i+1].toMS+blurMS) {
			possible = append(possible, x.version)
		}
	}
	return possible
}

// withValue returns the version that has a value, or nil.
func withValue(versions []*version, value string) *version {
	if i := slices.IndexFunc(versions, func(v *version) bool { return v.value == value }); i >= 0 {
		return versions[i]
	}
	return nil
}

// heldSince returns the slots that a group has had at any moment from a time on.
func (c *chronicle) heldSince(l *life, ms int64) (slots slot.Set) {
	for _, m := range c.moments {
		if m.ms >= ms {
			slots = slots.Union(m.owners[l])
		}
	}
	return slots
}

// causes returns the true reasons to refuse a question about some slots, as the words that the
// refusal must have. The question needs their state at a moment, or with onward also all later
// changes.
func (c *chronicle) causes(slots slot.Set, m *moment, onward bool) (words []string) {
	had := func(l *life) string { return "group " + l.Name + " had these keys until" }
	for _, l := range c.losses {
		if l.endedMS > m.ms && l.slots.Overlaps(&slots) {
			// The log of a restored group begins with the restore.
			words = append(words, had(l.life), "group "+l.Name+" did not have these keys at",
				"before everything that can be restored", "the log does not have the move from group")
			if l.inMove {
				words = append(words, "group "+l.Name+" was restored from a backup made during a move",
					"its history lacks the keys at that time")
			}
		}
		if l.endedMS > m.ms && l.anew.Overlaps(&slots) {
			words = append(words, "their slots were assigned then")
		}
	}

	// A forgotten group matters only to a question that needs its time. But once the way back is
	// broken, the refusal may name any such group on that way.
	broken := onward || words != nil || slices.ContainsFunc(c.lives, func(l *life) bool {
		return !l.dark.Intersect(slots).Intersect(m.owners[l]).Empty()
	})
	for _, l := range c.lives {
		if broken && !l.dark.Intersect(slots).Intersect(c.heldSince(l, m.ms)).Empty() {
			words = append(words, had(l))
		}
	}
	return words
}
