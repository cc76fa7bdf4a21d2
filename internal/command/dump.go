package command

import (
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/rdb"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// planDump plans DUMP. It replies with the key's value in the format of an RDB file. The value is
// built from the effects that would rebuild the key.
func planDump(c *Ctx) {
	e, ok := c.Lookup(c.Args[1])
	if !ok {
		c.W.Null()
		return
	}
	d := dump{elements: e.Elements()}
	ks := c.Shards[c.ShardOf(c.Args[1])]
	ks.Rebuild(e, d.add)
	d.dropDue(c.Now)
	if d.v.Stream != nil {
		d.keepShown(ks.Stream(e))
	}
	l := c.Limits()
	c.W.Bulk(rdb.Append(make([]byte, 0, d.size+dumpFrame), d.value(), dumpForm(l.ValkeyDump), l.PlainDump))
}

// dumpFrame is enough for the type, the length and the footer of most payloads.
const dumpFrame = 32

// dumpForm returns the form of the payload for a Valkey or a Redis server.
func dumpForm(valkey bool) rdb.Form {
	if valkey {
		return rdb.Valkey
	}
	return rdb.Redis
}

// OtherDump converts a payload of DUMP from the form that Redis reads to the form that Valkey
// reads, or the other way round. It returns nil if both servers can read the payload.
func OtherDump(payload []byte) []byte {
	v, err := rdb.Decode(payload)
	if err != nil || v.Deadlines == nil {
		return nil
	}
	return rdb.Append(nil, &v, dumpForm(!rdb.IsValkey(payload)), false)
}

// Dump builds the RDB record of a key from the effects that rebuild the key (state.View.Rebuild).
// Use a new Dump for each key.
type Dump struct {
	Key      []byte
	Deadline int64 // unix milliseconds; 0: none
	d        dump
}

// Add adds an effect. It copies what it keeps.
func (d *Dump) Add(e *effect.Effect) {
	own := effect.Effect{Op: e.Op, Args: make([][]byte, len(e.Args))}
	for i, a := range e.Args {
		own.Args[i] = append([]byte{}, a...)
	}
	a := own.Args
	d.Key = a[e.Op.KeyAt()]
	switch {
	case e.Op == effect.PExpireAt:
		d.Deadline, _ = ParseInt(a[1])
	case e.Op == effect.Set && len(a) == 4: // key value PXAT ms
		d.Deadline, _ = ParseInt(a[3])
	}
	d.d.add(own)
}

// Value returns the value that the effects build.
func (d *Dump) Value() *rdb.Value { return d.d.value() }

// dump collects the effects that rebuild a key into an RDB value.
type dump struct {
	v      rdb.Value
	fields map[string]int // for a hash: the index of each field in v.Deadlines

	elements int      // of the value, if known: memory for them is allocated at once
	size     int      // roughly the bytes of the payload
	spare    [][]byte // memory for the fields of a stream's entries
}

// addItems adds elements of a collection. Each has width items.
func (d *dump) addItems(kind rdb.Kind, width int, items ...[]byte) {
	if d.v.Items == nil {
		d.v.Items = make([][]byte, 0, width*d.elements)
	}
	d.v.Kind, d.v.Items = kind, append(d.v.Items, items...)
}

// addEntry adds an entry of a stream. It copies the slice fields, but not its bytes.
func (d *dump) addEntry(id rdb.ID, fields [][]byte) {
	s, n := d.v.Stream, len(fields)
	if s.Entries == nil {
		s.Entries = make([]rdb.Entry, 0, d.elements)
	}
	if len(d.spare) < n {
		const most = 1024
		d.spare = make([][]byte, max(n, min(n*d.elements, most)))
	}
	copy(d.spare, fields)
	s.Entries, d.spare = append(s.Entries, rdb.Entry{ID: id, Fields: d.spare[:n:n]}), d.spare[n:]
}

// add adds an effect. The effects must be those that rebuild a single key.
func (d *dump) add(e effect.Effect) {
	a := e.Args[1:]
	for _, b := range a {
		d.size += 1 + len(b)
	}

	switch e.Op {
	case effect.Set:
		d.v = rdb.Value{Kind: rdb.String, Text: a[0]}
	case effect.RPush:
		d.addItems(rdb.List, 1, a...)
	case effect.SAdd:
		d.addItems(rdb.Set, 1, a...)
	case effect.HSet:
		d.addItems(rdb.Hash, 2, a...)
	case effect.HPExpireAt:
		d.addDeadlines(a)
	case effect.ZAdd:
		d.v.Scores = slices.Grow(d.v.Scores, max(0, d.elements-len(d.v.Scores)))
		for i := 0; i+1 < len(a); i += 2 {
			d.v.Scores = append(d.v.Scores, effectScore(a[i]))
			d.addItems(rdb.ZSet, 1, a[i+1])
		}
		d.size += 4 * len(a) // a score takes eight bytes
	case effect.XAdd, effect.XTrim, effect.XDel, effect.XSetID, effect.XGroup, effect.XClaim:
		d.addStream(e)
	}
}

// effectScore parses a score as effects spell it.
func effectScore(b []byte) float64 {
	if n, ok := ParseInt(b); ok {
		return float64(n)
	}
	score, _ := strconv.ParseFloat(string(b), 64)
	return score
}

// addDeadlines adds the effect HPEXPIREAT key ms FIELDS n field... a are its arguments after the
// key.
func (d *dump) addDeadlines(a [][]byte) {
	if d.fields == nil {
		d.fields = make(map[string]int, len(d.v.Items)/2)
		for i := 0; i < len(d.v.Items); i += 2 {
			d.fields[string(d.v.Items[i])] = i / 2
		}
		d.v.Deadlines = make([]int64, len(d.v.Items)/2)
	}
	ms, _ := ParseInt(a[0])
	for _, name := range a[3:] {
		d.v.Deadlines[d.fields[string(name)]] = ms
	}
}

func dumpID(b []byte) rdb.ID {
	id, _ := streamIDArg(b, 0)
	return rdb.ID(id)
}

// addStream adds an effect that rebuilds a part of a stream.
func (d *dump) addStream(e effect.Effect) {
	d.v.Kind = rdb.Stream
	if d.v.Stream == nil {
		d.v.Stream = &rdb.StreamValue{}
	}
	s, a := d.v.Stream, e.Args[1:]
	switch e.Op {
	case effect.XAdd:
		d.addEntry(dumpID(a[0]), a[1:])
	case effect.XTrim, effect.XDel:
		removePlaceholders(s, &e)
	case effect.XSetID:
		s.Last, s.Gone = dumpID(a[0]), dumpID(a[4])
		s.Added, _ = ParseInt(a[2])
	case effect.XGroup:
		a = a[1:] // skip the key
		if string(e.Args[0]) == "CREATE" {
			g := rdb.Group{Name: a[0], Last: dumpID(a[1])}
			g.Read, _ = ParseInt(a[3])
			s.Groups = append(s.Groups, g)
			return
		}
		g := &s.Groups[len(s.Groups)-1]
		g.Consumers = append(g.Consumers, rdb.Consumer{Name: a[1]})
	case effect.XClaim:
		g := &s.Groups[len(s.Groups)-1]
		k := &g.Consumers[len(g.Consumers)-1]
		n := len(a) - 8 // where the options begin
		ms, _ := ParseInt(a[n+1])
		count, _ := ParseInt(a[n+3])
		for _, id := range a[3:n] {
			k.Pending = append(k.Pending, rdb.Pending{ID: dumpID(id), Time: ms, Count: count})
		}
		k.Seen = max(k.Seen, ms)
	}
}

// keepShown copies when the consumers with the empty name were last seen. Effects don't have this
// time, and without it RESTORE would hide such a consumer.
func (d *dump) keepShown(s state.Stream) {
	for _, to := range d.v.Stream.Groups {
		g, _ := s.Group(to.Name)
		if x, ok := g.Consumer(nobody); ok {
			k := &to.Consumers[slices.IndexFunc(to.Consumers, func(k rdb.Consumer) bool { return len(k.Name) == 0 })]
			k.Seen = max(k.Seen, x.Seen())
		}
	}
}

// removePlaceholders applies an XTRIM or XDEL of a rebuild. These remove entries that only served
// to create an empty stream, or to make a deleted entry pending. XDEL only takes away the fields,
// so that value can close all gaps in one pass.
func removePlaceholders(s *rdb.StreamValue, e *effect.Effect) {
	find := func(id []byte) int {
		at, _ := slices.BinarySearchFunc(s.Entries, dumpID(id), compareEntry)
		return at
	}
	switch {
	case e.Op == effect.XDel:
		for _, id := range e.Args[1:] {
			s.Entries[find(id)].Fields = nil
		}
	case isWord(e.Args[1], "minid"): // XTRIM key MINID = id
		s.Entries = s.Entries[find(e.Args[3]):]
	default: // XTRIM key MAXLEN = 0
		s.Entries = nil
	}
}

func compareEntry(e rdb.Entry, id rdb.ID) int { return e.ID.Compare(id) }

// value returns the value after all effects have been added.
func (d *dump) value() *rdb.Value {
	if s := d.v.Stream; s != nil {
		s.Entries = slices.DeleteFunc(s.Entries, func(e rdb.Entry) bool { return e.Fields == nil })
		if len(s.Entries) > 0 {
			s.First = s.Entries[0].ID
		}
	}
	return &d.v
}

// dropDue removes the fields whose deadline has passed.
func (d *dump) dropDue(now int64) {
	n := 0
	for i, ms := range d.v.Deadlines {
		if ms > 0 && ms <= now {
			continue
		}
		d.v.Deadlines[n] = ms
		d.v.Items[2*n], d.v.Items[2*n+1] = d.v.Items[2*i], d.v.Items[2*i+1]
		n++
	}
	if d.v.Deadlines != nil {
		d.v.Deadlines, d.v.Items = d.v.Deadlines[:n], d.v.Items[:2*n]
	}
}
