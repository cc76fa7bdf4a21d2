package log

import (
	"encoding/binary"
	"sort"
)

// A sealed segment holds the frames of a raw segment, byte for byte, as compressed blocks
// (block.go). Reading all of them, and reading those of a key prefix, both touch little of the
// file. The file is called <number>.sealed.
//
//	header    128 bytes, as in a raw segment except: version 2 or 3; 104 size of the raw segment
//	          u64; 112 position of the index u64; 120 CRC32C field of the last frame
//	chunks    one after the other
//	index     one block that lists the chunks. It ends the file.
//
// The bytes of the raw segment after its header are divided into chunks, each of whole frames.
// Within a chunk the frames are sorted by key and divided into buckets, and each bucket is a block.
// So the frames of any key prefix are in few blocks, whatever the keys look like. Frames without a
// single key pass every filter, and have buckets of their own. After the buckets of a chunk comes
// one more block, the chunk's table, which has the range of keys of each bucket.
//
//	bucket    uvarint length of the bitmap; roaring bitmap of the bucket's frames, numbered
//	          within the chunk; the frames, ascending
//	table     for each bucket: uvarint stored length, uvarint frames, byte 1: of frames without
//	          a single key, then uvarint length and bytes of a lower bound of its keys, the same
//	          of an upper bound: a prefix of the largest key. Then, in version 3, for each listed
//	          address (sealaddress.go): uvarint length and bytes
//
// Only a segment that lists addresses has version 3. So a directory that is held at a data format
// before 6 stays readable for the releases that know only version 2.
//
// A frame of bigFrame bytes or more is not put into such a chunk. It gets a plain chunk, or several
// if it is longer than a part. The only block of a plain chunk holds raw bytes as they are. Its
// table has that one bucket, which counts the frame in the first part and no frame in the others.
//
//	index     uvarint number of chunks; for each: byte 1: plain, uvarint stored length of the
//	          buckets, uvarint stored length of the table, uvarint raw length, uvarint frames that
//	          begin in it, uvarint 0: no group begins in it, else 1 + frames before the first one
//	          that begins a group, uvarint raw bytes before that one, uvarint ms after the chunk
//	          before (the first: unix ms)
//
// Offsets and raw positions are those of the raw segment. So the checksums of frames, the links
// between segments and the positions in errors mean the same in both kinds of files, and one Stream
// reads both.
const (
	sealedSuffix   = ".sealed"
	sealedVersion  = 2
	listedVersion  = 3
	maxChunkRaw    = MaxBlock
	maxChunkFrames = 1 << 16
	maxKeyBound    = 48
)

// sealedInfo is what the header of a sealed segment has and that of a raw one has not.
type sealedInfo struct {
	rawSize  int64
	indexPos int64
	lastCRC  uint32
	listed   bool // its chunks may list addresses
}

func (s *sealedInfo) version() uint32 {
	if s.listed {
		return listedVersion
	}
	return sealedVersion
}

// chunk is one entry of the index.
type chunk struct {
	plain    bool
	pos      int64 // position of its first block in the file
	blocks   int   // size of its buckets in the file
	table    int   // size of its table in the file; the table follows the buckets
	raw      int64 // position of its first byte in the raw segment
	rawLen   int
	off      uint64 // offset of its first frame
	frames   int
	group    bool   // a group begins in the chunk; the next two fields are about the first such group
	groupOff uint64 // offset of the group
	groupPos int64  // its raw position
	timeMS   int64  // time of its first frame; of a later part of a frame: the frame's time
}

func (c *chunk) end() uint64 { return c.off + uint64(c.frames) }

// sealedIndex is the index of a sealed segment.
type sealedIndex struct {
	chunks []chunk
}

// at returns the index of the chunk that has the raw position pos.
func (x *sealedIndex) at(pos int64) int {
	return sort.Search(len(x.chunks), func(i int) bool { return x.chunks[i].raw+int64(x.chunks[i].rawLen) > pos })
}

// of returns the index of the chunk in which frame off begins.
func (x *sealedIndex) of(off uint64) int {
	return sort.Search(len(x.chunks), func(i int) bool { return x.chunks[i].end() > off })
}

// find returns the last group that is known to begin at or before off, or the zero entry if there
// is none.
func (x *sealedIndex) find(off uint64) indexEntry {
	for i := min(x.of(off), len(x.chunks)-1); i >= 0; i-- {
		if c := &x.chunks[i]; c.group && c.groupOff <= off {
			return indexEntry{c.groupOff, c.groupPos}
		}
	}
	return indexEntry{}
}

// append appends the encoded index to b.
func (x *sealedIndex) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(x.chunks)))
	ms := int64(0)
	for i := range x.chunks {
		c := &x.chunks[i]
		b = append(b, boolByte(c.plain))
		for _, n := range [...]int{c.blocks, c.table, c.rawLen, c.frames} {
			b = binary.AppendUvarint(b, uint64(n))
		}
		if c.group {
			b = binary.AppendUvarint(b, 1+c.groupOff-c.off)
			b = binary.AppendUvarint(b, uint64(c.groupPos-c.raw))
		} else {
			b = append(b, 0, 0)
		}
		b = binary.AppendUvarint(b, uint64(c.timeMS-ms))
		ms = c.timeMS
	}
	return b
}

