package relay

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/log"
)

// isNewEntry reports whether a client or a script has made a change with XADD. RENAME, COPY, MOVE,
// RESTORE and an undo log that effect too, for entries that were published before and for
// placeholders. A frame of an older data format names no command.
func isNewEntry(e *feedclient.Event) bool {
	if e.Cause == log.ByCopy.String() { // a copy rebuilds a stream, and names the command of its new entries
		return e.Command == "XADD"
	}
	return string(e.Argv[0]) == "XADD" && (e.Command == "XADD" || e.Command == "") && e.Cause != log.ByRestore.String()
}

// missesEntries reports whether a full copy from Redis says that entries of a stream may have come
// and gone while the follower was away. See package resync.
func missesEntries(e *feedclient.Event) bool {
	return e.Cause == log.ByCopy.String() && e.Command == "XSETID"
}

// outboxGap reports that a full copy may lack entries of a stream. A relay that stops at gaps first
// commits the earlier messages.
func (r *reader) outboxGap(ctx context.Context, e *feedclient.Event, at id) error {
	cause := fmt.Sprintf("the stream %.200q was trimmed or deleted while kevy had no link to Redis, so the full resync "+
		"may lack messages (beside Redis, MAXLEN must keep the entries of an outage)", e.Key)
	if r.cfg.stopsAtGap() {
		if err := r.flush(ctx); err != nil {
			return err
		}
		return gapError(cause)
	}
	r.cfg.Log.Warn("changes are missing", "cause", cause)
	r.tracker.update(func(s *Status) { s.Gaps++ })
	r.batch.addGap(at, "gap", nil)
	return nil
}

// messageID returns the id of an entry's message. That is usually the id of its frame. But an entry
// of Redis gets a second frame if it returns with a dump, so its id is made of the entry itself.
// The frames of Redis have no author, which tells them from those after a cutover.
func (r *reader) messageID(ctx context.Context, e *feedclient.Event, at id) ([]byte, error) {
	name := make([]byte, 0, idRoom)
	if e.User != "" || e.Client != "" || e.Address != "" || r.groups != nil {
		return at.append(name), nil
	}
	if r.upstream == nil {
		from, err := r.server.Upstream(ctx)
		if err != nil {
			return nil, ofServer("FEED.INFO", err)
		}
		r.upstream = &from
	}
	if !r.upstream.FromRedis {
		return at.append(name), nil
	}

	// Two streams can have the same entry id, and so can one that went back to a dump.
	sums := make([]byte, 0, 128)
	for _, arg := range e.Argv[1:] {
		sums = binary.LittleEndian.AppendUint64(sums, xxh3.Hash(arg))
	}
	return fmt.Appendf(name, "%d-%s-r%016x", e.DB, e.Argv[2], xxh3.Hash(sums)), nil
}
