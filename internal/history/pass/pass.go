// Package pass divides a job that does not fit the spare memory into passes, each over a range of
// the keys.
//
// Keys are in the order of SCAN: by shard, and then by hash. In that order they are spread evenly,
// whatever their names are. So the memory of one pass tells how wide the next one may be, and most
// passes need only some of the shards. A range is the same in all databases, because SWAPDB moves
// keys between them.
//
// A pass that runs short of memory is dropped, and repeated for a narrower range. That costs more
// than to shrink it in place, but returns all its memory to the system.
package pass

import (
	"context"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/state"
)

// shardPlaces is the number of places in a shard. Keys at one place are never divided.
const shardPlaces = 1 << command.StopBits

// Divider divides the keys of a store, for one job. It learns from each pass, so a job that goes
// over its keys twice uses the same Divider.
type Divider struct {
	Seed   uint64
	Shards int
	Ties   Ties // must not change during Each

	width uint64         // of the next range; 0 before the first
	short map[uint64]int // how often memory has run out at a place
}

// Range is the keys from a place up to another one, which is excluded. A nil Range has all keys.
type Range struct {
	From, To uint64
	of       *Divider
}

// Nothing returns the empty range.
func (d *Divider) Nothing() *Range { return &Range{of: d} }

// Has reports whether a key is in the range.
func (r *Range) Has(key []byte) bool {
	if r == nil {
		return true
	}
	place := r.of.placeOf(key)
	return r.From <= place && place < r.To
}

// IsEmpty reports whether the range can have no key.
func (r *Range) IsEmpty() bool { return r != nil && r.From == r.To }

// Share returns the share of all keys that lie before the end of the range.
func (r *Range) Share() float64 { return float64(r.To) / float64(r.of.end()) }

// Touches reports whether the range may have keys in a shard of a history. In a cluster that may be
// the history of another group, with another seed and number of shards.
func (r *Range) Touches(shard, shards int, seed uint64) bool {
	if r == nil || r.IsEmpty() || len(r.of.Ties) > 0 || shards != r.of.Shards || seed != r.of.Seed {
		return !r.IsEmpty()
	}
	return r.From/shardPlaces <= uint64(shard) && uint64(shard) <= (r.To-1)/shardPlaces
}

func (d *Divider) end() uint64 { return uint64(d.Shards) * shardPlaces }

// Hash returns the hash by which Ties know a key.
func (d *Divider) Hash(key []byte) uint64 { return state.Hash(d.Seed, key) }

func (d *Divider) placeOf(key []byte) uint64 {
	return command.StopOf(d.Ties.leader(d.Hash(key)), d.Shards)
}

// TooLargeError says that a key does not fit alone, or with the keys that it is tied to.
type TooLargeError struct {
	spare.ShortError
	Tied bool
}

func (e *TooLargeError) Error() string { return e.Refusal(fmt.Sprintf("the key %.100q", e.Key)) }

// ErrEnough ends Each early, without an error.
var ErrEnough = errors.New("pass: no further key is needed")

// Each calls run with ranges that cover the keys from a place on, in order. If run is short of
// memory, its keys come again in narrower ranges. So it must have no effect until its claim has
// heard of all its memory. REQUIRES: ctx has a claim.
func (d *Divider) Each(ctx context.Context, from uint64, run func(context.Context, *Range) error) error {
	// A cut to an eighth mostly fits at once, and shows how wide the others may be.
	const cut = 8
	if d.width == 0 {
		d.width, d.short = d.end()/cut, map[uint64]int{}
	}

	claim, failed := spare.Of(ctx), false
	for from < d.end() {
		r, room := d.next(from), claim.Room()
		err := claim.Try(ctx, func(ctx context.Context) error { return run(ctx, r) })
		short, isShort := errors.AsType[*spare.ShortError](err)
		switch width := r.To - r.From; {
		case errors.Is(err, ErrEnough):
			return nil
		case isShort && width == 1:
			return d.tooLarge(short)
		case isShort && d.isAgain(short.Key):
			// The next range ends before that key, and may be as wide.
		case isShort && failed:
			d.width = max(width/cut, 1)
		case isShort:
			d.width = max(width/2, 1)
		case err != nil:
			return err
		default:
			// Aim at four fifths of the room, because ranges differ and writers take memory too.
			fitting := 0.8 * float64(width) * float64(room) / float64(claim.Used(room))
			if width >= d.width || fitting > float64(d.width) { // a short range proves little
				d.width = max(uint64(min(fitting, float64(cut*d.width), float64(d.end()))), 1)
			}
			from = r.To
		}
		failed = isShort
	}
	return nil
}

// isAgain notes the key at which memory has run out, and reports whether that is the second time.
// Such a key is probably huge, and gets a range of its own. Halving would take dozens of passes to
// find it.
func (d *Divider) isAgain(key []byte) bool {
	if key == nil {
		return false
	}
	place := d.placeOf(key)
	d.short[place]++
	return d.short[place] == 2
}

// next returns the range that begins at a place.
func (d *Divider) next(from uint64) *Range {
	// The rest is shared evenly, because a narrow pass reads as much log as a wide one. For the same
	// reason a pass ends with a shard if it can.
	rest := d.end() - from
	to := from + rest/((rest+d.width-1)/d.width)
	if whole := (from + d.width) / shardPlaces * shardPlaces; whole > from+d.width/2 && len(d.Ties) == 0 {
		to = min(whole, d.end())
	}

	for place, times := range d.short {
		if times >= 2 && from <= place && place < to {
			to = max(place, from+1)
		}
	}
	return &Range{from, to, d}
}

func (d *Divider) tooLarge(short *spare.ShortError) error {
	if short.Key == nil {
		return short
	}
	_, tied := d.Ties[d.Hash(short.Key)]
	return &TooLargeError{*short, tied}
}