// decodeIndex reads what append wrote. It checks that the chunks make up exactly the segment with
// header h.
func decodeIndex(b []byte, h *segmentHeader) (*sealedIndex, error) {
	d := uvarints{b: b}
	n := d.next(uint64(len(b)))
	x := &sealedIndex{chunks: make([]chunk, 0, n)}
	pos, raw, off, ms := int64(headerBytes), int64(headerBytes), h.base, int64(0)

	for range n {
		c := chunk{plain: d.flag(), pos: pos, raw: raw, off: off}
		c.blocks, c.table = int(d.next(maxChunkStored)), int(d.next(BlockHeader+MaxBlock))
		c.rawLen, c.frames = int(d.next(maxChunkRaw)), int(d.next(maxChunkFrames))
		group, before := d.next(maxChunkFrames), d.next(maxChunkRaw)
		ms += int64(d.next(maxTime))
		c.timeMS = ms
		if c.group = group > 0; c.group {
			c.groupOff, c.groupPos = off+group-1, raw+int64(before)
		}

		if d.bad || c.rawLen == 0 || c.blocks == 0 || c.table == 0 || (group > 0 && group > uint64(c.frames)) ||
			before >= uint64(c.rawLen) || (c.plain && c.frames > 1) || (!c.plain && c.frames == 0) || ms > maxTime {
			return nil, corruptf("index of the sealed segment: chunk %d", len(x.chunks))
		}

		pos += int64(c.blocks) + int64(c.table)
		raw += int64(c.rawLen)
		off += uint64(c.frames)
		x.chunks = append(x.chunks, c)
	}

	if d.bad || len(d.b) > 0 || pos != h.seal.indexPos || raw != h.seal.rawSize {
		return nil, corruptf("index of the sealed segment: %d chunks end at byte %d of %d and %d of %d",
			len(x.chunks), pos, h.seal.indexPos, raw, h.seal.rawSize)
	}
	return x, nil
}

// maxChunkStored is more than the buckets of a chunk can take in the file: the raw bytes, a bitmap
// entry for each frame, and the overhead of each bucket.
const maxChunkStored = 2*maxChunkRaw + 8*maxChunkFrames

// bucket is one entry of a chunk's table.
type bucket struct {
	at     int // where its block begins, counted from the chunk's first block
	stored int
	frames int
	always bool   // its frames have no single key: they pass every filter
	lo, hi []byte // bounds of its keys

	addresses addressList // of its chunk; only readers set it
}

// mayHold reports whether the bucket may have a frame that a reader with the given prefixes must
// get.
func (k *bucket) mayHold(prefixes [][]byte) bool {
	if k.always {
		return true
	}
	for _, p := range prefixes {
		// A key with the prefix may lie between lo and hi, or after hi, which is only a prefix of
		// the largest key.
		low := string(k.lo[:min(len(k.lo), len(p))]) <= string(p)
		high := string(k.hi) >= string(p[:min(len(p), len(k.hi))])
		if low && high {
			return true
		}
	}
	return false
}

// keyBound returns the part of a key that is stored as a bound.
func keyBound(key []byte) []byte { return key[:min(len(key), maxKeyBound)] }

func appendTable(b []byte, buckets []bucket) []byte {
	for i := range buckets {
		k := &buckets[i]
		b = binary.AppendUvarint(b, uint64(k.stored))
		b = binary.AppendUvarint(b, uint64(k.frames))
		b = append(b, boolByte(k.always))
		for _, key := range [...][]byte{k.lo, k.hi} {
			b = binary.AppendUvarint(b, uint64(len(key)))
			b = append(b, key...)
		}
	}
	return b
}

// decodeTable reads the table of chunk c. The bounds and addresses point into b.
func decodeTable(b []byte, c *chunk) ([]bucket, error) {
	d := uvarints{b: b}
	var buckets []bucket
	at, frames := 0, 0
	for at < c.blocks {
		k := bucket{at: at, stored: int(d.next(maxChunkStored)), frames: int(d.next(maxChunkFrames)), always: d.flag()}
		k.lo, k.hi = d.bytes(maxKeyBound), d.bytes(maxKeyBound)
		at += k.stored
		frames += k.frames
		if d.bad || k.stored <= BlockHeader || (k.frames == 0 && !c.plain) || at > c.blocks ||
			len(buckets) >= maxChunkFrames {
			return nil, corruptf("table of a chunk: bucket %d", len(buckets))
		}
		buckets = append(buckets, k)
	}
	if frames != c.frames || (c.plain && len(buckets) != 1) {
		return nil, corruptf("table of a chunk: %d buckets with %d frames, want %d", len(buckets), frames, c.frames)
	}

	addresses, err := decodeAddressList(d.b)
	if err != nil {
		return nil, err
	}
	for i := range buckets {
		buckets[i].addresses = addresses
	}
	return buckets, nil
}

// uvarints decodes numbers. After the first one that is missing or too large, bad is set and all
// further numbers are zero.
type uvarints struct {
	b   []byte
	bad bool
}

func (d *uvarints) next(limit uint64) uint64 {
	v, n := binary.Uvarint(d.b)
	if d.bad || n <= 0 || v > limit {
		d.bad, d.b = true, nil
		return 0
	}
	d.b = d.b[n:]
	return v
}

func (d *uvarints) bytes(limit int) []byte {
	n := int(d.next(uint64(limit)))
	if n > len(d.b) {
		d.bad, d.b = true, nil
		return nil
	}
	b := d.b[:n:n]
	d.b = d.b[n:]
	return b
}

func (d *uvarints) flag() bool { return d.next(1) == 1 }

func boolByte(v bool) byte {
	if v {
		return 1
	}
	return 0
}
