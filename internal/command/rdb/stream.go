package rdb

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
)

// The format of a stream's value follows. Numbers are written like lengths unless a size is given.
//
//	stream   = number of nodes | nodes | entries | last ID
//	         | [first ID | greatest deleted ID | entries added]
//	         | number of groups | groups | [producers]
//	node     = ID as a string of 16 bytes, big-endian | listpack as a string
//	group    = name | last ID | [entries read]
//	         | pending: number, of each ID (16 bytes), time (8), deliveries
//	         | number of consumers | consumers | [returned by XNACK: number, IDs (16 bytes each)]
//	consumer = name | seen (8) | [active (8)] | pending: number, IDs (16 bytes each)
//	producers = seconds for which IDs are remembered | how many | number of producers, of each
//	            a name, the number of its IDs and for each the ID that it gave and that of the
//	            entry | IDs ever added | and refused
//
// An ID is two numbers. The parts in brackets came with version 2 of the type (active: 3,
// producers: 4, returned by XNACK: 5). The reader skips the data of producers.
// Files of real servers sometimes have wrong counts of entries, and servers load them anyway. So
// the reader counts the entries itself. The format of a node's listpack:
//
//	listpack = live entries | deleted ones | n, number of names | n names | 0 | entries
//	entry    = flags | ms and number, relative to the node's ID | values if the names are those of
//	           the node, else number of names, alternating names and values
//	         | number of elements
const (
	entryDeleted = 1
	entrySame    = 2 // the entry has the names of the node

	nodeEntries = 100
	nodeBytes   = 4096
)

func (r *reader) id() ID { return ID{r.length(), r.length()} }

// rawID reads an ID of 16 bytes.
func (r *reader) rawID() (id ID) {
	if b := r.take(16); b != nil {
		id = ID{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}
	}
	return id
}

func (r *reader) stream(t byte) *StreamValue {
	s := &StreamValue{}
	for n := r.count(2); n > 0 && !r.bad; n-- {
		r.cutStream(s)
		r.node(s)
	}
	r.length() // number of entries
	s.Last = r.id()
	s.Added = int64(s.passed + len(s.Entries))

	if t == typeStream {
		if len(s.Entries) > 0 && s.passed == 0 {
			s.First = s.Entries[0].ID
		}
	} else {
		s.First, s.Gone = r.id(), r.id()
		s.Added = r.signed()
	}
	if s.Added < 0 {
		r.fail()
	}

	if n := len(s.Entries); n > 0 {
		s.Added = max(s.Added, int64(s.passed+n))
		if last := s.Entries[n-1].ID; s.Last.Less(last) {
			s.Last = last
		}
	}

	names := map[string]bool{}
	for n := r.count(5); n > 0 && !r.bad; n-- {
		g := r.group(t, s)
		if names[string(g.Name)] {
			r.fail()
		}
		names[string(g.Name)] = true
		s.Groups = append(s.Groups, g)
	}
	if t >= typeStream4 {
		r.producers()
	}
	return s
}

// producers skips the data about a stream's idempotent producers.
func (r *reader) producers() {
	r.length()
	r.length()
	for n := r.count(2); n > 0 && !r.bad; n-- {
		r.text()
		for k := r.count(3); k > 0 && !r.bad; k-- {
			r.text()
			r.id()
		}
	}
	r.length()
	r.length()
}

// node reads a node's entries.
func (r *reader) node(s *StreamValue) {
	key := reader{b: r.text()}
	base := key.rawID()
	p := openListpack(r.text())
	if key.bad || len(key.b) > 0 {
		r.fail()
	}
	live := p.nextNumber()
	p.nextNumber() // deleted entries
	names := p.nextTexts(nil, p.nextCount())
	if p.nextNumber() != 0 {
		p.fail()
	}

	// The fields of all entries share one slice. Its size is a guess, because live may be wrong.
	all := make([][]byte, 0, min(2*len(names)*int(min(uint64(live), nodeEntries)), len(p.b)))
	for p.more() {
		flags := p.nextNumber()
		id := ID{base.Ms + uint64(p.nextNumber()), base.Seq + uint64(p.nextNumber())}
		start := len(all)
		if flags&entrySame == 0 {
			all = p.nextTexts(all, 2*p.nextCount())
		} else {
			for _, name := range names {
				all = append(all, name, p.nextText())
			}
		}
		p.nextNumber() // number of elements, which is for reading backwards
		if flags&entryDeleted != 0 {
			all = all[:start]
			continue
		}

		last := ID{}
		if n := len(s.Entries); n > 0 {
			last = s.Entries[n-1].ID
		}
		if !last.Less(id) || len(all) == start {
			p.fail()
		}
		s.Entries = append(s.Entries, Entry{ID: id, Fields: slices.Clip(all[start:])})
	}
	if p.bad {
		r.fail()
	}
}

