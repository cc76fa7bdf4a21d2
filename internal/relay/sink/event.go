package sink

// Op is the kind of an event.
type Op string

// Events about one key.
const (
	OpChange   Op = "change"   // Changes, Keys: an effect on the key
	OpPut      Op = "put"      // Documents: the whole key
	OpDelete   Op = "delete"   // Documents: the key does not exist, or is a stream
	OpMessage  Op = "message"  // Outbox: an entry that was added to the stream
	OpRejected Op = "rejected" // in place of an event that was too large, or that the sink refused
)

// Events about many keys. A sink with partitions sends them to each one.
const (
	OpReset    Op = "reset"    // the keys of DB are gone; of all databases, if DB is NoDB
	OpSweep    Op = "sweep"    // Documents: a copy has ended, and documents of another Epoch are gone
	OpGap      Op = "gap"      // changes are missing; not with Documents
	OpRollback Op = "rollback" // a failover has lost changes that were sent; not with Documents
)

// HasKey reports whether an event of this kind is about one key.
func (op Op) HasKey() bool {
	return op == OpChange || op == OpPut || op == OpDelete || op == OpMessage || op == OpRejected
}

// NoDB is the database of an event that does not concern a single one.
const NoDB = -1

// Event is what the relay sends. JSON is the whole event. The other fields repeat parts of it, for
// sinks that have columns, record keys or headers.
type Event struct {
	JSON []byte // one object on one line, without the line's end; valid UTF-8 without NUL

	ID     []byte // ASCII: letters, digits and "-"; the same each time a change is sent
	Op     Op
	DB     int
	Key    []byte // any bytes, also none
	TimeMS int64  // when the change was written; for other events, when the relay made the event

	Document Document // of OpPut; OpSweep has only the Epoch
	Message  Message  // of OpMessage
	Reason   string   // of OpRejected
}

// Document is a whole key. One commit can have several events for a key, and the last one counts.
// After OpRejected a table or an index must not keep an older document of the key.
type Document struct {
	Type      string // string, hash, list, set or zset
	Value     []byte // JSON
	ExpiresMS int64  // Unix time of the key's expiry, or 0. The sink must not act on it.
	Epoch     int64  // identifies the newest copy that had begun when the document was read
}

// Message is an entry of an outbox. Key and Value are nil if the entry lacks the field.
type Message struct {
	Topic      string // empty: the sink's own topic
	Key, Value []byte
	Headers    []Header // the entry's other fields
}

// Header is a field of an outbox entry. Name and Value may be any bytes.
type Header struct{ Name, Value []byte }

// AboutMany reports whether an event concerns many keys and names none, as a reset or a sweep does.
func AboutMany(e Event) bool { return !e.Op.HasKey() }
