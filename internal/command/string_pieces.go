package command

import (
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/log/effect"
)

// Whoever writes or reads a frame has all of it in memory. So imports, full copies and snapshots
// create a long string with a SET of its first piece, and a SETRANGE for each other piece.

// stringPiece returns the effects that write the next piece of a long string.
func stringPiece(key, text []byte, at rdb.Place) []effect.Effect {
	setRange := func(offset int64, text []byte) effect.Effect {
		return effect.Effect{Op: effect.SetRange, Args: [][]byte{key, strconv.AppendInt(nil, offset, 10), text}}
	}
	if at.Offset > 0 {
		return []effect.Effect{setRange(at.Offset, text)}
	}

	// A string that outgrows its block moves to one that is a quarter larger than needed. So growing
	// to four fifths at once gives the block that one SET would give, and the string never moves
	// again.
	effects := []effect.Effect{{Op: effect.Set, Args: [][]byte{key, text}}}
	if most := at.Size - at.Size/5; most > int64(len(text)) {
		effects = append(effects, setRange(most-1, []byte{0}))
	}
	return effects
}

// InPieces returns a function that passes the effects of a rebuild on to f, with the SET of a long
// string divided into small effects. last and the result are as for state.View.Rebuild.
func InPieces(f func(e *effect.Effect, last bool) bool) func(*effect.Effect, bool) bool {
	return func(e *effect.Effect, last bool) bool {
		if e.Op != effect.Set || !rdb.IsLong(uint64(len(e.Args[1]))) {
			return f(e, last)
		}
		pieces := divideSet(e)
		for i := range pieces {
			pieces[i].DB = e.DB
			if !f(&pieces[i], last && i == len(pieces)-1) {
				return false
			}
		}
		return true
	}
}

// divideSet returns small effects with the outcome of a SET. They share its memory.
func divideSet(set *effect.Effect) (pieces []effect.Effect) {
	key, value := set.Args[0], set.Args[1]
	at := rdb.Place{Size: int64(len(value))}
	for text := range slices.Chunk(value, threshold.PieceBytes) {
		pieces = append(pieces, stringPiece(key, text, at)...)
		at.Offset += int64(len(text))
	}

	// The deadline comes last. Otherwise the key could expire in a Redis that gets the feed, and the
	// next SETRANGE would create it again without a TTL.
	if options := set.Args[2:]; len(options) > 0 { // PXAT ms
		pieces = append(pieces, effect.Effect{Op: effect.PExpireAt, Args: [][]byte{key, options[1]}})
	}
	return pieces
}
