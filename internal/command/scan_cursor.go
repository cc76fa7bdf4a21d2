package command

// A scan continues from a place: a number below 2^53. For SCAN its low 48 bits are a position in
// the scan order of a shard, and the bits above are the shard. For a collection it is the position.
//
// Many clients parse a cursor as a 32-bit int, so a cursor is a short spelling of a place:
//
//	0                  begins and ends a scan
//	odd, below 2^30    a place in the order of hashes, without its low 24 bits, which are 0
//	2^30 + n           SSCAN only: the place of the integer n, for n below 2^30
//	others             the place itself
//
// Released versions return the place itself. In the order of hashes it is even, so their cursors
// keep their meaning. They read a short cursor as an earlier place, and only repeat elements.
const (
	positionBits = 48
	positionMask = 1<<positionBits - 1

	zeroBits    = 24
	shortLimit  = 1 << 30
	int32Limit  = 1 << 31
	placeOfZero = 3 << 50 // of the member 0 of a set; see state.Set.Scan

	// Integers next to -2^63 have places below 2^31, which look like short cursors. Their cursors
	// begin at lowPlaces, beyond the last place of a set.
	lowPlaces = 7 << 50
)

// cursorOf returns the cursor for a place.
func cursorOf(place uint64) uint64 {
	if place == 0 || place%(1<<zeroBits) != 0 {
		return place
	}
	return place>>zeroBits<<1 | 1
}

// placeOf is the inverse of cursorOf.
func placeOf(cursor uint64) uint64 {
	if cursor%2 == 0 || cursor >= shortLimit {
		return cursor
	}
	return cursor >> 1 << zeroBits
}

// setCursorOf is cursorOf for a set, whose integers are scanned in their own order.
func setCursorOf(place uint64) uint64 {
	switch {
	case 0 < place && place < int32Limit:
		return lowPlaces + place
	case placeOfZero <= place && place < placeOfZero+shortLimit:
		return shortLimit + place - placeOfZero
	}
	return cursorOf(place)
}

// setPlaceOf is the inverse of setCursorOf.
func setPlaceOf(cursor uint64) uint64 {
	switch {
	case lowPlaces < cursor && cursor < lowPlaces+int32Limit:
		return cursor - lowPlaces
	case shortLimit <= cursor && cursor < int32Limit:
		return placeOfZero + cursor - shortLimit
	}
	return placeOf(cursor)
}
