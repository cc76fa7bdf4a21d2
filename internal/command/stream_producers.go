package command

import (
	"bytes"
	"encoding/binary"

	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

const (
	msgProducerTwice = "ERR syntax error, IDMP/IDMPAUTO specified multiple times"
	msgProducerID    = "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs"
	msgNoProducer    = "ERR syntax error, IDMP requires a non-empty producer ID"
	msgNoProducerID  = "ERR syntax error, IDMP requires a non-empty idempotent ID"
	msgNoAuto        = "ERR syntax error, IDMPAUTO requires a non-empty producer ID"
	msgNoLimits      = "ERR At least one parameter must be specified"
	msgSecondsTwice  = "ERR IDMP-DURATION specified multiple times"
	msgSeconds       = "ERR IDMP-DURATION must be between 1 and 86400 seconds"
	msgIDsTwice      = "ERR IDMP-MAXSIZE specified multiple times"
	msgIDs           = "ERR IDMP-MAXSIZE must be between 1 and 10000 entries"
	msgNoEntry       = "ERR No such message in stream"
	msgOtherEntry    = "ERR IID already exists for this producer with a different stream ID"
)

var wordDuration, wordMaxSize = []byte("IDMP-DURATION"), []byte("IDMP-MAXSIZE")

// sender says who sends an entry: a producer, and the ID that the producer has given the entry.
// With auto the ID follows from the fields. A producer of nil stands for an XADD without IDMP.
type sender struct {
	producer, id []byte
	auto         bool
}

// parse parses the two values of IDMP, or the one of IDMPAUTO.
func (x *sender) parse(values [][]byte) errorText {
	again := x.producer != nil
	x.producer, x.auto = values[0], len(values) == 1
	switch {
	case again:
		return msgProducerTwice
	case x.auto && len(x.producer) == 0:
		return msgNoAuto
	case x.auto:
		return ""
	case len(x.producer) == 0:
		return msgNoProducer
	case len(values[1]) == 0:
		return msgNoProducerID
	}
	x.id = values[1]
	return ""
}

// fieldsID returns an ID for the fields of an entry. Their order does not matter.
func fieldsID(fields [][]byte) []byte {
	var lo, hi uint64
	var b []byte
	for i := 0; i < len(fields); i += 2 {
		b = binary.AppendUvarint(b[:0], uint64(len(fields[i])))
		b = append(append(b, fields[i]...), fields[i+1]...)
		h := xxh3.Hash128(b)
		lo, hi = lo+h.Lo, hi+h.Hi
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, hi), lo)
}

// sentAgain reports whether the producer has already added an entry with this ID, and the stream
// still remembers the ID. Then it replies with that entry's ID. s is the stream if found.
func (x *sender) sentAgain(c *Ctx, s *state.Stream, found bool, fields [][]byte) bool {
	if x.auto {
		x.id = fieldsID(fields)
	}
	if !found {
		return false
	}
	entry, ok := s.Recorded(x.producer, x.id)
	if !ok || !c.isRecent(s, entry) {
		return false
	}
	s.CountRepeated()
	replyID(c.W, entry)
	return true
}

// isRecent reports whether an entry is young enough for the stream to remember its producer's ID.
// It subtracts from the time, because a sum with the entry's ID could overflow.
func (c *Ctx) isRecent(s *state.Stream, entry state.StreamID) bool {
	seconds, _ := s.ProducerLimits()
	since := c.Now - seconds*1000
	return since < 0 || entry.Ms > uint64(since)
}

// emitProducerLimits plans the limits of a new stream, if the settings have other ones than a
// stream has by itself.
func (c *Ctx) emitProducerLimits(key []byte) {
	seconds, ids := c.Limits().ProducerSeconds, c.Limits().ProducerIDs
	if seconds == 0 || seconds == state.DefaultProducerSeconds && ids == state.DefaultProducerIDs {
		return
	}
	c.Emit(effect.XCfgSet, key, wordDuration, c.Int(int64(seconds)), wordMaxSize, c.Int(int64(ids)))
}

