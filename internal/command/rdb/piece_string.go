package rdb

import "github.com/kevydb/kevy/internal/base/threshold"

// IsLong reports whether a string of so many bytes is worth dividing into pieces.
func IsLong(size uint64) bool { return size/8 > uint64(threshold.PieceBytes) }

// stringValue reads the value of a key that is a string. If the string is passed on in pieces, the
// result is only its last piece.
func (r *reader) stringValue() []byte {
	n, special := r.size()
	if special && n == encodedLZF {
		packed, size := r.length(), r.length()
		if r.divides(size) {
			return r.packedPieces(packed, size)
		}
		return r.packedText(packed, size)
	}
	if special || !r.divides(n) {
		return r.textOf(n, special)
	}

	piece := make([]byte, threshold.PieceBytes)
	for step := uint64(len(piece)); n > step && !r.bad; n -= step {
		r.passOnText(r.takeInto(piece))
	}
	return r.take(n)
}

// takeInto is take for a file, with the caller's buffer. So a long string leaves no garbage of its
// own size.
func (r *reader) takeInto(buf []byte) []byte {
	if r.bad || !r.file.fill(buf) {
		r.fail()
		return nil
	}
	return buf
}

// divides decides whether the present value, a string of size bytes, is passed on in pieces.
func (r *reader) divides(size uint64) bool {
	if r.pieces == nil || !IsLong(size) || size > maxStringBytes {
		return false
	}
	r.beginPieces()
	r.place = Place{Size: int64(size)}
	return true
}

// passOnText passes on the next bytes of a long string.
func (r *reader) passOnText(text []byte) {
	if !r.bad {
		r.passOn(Value{Kind: String, Text: text}, false)
		r.place.Offset += int64(len(text))
	}
}

// packedPieces decompresses the next packed bytes to a string of size bytes. It passes on all
// pieces but the last, which it returns.
func (r *reader) packedPieces(packed, size uint64) []byte {
	const step = 4 << 10 // which LZF makes at most 88 times as long
	var in, out []byte
	buf := make([]byte, step)
	window := 0 // so many bytes of out are passed on, and stay for references to them
	for packed > 0 {
		if len(out)-window >= threshold.PieceBytes {
			r.passOnText(out[window:])
			window = min(len(out), lzfDistance)
			size -= uint64(len(out) - window)
			out = append(out[:0], out[len(out)-window:]...)
		}

		n := min(packed, step)
		in, packed = append(in, r.takeInto(buf[:n])...), packed-n

		// The last run or reference of a step may be incomplete, so it waits for the next step.
		spare := 0
		if packed > 0 {
			spare = lzfLiterals
		}
		more, rest, ok := unpackSome(out, in, size, spare)
		if !ok || r.bad {
			r.fail()
			return nil
		}
		out, in = more, append(in[:0], rest...)
	}
	if uint64(len(out)) != size {
		r.fail()
	}
	return out[window:]
}
