package kevy

import "time"

// Entry is one entry of a stream.
type Entry struct {
	ID     string
	Fields []string // field and value in turn
}

// XAdd appends an entry to a stream and returns the entry's ID. fields are field and value in turn.
// With the id "*" the store chooses an ID.
func (c Commands) XAdd(key, id string, fields ...string) (string, error) {
	s, _, err := c.text("XADD", key, id, fields)
	return s, err
}

// XLen returns the number of entries in a stream.
func (c Commands) XLen(key string) (int64, error) { return c.integer("XLEN", key) }

// XRange returns up to count entries with IDs between from and to, both inclusive. "-" is the
// smallest ID and "+" the largest. "(" before an ID leaves that entry out.
func (c Commands) XRange(key, from, to string, count int64) ([]Entry, error) {
	return entries(c.list("XRANGE", key, from, to, "COUNT", count))
}

// XRevRange returns up to count entries with IDs between from and to, both inclusive, the newest
// first.
func (c Commands) XRevRange(key, from, to string, count int64) ([]Entry, error) {
	return entries(c.list("XREVRANGE", key, to, from, "COUNT", count))
}

// entries converts a reply with entries.
func entries(list []any, err error) ([]Entry, error) {
	var out []Entry
	for _, x := range list {
		pair, ok := x.([]any)
		if !ok || len(pair) != 2 {
			return nil, errReply
		}
		e := Entry{}
		e.ID, _ = pair[0].(string)
		fields, _ := pair[1].([]any)
		e.Fields = texts(fields)
		out = append(out, e)
	}
	return out, err
}

// XDel deletes entries of a stream and returns how many of them existed.
func (c Commands) XDel(key string, ids ...string) (int64, error) { return count(c, ids, "XDEL", key) }

// XTrim deletes the oldest entries of a stream until it has at most n. It returns how many it
// deleted.
func (c Commands) XTrim(key string, n int64) (int64, error) {
	return c.integer("XTRIM", key, "MAXLEN", n)
}

// XGroupCreate creates a consumer group for a stream, and the stream if there is none. The group
// begins after the entry from. "0" is the beginning of the stream and "$" its present end.
func (c Commands) XGroupCreate(key, group, from string) error {
	return c.done("XGROUP", "CREATE", key, group, from, "MKSTREAM")
}

// XGroupDestroy deletes a consumer group, and reports whether there was one.
func (c Commands) XGroupDestroy(key, group string) (bool, error) {
	return c.yes("XGROUP", "DESTROY", key, group)
}

// XReadGroup returns up to count entries that no consumer of the group has got yet. They are
// pending for this consumer until XAck.
func (c Commands) XReadGroup(key, group, consumer string, count int64) ([]Entry, error) {
	return entries(ofStream(c.list("XREADGROUP", "GROUP", group, consumer, "COUNT", count, "STREAMS", key, ">")))
}

// ofStream returns the entries in the reply of a command that reads several streams.
func ofStream(streams []any, err error) ([]any, error) {
	if len(streams) == 0 || err != nil {
		return nil, err
	}
	pair, _ := streams[0].([]any)
	if len(pair) != 2 {
		return nil, errReply
	}
	list, _ := pair[1].([]any)
	return list, nil
}

// XAck says that a consumer group is done with entries, and returns how many of them were pending.
func (c Commands) XAck(key, group string, ids ...string) (int64, error) {
	return count(c, ids, "XACK", key, group)
}

// Pending is an entry that a consumer has got and not acknowledged.
type Pending struct {
	ID         string
	Consumer   string
	Idle       time.Duration // since the consumer got the entry
	Deliveries int64
}

// XPending returns up to count pending entries of a consumer group, the oldest first.
func (c Commands) XPending(key, group string, count int64) ([]Pending, error) {
	list, err := c.list("XPENDING", key, group, "-", "+", count)
	var out []Pending
	for _, x := range list {
		item, _ := x.([]any)
		if len(item) != 4 {
			return nil, errReply
		}
		p := Pending{}
		p.ID, _ = item[0].(string)
		p.Consumer, _ = item[1].(string)
		idle, _ := item[2].(int64)
		p.Idle = time.Duration(idle) * time.Millisecond
		p.Deliveries, _ = item[3].(int64)
		out = append(out, p)
	}
	return out, err
}

// XAutoClaim transfers up to count pending entries to a consumer. It takes only entries that have
// been pending for at least idle. Use XAutoClaim to take over from a consumer that has crashed. It
// looks at entries from the ID start on. next is the start for the next call, or "0-0" at the end.
func (c Commands) XAutoClaim(
	key, group, consumer string, idle time.Duration, start string, count int64,
) (claimed []Entry, next string, err error) {
	reply, err := c.list("XAUTOCLAIM", key, group, consumer, idle.Milliseconds(), start, "COUNT", count)
	if err != nil {
		return nil, "", err
	}
	if len(reply) < 2 {
		return nil, "", errReply
	}
	next, _ = reply[0].(string)
	list, _ := reply[1].([]any)
	claimed, err = entries(list, nil)
	return claimed, next, err
}
