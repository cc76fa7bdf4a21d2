package replica

import (
	"encoding/binary"
	"errors"
	"strconv"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/log"
)

// Two logs with the same generation have begun alike, but may have continued differently. This
// happens when a directory was replaced by an older copy of its files and then written to: it
// continues in its old generation, with other frames.
//
// So the last frame that both logs have is compared too, by its checksum. The checksum covers the
// frame's position, time and content. If the last frames are equal, one writer has written both
// logs up to there, because a writer never rewrites earlier frames.

// Check answers REPL.CHECK. args are a cursor for each shard. It returns the checksum of the frame
// before each cursor, or -1 if that frame is not on disk.
func (p *Primary) Check(args [][]byte) ([]int64, error) {
	at, err := ParseCursors(args, p.eng.Shards())
	if err != nil {
		return nil, err
	}
	return lastSums(p.eng.Dir(), at), nil
}

// lastSums returns the checksum of the frame before each cursor, or -1 if that frame is not on
// disk.
func lastSums(dir *log.Dir, at []log.Cursor) []int64 {
	sums := make([]int64, len(at))
	for i, c := range at {
		sums[i] = lastSum(dir.Log(i), c)
	}
	return sums
}

func lastSum(l *log.Log, c log.Cursor) int64 {
	if c.Offset == 0 {
		return -1
	}
	c.Offset--
	r, err := l.NewReader(c, log.ReaderOptions{})
	if err != nil {
		return -1
	}
	defer r.Close()
	if f, err := r.Next(); err != nil || f.Cursor != c {
		return -1
	}
	return int64(binary.LittleEndian.Uint32(r.Raw())) // a frame begins with its checksum
}

// differingShards compares the last frame before each cursor with the primary's, and returns the
// shards where they differ. Both histories contain these cursors. If the primary does not know
// REPL.CHECK, differingShards returns no shards.
func (r *Replica) differingShards(c *client.Conn, at []log.Cursor) (shards []int, err error) {
	args := [][]byte{[]byte("REPL.CHECK")}
	for _, cur := range at {
		args = append(args, strconv.AppendUint(nil, cur.Generation, 10), strconv.AppendUint(nil, cur.Offset, 10))
	}
	if err := c.Send(r.greetingTime(), args...); err != nil {
		return nil, err
	}

	// An older primary, or a user without this permission, must not stop the replication.
	v, err := c.Skip()
	if err != nil {
		return nil, err
	}
	if e, bad := v.(client.Error); bad {
		r.o.Logger.Warn("replication: can't compare the last writes with the primary", "error", e)
		return nil, nil
	}

	// A frame that one side has already deleted proves nothing, and counts as equal.
	theirs, ok := v.([]any)
	if !ok || len(theirs) != len(at) {
		return nil, errors.New("REPL.CHECK: unexpected reply")
	}
	for i, own := range lastSums(r.o.Engine.Dir(), at) {
		sum, ok := theirs[i].(int64)
		if !ok {
			return nil, errors.New("REPL.CHECK: unexpected reply")
		}
		if own >= 0 && sum >= 0 && own != sum {
			shards = append(shards, i)
		}
	}
	return shards, nil
}
