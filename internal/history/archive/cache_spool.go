package archive

import "io"

// Small objects share one temporary file. They need no descriptor of their own there, so hundreds
// of them can stay until the cache is closed.
const (
	spooledObject = 1 << 20
	spoolBytes    = 256 << 20
)

// spooled is the room of one object in the spool.
type spooled struct {
	*io.OffsetWriter
	*io.SectionReader
}

func (spooled) Close() error { return nil }

// roomInSpool returns room for an object, or nil if the object needs room of its own.
func (c *cache) roomInSpool(size int64) room {
	c.mu.Lock()
	defer c.mu.Unlock()
	if size > spooledObject || c.spoolUsed+size > spoolBytes {
		return nil
	}
	if c.spool == nil {
		var err error
		if c.spool, err = tempFile(); err != nil {
			return nil // the smallest objects still fit into memory
		}
	}
	at := c.spoolUsed
	c.spoolUsed += size
	return spooled{io.NewOffsetWriter(c.spool, at), io.NewSectionReader(c.spool, at, size)}
}

// isSpooled reports whether a fetched object is in the spool, from which nothing is dropped.
func (x *cached) isSpooled() bool {
	_, is := x.data.(spooled)
	return is
}
