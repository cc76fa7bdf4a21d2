package keyspaces

import "github.com/kevydb/kevy/log/effect"

// LoadBytes returns roughly the memory that the arguments of an effect take as keys and elements.
// It is cheap enough for each effect of a load, and tells a spare.Gauge when to measure.
func LoadBytes(e *effect.Effect) (n int64) {
	const overhead = 32
	for _, arg := range e.Args {
		n += int64(len(arg)) + overhead
	}
	return n
}
