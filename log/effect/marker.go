package effect

import (
	"fmt"

	"github.com/kevydb/kevy/internal/base/slot"
)

// OfMarker returns the effect that logs a marker.
func OfMarker(m *slot.Marker) Effect {
	return Effect{Op: Marker, Args: [][]byte{[]byte(slot.Channel), m.Encode()}}
}

// Marker returns the marker that the effect logs. The error matches ErrMalformed if the effect is
// anything but a valid marker.
func (e *Effect) Marker() (*slot.Marker, error) {
	if e.Op != Marker || len(e.Args) != 2 || string(e.Args[0]) != slot.Channel {
		return nil, fmt.Errorf("%w: this %s is not a marker of slots", ErrMalformed, e.Op)
	}
	m, err := slot.DecodeMarker(e.Args[1])
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return m, nil
}
