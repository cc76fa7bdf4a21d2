package stats

// ticks returns the processor's time stamp counter. It does not wait for earlier instructions.
func ticks() int64
