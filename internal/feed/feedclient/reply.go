package feedclient

import (
	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/oldvalue"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// Event is an event of FEED.FOLLOW, or a frame of FEED.READ. A frame has no Op.
type Event struct {
	log.Change

	Op, Reason string
	Key        []byte
	NamesDB    bool // the event has the field db
	Shard      int
	Generation uint64
	GroupLast  uint64 // offset of the last change of the group
	More       bool   // the transaction continues in the next reply
	// Old is what the change has replaced or removed. It is nil if the event does not say that.
	Old *oldvalue.Value
}

// Marker returns the marker of an event with the Op feed.OpMarker.
func (e *Event) Marker() (*slot.Marker, error) {
	logged, err := effect.FromArgv(e.Argv)
	if err != nil {
		return nil, err
	}
	return logged.Marker()
}

// Reply is a reply of FEED.FOLLOW.
type Reply struct {
	Position string
	Events   []Event

	memory
}

func readCursor(c *client.Conn) (at log.Cursor, err error) {
	if at.Generation, err = c.Uint(); err == nil {
		at.Offset, err = c.Uint()
	}
	return at, err
}

func readNumber[T int | int64 | uint32](c *client.Conn) (T, error) {
	n, err := c.Uint()
	return T(n), err
}

// readScan reads the reply of FEED.SCAN. With withDB, each command is in an array with its
// metadata.
func readScan(c *client.Conn, withDB bool, f func(argv [][]byte)) (got feed.Keys, err error) {
	if err = c.Tuple(4); err != nil {
		return got, err
	}
	if got.Cursor, err = readCursor(c); err != nil {
		return got, err
	}
	if got.Next, err = c.Bulk(); err != nil {
		return got, err
	}
	var m memory
	n, err := c.Array()
	for i := 0; i < n && err == nil; i++ {
		if withDB {
			if err = c.Tuple(2); err != nil {
				return got, err
			}
		}
		m.reuse()
		var argv [][]byte
		if argv, err = m.readArgv(c); err != nil {
			return got, err
		}
		f(argv)
		if withDB {
			err = m.readFields(c, new(Event))
		}
	}
	return got, err
}

// readFrames reads the reply of FEED.READ WITHMETA. With withSum, the reply's last part is the
// checksum of the frame before the next cursor.
func readFrames(c *client.Conn, shard int, withSum bool) (got Frames, err error) {
	parts := 3
	if withSum {
		parts = 4
	}
	if err = c.Tuple(parts); err != nil {
		return got, err
	}
	if got.Next, err = readCursor(c); err != nil {
		return got, err
	}
	var m memory
	n, err := c.Array()
	got.Frames = make([]Event, 0, min(max(n, 0), feed.Count(n)))
	for i := 0; i < n && err == nil; i++ {
		got.Frames = append(got.Frames, Event{Shard: shard, Generation: got.Next.Generation})
		err = m.readFrame(c, &got.Frames[i])
	}
	if err == nil && withSum {
		got.Sum, err = readNumber[uint32](c)
	}
	return got, err
}

// readFrame reads one frame of FEED.READ WITHMETA.
func (m *memory) readFrame(c *client.Conn, e *Event) (err error) {
	if err = c.Tuple(3); err != nil {
		return err
	}
	if e.Offset, err = c.Uint(); err != nil {
		return err
	}
	if e.Argv, err = m.readArgv(c); err != nil {
		return err
	}
	return m.readFields(c, e)
}

// Read reads the reply of FEED.FOLLOW, in place of an earlier one.
func (r *Reply) Read(c *client.Conn) error {
	n, err := r.readHead(c)
	if err != nil {
		return err
	}
	return r.readEvents(c, n)
}

// readHead reads the position, and returns the number of events.
func (r *Reply) readHead(c *client.Conn) (events int, err error) {
	r.reuse()
	r.Events = r.Events[:0]
	if err = c.Tuple(2); err != nil {
		return 0, err
	}
	if r.Position, err = r.readText(c); err != nil {
		return 0, err
	}
	return c.Array()
}

func (r *Reply) readEvents(c *client.Conn, n int) (err error) {
	for i := 0; i < n && err == nil; i++ {
		r.Events = append(r.Events, Event{})
		e := &r.Events[i]
		if err = r.readFields(c, e); i > 0 && e.Op == feed.OpChange && e.Generation == 0 {
			e.inherit(&r.Events[i-1])
		}
	}
	return err
}

// inherit gives a change the metadata that SHORTMETA has left out.
func (e *Event) inherit(previous *Event) {
	if previous.Generation == 0 { // the reply has no metadata
		return
	}
	key, argv, old, offset, more := e.Key, e.Argv, e.Old, e.Offset, e.More
	*e = *previous
	e.Key, e.Argv, e.Old, e.Offset, e.More = key, argv, old, offset, more
	if e.Group == e.GroupLast {
		e.Group, e.GroupLast = offset, offset
	}
}

// readFields reads an event, or the metadata of a frame.
func (m *memory) readFields(c *client.Conn, e *Event) error {
	n, err := c.Array()
	for i := 0; i < n/2 && err == nil; i++ {
		var name []byte
		if name, err = c.Borrow(); err == nil {
			err = m.readField(c, name, e)
		}
	}
	return err
}

func readOld(c *client.Conn) (*oldvalue.Value, error) {
	reply, err := c.Skip()
	if err != nil {
		return nil, err
	}
	return oldvalue.FromReply(reply)
}

// readField reads the value of one field. It skips that of an unknown name.
func (m *memory) readField(c *client.Conn, name []byte, e *Event) (err error) {
	switch string(name) {
	case "op":
		e.Op, err = m.readText(c)
	case "reason":
		e.Reason, err = m.readText(c)
	case "key":
		e.Key, err = m.readBytes(c)
	case "cmd":
		e.Argv, err = m.readArgv(c)
	case oldvalue.FieldOld:
		e.Old, err = readOld(c)
	case oldvalue.FieldOmitted:
		e.Old = new(oldvalue.Value)
		e.Old.Omitted, err = readNumber[int64](c)
	case "db":
		e.NamesDB = true
		e.DB, err = readNumber[int](c)
	case "shard":
		e.Shard, err = readNumber[int](c)
	case "generation":
		e.Generation, err = c.Uint()
	case "offset":
		e.Offset, err = c.Uint()
	case "time":
		e.TimeMS, err = readNumber[int64](c)
	case "cause":
		e.Cause, err = m.readText(c)
	case "user":
		e.User, err = m.readText(c)
	case "client":
		e.Client, err = m.readText(c)
	case "address":
		e.Address, err = m.readAddress(c)
	case "command":
		e.Command, err = m.readText(c)
	case "txn":
		e.Txn, err = c.Uint()
	case "sum":
		e.Sum, err = readNumber[uint32](c)
	case "more":
		e.More = true
		_, err = c.Uint()
	case "group":
		if err = c.Tuple(2); err == nil {
			e.Group, err = c.Uint()
		}
		if err == nil {
			e.GroupLast, err = c.Uint()
		}
	default:
		_, err = c.Skip()
	}
	return err
}

// readAddress reads the address of a client. Unlike readText, it remembers only the last one: the
// many addresses would push the names of commands and causes out of memory.texts.
func (m *memory) readAddress(c *client.Conn) (string, error) {
	b, err := c.Borrow()
	if m.address != string(b) {
		m.address = string(b)
	}
	return m.address, err
}
