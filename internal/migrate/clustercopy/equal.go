package clustercopy

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/internal/command/rdb"
)

// estimateMS is how much two deadlines may differ if one of them is estimated.
const estimateMS = 2000

// difference says how the value of the target differs from that of the source. It returns an empty
// string if they are equal at the time now.
func difference(source, target value, now int64, leaveOut bool) string {
	apart := max(source.deadline-target.deadline, target.deadline-source.deadline)
	switch {
	case source == target:
		return ""
	case source.payload == "":
		return "is only in the target"
	case target.payload == "":
		if _, err := rdb.Decode([]byte(source.payload)); leaveOut && errors.Is(err, rdb.ErrForeign) {
			return ""
		}
		return "is missing in the target"
	case source.payload != target.payload && source.digest(now) != target.digest(now):
		return "has another value"
	case apart > estimateMS || apart > 0 && !source.estimated && !target.estimated:
		return "has another TTL"
	}
	return ""
}

// digest returns a hash of a value that is the same for all of its encodings. Hash fields that have
// expired by now do not count, because servers delete them at different times.
func (v value) digest(now int64) uint64 {
	d, err := rdb.Decode([]byte(v.payload))
	if err != nil {
		return xxh3.HashString(v.payload)
	}

	// Members and fields have no order, so their hashes are added up.
	h := hash(0).number(uint64(d.Kind)).text(d.Text)
	var members hash
	//exhaustive:enforce
	switch d.Kind {
	case rdb.String: // h has its text already
	case rdb.List:
		h = h.text(d.Items...)
	case rdb.Set:
		for _, member := range d.Items {
			members += h.text(member)
		}
	case rdb.ZSet:
		for i, member := range d.Items {
			members += h.text(member).number(math.Float64bits(d.Scores[i] + 0)) // -0 becomes 0
		}
	case rdb.Hash:
		for i := range len(d.Items) / 2 {
			var deadline int64
			if d.Deadlines != nil {
				deadline = d.Deadlines[i]
			}
			if deadline == 0 || deadline > now {
				members += h.text(d.Items[2*i], d.Items[2*i+1]).number(uint64(deadline))
			}
		}
	case rdb.Stream:
		h = h.stream(d.Stream)
	}
	return uint64(h.number(uint64(members)))
}

// hash is the hash of a sequence of texts and numbers.
type hash uint64

func (h hash) text(texts ...[]byte) hash {
	for _, text := range texts {
		h = hash(xxh3.HashSeed(text, uint64(h)))
	}
	return h
}

func (h hash) number(numbers ...uint64) hash {
	var b [8]byte
	for _, n := range numbers {
		binary.LittleEndian.PutUint64(b[:], n)
		h = h.text(b[:])
	}
	return h
}

// stream adds the entries and the consumer groups of a stream. Idle times do not count: a read
// changes them without a write.
func (h hash) stream(s *rdb.StreamValue) hash {
	for _, e := range s.Entries {
		h = h.number(e.ID.Ms, e.ID.Seq).text(e.Fields...)
	}
	var groups hash
	for _, g := range s.Groups {
		group := hash(0).text(g.Name).number(g.Last.Ms, g.Last.Seq)
		groups += group
		for _, c := range g.Consumers {
			consumer := group.text(c.Name)
			for _, p := range c.Pending {
				consumer = consumer.number(p.ID.Ms, p.ID.Seq, uint64(p.Count))
			}
			groups += consumer
		}
	}
	return h.number(s.Last.Ms, s.Last.Seq, uint64(groups))
}
