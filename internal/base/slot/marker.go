package slot

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
)

// Channel is the channel of markers. A marker is logged as "PUBLISH __kevy__:slots <JSON>", which
// a Redis replica accepts.
const Channel = "__kevy__:slots"

// Event says what has happened to the slots of a marker.
type Event string

// The events. A move logs these, from top to bottom:
//
//	source      target        after an abort: source   target
//	            importing                     kept     abandoned
//	released                                           cleaned
//	            acquired
//	ceded
//	cleaned
//
// Two repairs have no other group. A group that is assigned slots without an owner logs importing
// and acquired. A group whose log is too old to have released some slots logs ceded and cleaned.
const (
	Joined    Event = "joined"    // the group has become part of a cluster, with these slots
	Importing Event = "importing" // the keys are being copied here, and are hidden
	Released  Event = "released"  // the keys do not change any more; commands wait
	Acquired  Event = "acquired"  // the group has all keys, and serves the slots
	Ceded     Event = "ceded"     // the target serves the slots; the keys here are being deleted
	Kept      Event = "kept"      // the group serves the released slots again
	Abandoned Event = "abandoned" // the import has ended; the copied keys are being deleted
	Cleaned   Event = "cleaned"   // the keys of the slots are deleted
)

var events = []Event{Joined, Importing, Released, Acquired, Ceded, Kept, Abandoned, Cleaned}

// Marker records in a replica group's log which slots the group has. It is one group of frames,
// with the same frame on every shard. A replica group takes part in one move at a time, so the
// newest marker has the whole state. A Marker is never changed in place.
type Marker struct {
	Event Event  `json:"event"`
	Move  uint64 `json:"move,omitzero"`  // the number of the move; it grows within a cluster
	Slots Set    `json:"slots"`          // that the event concerns
	Other string `json:"other,omitzero"` // the name of the move's other group
	// OtherID is the id of that group, as GroupID is that of this one.
	OtherID string `json:"other_id,omitzero"`
	// TimeMS is the time of the marker's frames, in unix ms. The engine sets it when it logs them.
	TimeMS int64 `json:"time_ms,omitzero"`
	// Cursors are those of the source's shards right after its marker Released. Only in Acquired.
	Cursors []string `json:"cursors,omitzero"`

	Cluster string `json:"cluster"` // the id of the cluster
	Group   string `json:"group"`   // the name of this group
	Owned   Set    `json:"owned"`   // the slots that the group serves from here on
	// GroupID is the id of this group. Only a log of the format with commands has ids in its markers:
	// an older kevy would drop them.
	GroupID string `json:"group_id,omitzero"`
	// Arrivals says where earlier states of the keys are. The oldest is first.
	Arrivals []Arrival `json:"arrivals,omitzero"`
}

// GroupID returns the id of the replica group whose logs have a hash seed. The seed is drawn for
// the group's first log, and its replicas, archives and restored directories keep it. So a
// recovered or restored group has its old id, and a new group of the same name has another one.
func GroupID(seed uint64) string {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(nil, seed))
	return fmt.Sprintf("%x", sum[:8])
}

// Arrival records that a group has acquired slots.
type Arrival struct {
	Move   uint64 `json:"move"`
	Slots  Set    `json:"slots"`
	From   string `json:"from"`             // the name of the source; empty if no move has brought the slots
	FromID string `json:"from_id,omitzero"` // its id, if that is known
	TimeMS int64  `json:"time_ms"`          // of the marker Acquired
}

// maxArrivals limits the size of a marker. Older arrivals are dropped.
const maxArrivals = 256

// Next returns the marker that follows m when an event of a move happens at the given time. The
// caller adds the cursors of Acquired.
func (m *Marker) Next(event Event, move uint64, slots Set, other string, timeMS int64) *Marker {
	next := &Marker{
		Event: event, Move: move, Slots: slots, Other: other,
		Cluster: m.Cluster, Group: m.Group, GroupID: m.GroupID, Owned: m.Owned, Arrivals: m.Arrivals,
	}
	switch event {
	case Released, Ceded:
		next.Owned = m.Owned.Without(slots)
	case Kept:
		next.Owned = m.Owned.Union(slots)
	case Acquired:
		next.Owned = m.Owned.Union(slots)
		earlier := m.Arrivals[max(0, len(m.Arrivals)-maxArrivals+1):]
		next.Arrivals = append(slices.Clip(earlier), Arrival{Move: move, Slots: slots, From: other, TimeMS: timeMS})
	default:
	}
	return next
}

// HasIDs reports whether the marker has the ids of groups.
func (m *Marker) HasIDs() bool { return m.GroupID != "" }

// Logged returns the marker as a group logs it at a time. An empty groupID removes all ids.
func (m *Marker) Logged(timeMS int64, groupID string) *Marker {
	logged := *m
	logged.TimeMS, logged.GroupID, logged.Arrivals = timeMS, groupID, slices.Clone(m.Arrivals)
	for i := range logged.Arrivals {
		a := &logged.Arrivals[i]
		if a.TimeMS == 0 {
			a.TimeMS = timeMS
		}
		switch {
		case groupID == "":
			a.FromID = ""
		case m.Event == Acquired && a.Move == m.Move:
			a.FromID = m.OtherID
		}
	}
	if groupID == "" {
		logged.OtherID = ""
	}
	return &logged
}

// Complete returns the slots of which the group has all keys.
func (m *Marker) Complete() Set {
	if m.Event == Released {
		return m.Owned.Union(m.Slots)
	}
	return m.Owned
}

// ArrivedMS returns when a slot last came to the group, or 0 if it was there at first. If the
// marker has dropped that arrival, the result is a later time.
func (m *Marker) ArrivedMS(slot int) int64 {
	for i := len(m.Arrivals) - 1; i >= 0; i-- {
		if a := &m.Arrivals[i]; a.Slots.Has(slot) || i == 0 && !m.HasAllArrivals() {
			return a.TimeMS
		}
	}
	return 0
}

// Holds reports whether commands for a slot have to wait for the end of a move.
func (m *Marker) Holds(slot int) bool { return m.Event == Released && m.Slots.Has(slot) }

// Moving reports whether the group may have keys of slots that it does not serve. These are the
// keys of m.Slots.
func (m *Marker) Moving() bool {
	return m.Event == Importing || m.Event == Released || m.Event == Ceded || m.Event == Abandoned
}

// Encode returns the message of m's frame.
func (m *Marker) Encode() []byte {
	text, _ := json.Marshal(m) // no field can fail
	return text
}

// DecodeMarker parses the message of a marker's frame. It refuses an event that it does not know.
func DecodeMarker(text []byte) (*Marker, error) {
	var m Marker
	if err := json.Unmarshal(text, &m); err != nil {
		return nil, fmt.Errorf("marker of slots: %w", err)
	}
	if !slices.Contains(events, m.Event) {
		return nil, fmt.Errorf("marker of slots: unknown event %.40q", m.Event)
	}
	return &m, nil
}

// HasAllArrivals reports whether no arrival can have been dropped from the marker.
func (m *Marker) HasAllArrivals() bool { return len(m.Arrivals) < maxArrivals }