// replyProducers writes the fields of XINFO STREAM about producers.
func replyProducers(c *Ctx, s *state.Stream) {
	seconds, most := s.ProducerLimits()
	producers, ids, last := int64(0), int64(0), []byte(nil)
	s.EachRecorded(func(producer, _ []byte, entry state.StreamID) bool {
		if c.isRecent(s, entry) {
			ids++
			if last == nil || !bytes.Equal(producer, last) {
				producers, last = producers+1, producer
			}
		}
		return true
	})
	added, repeated := s.ProducerCounts()
	for _, f := range []struct {
		name  string
		value int64
	}{
		{"idmp-duration", seconds},
		{"idmp-maxsize", most},
		{"pids-tracked", producers},
		{"iids-tracked", ids},
		{"iids-added", added},
		{"iids-duplicates", repeated},
	} {
		c.W.BulkString(f.name)
		c.W.Int(f.value)
	}
}

// planXCfgSet plans XCFGSET key [IDMP-DURATION seconds] [IDMP-MAXSIZE ids].
func planXCfgSet(c *Ctx) {
	s, found, ok := c.stream(c.Args[1])
	switch {
	case !ok:
		return
	case !found:
		c.W.Error(msgNoKey)
		return
	}
	oldSeconds, oldIDs := s.ProducerLimits()
	seconds, ids, bad := parseProducerLimits(c.Args[2:])
	if bad != "" {
		c.W.Error(bad)
		return
	}
	if seconds == 0 {
		seconds = oldSeconds
	}
	if ids == 0 {
		ids = oldIDs
	}
	if seconds != oldSeconds || ids != oldIDs {
		c.Emit(effect.XCfgSet, c.Args[1], wordDuration, c.Int(seconds), wordMaxSize, c.Int(ids))
	}
	c.W.OK()
}

// parseProducerLimits parses the options of XCFGSET. An option that is not given has the value 0.
func parseProducerLimits(args [][]byte) (seconds, ids int64, bad errorText) {
	if len(args) == 0 {
		return 0, 0, msgNoLimits
	}
	for i := 0; i < len(args); i += 2 {
		value, most, twice, outside := &seconds, int64(state.MaxProducerSeconds), msgSecondsTwice, msgSeconds
		switch {
		case i+1 == len(args):
			return 0, 0, msgSyntax
		case isWord(args[i], "idmp-maxsize"):
			value, most, twice, outside = &ids, state.MaxProducerIDs, msgIDsTwice, msgIDs
		case !isWord(args[i], "idmp-duration"):
			return 0, 0, msgSyntax
		}
		if *value != 0 {
			return 0, 0, twice
		}
		if *value, bad = intArg(args[i+1]); bad != "" {
			return 0, 0, bad
		}
		if *value < 1 || *value > most {
			return 0, 0, outside
		}
	}
	return seconds, ids, ""
}

// planXIDMPRecord plans XIDMPRECORD key producer id entry.
func planXIDMPRecord(c *Ctx) {
	producer, id := c.Args[2], c.Args[3]
	entry, bad := streamIDArg(c.Args[4], 0)
	switch {
	case bad != "":
	case len(producer) == 0:
		bad = "ERR producer ID must be non-empty"
	case len(id) == 0:
		bad = "ERR idempotent ID must be non-empty"
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}

	s, found, ok := c.stream(c.Args[1])
	switch {
	case !ok:
		return
	case !found:
		bad = msgNoKey
	case !s.Has(entry):
		bad = msgNoEntry
	default:
		old, recorded := s.Recorded(producer, id)
		switch {
		case !recorded:
			c.Emit(effect.XIDMPRecord, c.Args[1], producer, id, c.idText(entry))
		case old != entry:
			bad = msgOtherEntry
		}
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}
	c.W.OK()
}
