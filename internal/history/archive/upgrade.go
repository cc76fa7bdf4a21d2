package archive

import (
	"context"
	"errors"
	"io"

	"github.com/kevydb/kevy/log"
)

// prove checks a history of a version 1 archive. Such a history may be a mixture: its parts may
// come from two directories whose frames had the same lengths. prove compares the parts with the
// directory, as far as the directory still has the frames. It marks a mixture and returns false.
func (a *Archiver) prove(_ context.Context, h *history) (bool, error) {
	if !h.Unproven {
		return true, nil
	}
	for i := range h.Shards {
		for _, info := range a.dir.Log(i).SegmentList() {
			g := h.Shards[i].starting(info.Start)
			if g == nil || len(g.Parts) < 2 {
				continue // what was sent at once comes from one directory
			}

			c, err := a.dir.Log(i).OpenCopy(info.Number)
			if errors.Is(err, log.ErrGone) {
				continue
			}
			if err != nil {
				return false, err
			}
			at := strangePart(g, c)
			c.Close()
			if at >= 0 {
				h.Shards[i].Joint = &log.Cursor{Generation: g.Start.Generation, Offset: g.Parts[at].End}
			}
		}
	}

	// A mixture is not repaired: its objects may be the only copy of the other directory's frames.
	if h.mixed() {
		a.o.Logger.Error("the archive mixes two histories: an older kevy continued it after the directory had been "+
			"replaced by a copy. It stays as it is, and this directory gets a new history next to it",
			"archive", a.o.Store.String())
		return false, nil
	}
	h.Unproven = false
	return true, nil
}

// strangePart returns the last part whose bytes differ from the directory's segment although the
// frames there are sound. It returns -1 if there is none.
func strangePart(g *segment, c *log.Copy) int {
	for n := len(g.Parts) - 1; n >= 0; n-- {
		p := &g.Parts[n]
		_, crc, err := sum(io.NewSectionReader(c, p.From, p.Size))
		if err != nil || crc == p.CRC {
			continue
		}
		if _, err := c.End(g.Start, log.HeaderBytes, p.End); err != nil {
			continue // the disk is damaged, not the archive
		}
		return n
	}
	return -1
}
