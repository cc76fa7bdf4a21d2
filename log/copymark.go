package log

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/kevydb/kevy/log/effect"
)

// CopyMark says whether a frame is one of the marks around a full copy from Redis.
//
// Such a copy is logged as its differences, in many groups of the cause ByCopy. Each mark is a
// group over all shards, with the same cause. No other frame lies between the marks. The keys there
// are a mixture of two states, which nobody must see. If a copy is interrupted, the next one logs
// another begin mark, and its end mark ends both.
type CopyMark uint8

// The marks.
const (
	NoCopyMark CopyMark = iota
	CopyBegins
	CopyEnds
)

// The argument of a mark's effect. That of a begin mark ends with the cursor of the state before.
const (
	copyBeginsText = "copy begins after "
	copyEndsText   = "copy ends"
)

// CopyMarkEffect returns the effect of a begin mark. before is the shard's cursor at the last state
// that is no mixture. With the zero cursor it returns the effect of an end mark.
func CopyMarkEffect(before Cursor) effect.Effect {
	text := copyEndsText
	if before != (Cursor{}) {
		text = copyBeginsText + before.String()
	}
	return effect.Effect{Op: effect.CopyMark, Args: [][]byte{[]byte(text)}}
}

// ParseCopyMark is the inverse of CopyMarkEffect.
//
// REQUIRES: e.Op is effect.CopyMark; e.Validate() == nil.
func ParseCopyMark(e *effect.Effect) (before Cursor, err error) {
	text := string(e.Args[0])
	if text == copyEndsText {
		return Cursor{}, nil
	}
	if before, err = ParseCursor(strings.TrimPrefix(text, copyBeginsText)); err != nil {
		return Cursor{}, fmt.Errorf("%w: %.60q is no mark of a copy", effect.ErrMalformed, text)
	}
	return before, nil
}

// CopyMark returns the mark that the frame is.
func (f *Frame) CopyMark() CopyMark {
	switch {
	case f.Op != effect.CopyMark:
		return NoCopyMark
	case bytes.Contains(f.Payload, []byte(copyEndsText)):
		return CopyEnds
	}
	return CopyBegins
}
