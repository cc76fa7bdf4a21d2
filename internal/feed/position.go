package feed

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"math"
	"strings"
	"sync"

	"github.com/kevydb/kevy/log"
)

// position is where a consumer of FEED.FOLLOW stands in all shards. It lies between transactions,
// unless the last reply ended with "more".
//
// As text it is positionVersion, and then these bytes in base64 for URLs. Numbers are uvarints, and
// checksums have four bytes:
//
//	number of shards, first shard, set of the open shards
//	for each shard:      generation, offset, checksum
//	  if it is open:     offset after its part, checksum there, keys
//	CRC32 of all this
//
// Consumers store the text, so every later version must read it.
type position struct {
	shards []shardPosition
	// first is the shard that the next reply begins with. It rotates, so that a busy shard does not
	// keep the others waiting.
	first int
	// open has the shards with an undelivered part of a transaction that a reply has split.
	open log.ShardSet
}

// shardPosition is the position in one shard.
type shardPosition struct {
	next checkpoint // the next frame

	// These two are set only for an open shard.
	end  checkpoint // after the shard's part of the transaction
	keys int        // how many keys of the next frame are delivered
}

// checkpoint is a cursor with the masked checksum of the frame before it, or 0 if that is unknown.
// The checksum is masked for all users, so a position does not depend on who has got it.
type checkpoint struct {
	log.Cursor

	sum uint32
}

const positionVersion = "k1"

// positionBuffers has scratch space for encoding a position, which every reply to a consumer needs.
var positionBuffers = sync.Pool{New: func() any { return new([]byte) }}

// String returns the text of the position.
func (p *position) String() string {
	room := positionBuffers.Get().(*[]byte)
	defer positionBuffers.Put(room)

	b := (*room)[:0]
	b = binary.AppendUvarint(b, uint64(len(p.shards)))
	b = binary.AppendUvarint(b, uint64(p.first))
	b = binary.AppendUvarint(b, uint64(p.open))
	for i, s := range p.shards {
		b = binary.AppendUvarint(b, s.next.Generation)
		b = binary.AppendUvarint(b, s.next.Offset)
		b = binary.LittleEndian.AppendUint32(b, s.next.sum)
		if p.open.Has(i) {
			b = binary.AppendUvarint(b, s.end.Offset)
			b = binary.LittleEndian.AppendUint32(b, s.end.sum)
			b = binary.AppendUvarint(b, uint64(s.keys))
		}
	}
	b = binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(b))

	*room = base64.RawURLEncoding.AppendEncode(append(b, positionVersion...), b)
	return string((*room)[len(b):])
}

// parsePosition reads what String returns. The CRC finds a text that was cut or mistyped.
func parsePosition(text string) (p position, err error) {
	text, ok := strings.CutPrefix(text, positionVersion)
	b, err := base64.RawURLEncoding.DecodeString(text)
	body := len(b) - crc32.Size
	if !ok || err != nil || body < 0 || crc32.ChecksumIEEE(b[:body]) != binary.LittleEndian.Uint32(b[body:]) {
		return p, ErrPosition
	}

	d := decoder{rest: b[:body]}
	n := d.number(log.MaxShards)
	if n == 0 {
		return p, ErrPosition
	}
	p = position{shards: make([]shardPosition, n), first: int(d.number(n - 1))}
	p.open = log.ShardSet(d.number(math.MaxUint64 >> (64 - n)))
	for i := range p.shards {
		s := &p.shards[i]
		s.next.Generation, s.next.Offset, s.next.sum = d.number(math.MaxInt64), d.number(math.MaxInt64), d.sum()
		if p.open.Has(i) {
			s.end.Generation, s.end.Offset, s.end.sum = s.next.Generation, d.number(math.MaxInt64), d.sum()
			s.keys = int(d.number(math.MaxInt32))
		}
	}
	if d.bad || len(d.rest) > 0 {
		return position{}, ErrPosition
	}
	return p, nil
}

// Cursors returns for each shard the cursor of the next frame after a position. It returns nil if
// the text is not a position that a reply had.
func Cursors(text []byte) (cursors []log.Cursor) {
	p, _ := parsePosition(string(text)) // after an error p has no shards
	for _, s := range p.shards {
		cursors = append(cursors, s.next.Cursor)
	}
	return cursors
}

// PositionAt returns the position with a cursor for each shard. It has no checksums.
func PositionAt(cursors []log.Cursor) string {
	p := position{shards: make([]shardPosition, len(cursors))}
	for i, c := range cursors {
		p.shards[i].next.Cursor = c
	}
	return p.String()
}

// decoder reads the bytes of a position. A read that fails returns 0 and sets bad.
type decoder struct {
	rest []byte
	bad  bool
}

func (d *decoder) number(most uint64) uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 || v > most {
		d.bad = true
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) sum() uint32 {
	if len(d.rest) < 4 {
		d.bad = true
		return 0
	}
	v := binary.LittleEndian.Uint32(d.rest)
	d.rest = d.rest[4:]
	return v
}