// nextCount reads the number of fields that follow. A number that cannot be right is refused.
func (p *listpackReader) nextCount() int {
	n := p.nextNumber()
	if n < 0 || n > int64(len(p.b)) {
		p.fail()
		return 0
	}
	return int(n)
}

// nextTexts appends the next n elements to dst.
func (p *listpackReader) nextTexts(dst [][]byte, n int) [][]byte {
	for ; n > 0 && !p.bad; n-- {
		dst = append(dst, p.nextText())
	}
	return dst
}

// readUpTo returns how many entries were ever added up to an ID, or -1 if this cannot be
// determined. REQUIRES: entries were deleted only at the beginning.
func (s *StreamValue) readUpTo(id ID) int64 {
	n := int64(s.passed + len(s.Entries))
	switch {
	case s.Added == 0:
		return 0
	case n == 0 && !s.Last.Less(id), id == s.Last:
		return s.Added
	case s.Last.Less(id):
		return -1
	case id.Less(s.First):
		return s.Added - n
	case id == s.First:
		return s.Added - n + 1
	}
	return -1
}

func (r *reader) group(t byte, s *StreamValue) (g Group) {
	g.Name, g.Last = r.text(), r.id()
	g.Read = -1
	if t != typeStream {
		g.Read = r.signed()
	} else {
		g.Read = s.readUpTo(g.Last)
	}
	if g.Read < -1 {
		r.fail()
	}

	pending := map[ID]Pending{}
	for n := r.count(25); n > 0 && !r.bad; n-- {
		p := Pending{ID: r.rawID(), Time: int64(r.uint64()), Count: r.signed()}
		pending[p.ID] = p
	}

	names := map[string]bool{}
	for n := r.count(10); n > 0 && !r.bad; n-- {
		c := Consumer{Name: r.text(), Seen: int64(r.uint64())}
		c.Active = c.Seen
		if t >= typeStream3 {
			c.Active = int64(r.uint64())
		}
		if names[string(c.Name)] {
			r.fail()
		}
		names[string(c.Name)] = true
		for k := r.count(16); k > 0 && !r.bad; k-- {
			p, ok := pending[r.rawID()]
			if !ok { // not pending, or already read for another consumer
				r.fail()
			}
			delete(pending, p.ID)
			c.Pending = append(c.Pending, p)
		}
		g.Consumers = append(g.Consumers, c)
	}

	if t == typeStream5 {
		for n := r.count(16); n > 0 && !r.bad; n-- {
			r.rawID()
		}
	}
	g.adopt(pending)
	return g
}

// adopt gives the pending entries that belong to no consumer to a consumer with an empty name.
// XPENDING shows them so.
func (g *Group) adopt(pending map[ID]Pending) {
	if len(pending) == 0 {
		return
	}
	i := slices.IndexFunc(g.Consumers, func(c Consumer) bool { return len(c.Name) == 0 })
	if i < 0 {
		i = len(g.Consumers)
		g.Consumers = append(g.Consumers, Consumer{Name: []byte{}})
	}
	c := &g.Consumers[i]
	c.Pending = slices.AppendSeq(c.Pending, maps.Values(pending))
	slices.SortFunc(c.Pending, func(a, b Pending) int {
		return cmp.Or(cmp.Compare(a.ID.Ms, b.ID.Ms), cmp.Compare(a.ID.Seq, b.ID.Seq))
	})
}
