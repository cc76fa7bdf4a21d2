package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

const (
	completePrefix  = manifestName + ".complete." // the id of a history follows
	completeVersion = 1
	maxComplete     = 64 << 10
	// sidelineEvery is how often, at most, a quiet server whose history is not the current one writes
	// the manifest. With a short interval it could otherwise keep the current server from ever
	// succeeding.
	sidelineEvery = 10 * time.Second
)

// completeRecord says until when a history has all frames. A quiet server writes this small object
// in place of the manifest.
type completeRecord struct {
	Version    int          `json:"version"`
	BeganMS    int64        `json:"began_ms"` // of the history, whose id can be used again
	Ends       []log.Cursor `json:"ends"`     // the record is void if the history ends elsewhere
	UntilMS    int64        `json:"until_ms"`
	IntervalMS int64        `json:"interval_ms"`
	Stopped    bool         `json:"stopped,omitempty"` // the server has stopped cleanly
}

func completeName(id int) string { return completePrefix + strconv.Itoa(id) }

// recordComplete records that a.own has all frames up to the time now.
func (a *Archiver) recordComplete(ctx context.Context, now int64) error {
	// A primary that has lost its lease since it read the clock may have a successor that writes.
	if a.src.Leads != nil && !a.src.Leads() {
		return nil
	}

	// Readers compare the times of a cluster's groups, and other writers must see that a history
	// which is not current is still in use. Both look only at the manifest.
	signOfLife := !a.man.isCurrent(a.own) && now-a.own.CutMS >= sidelineEvery.Milliseconds()
	if signOfLife || (a.folder != nil && now > a.own.CutMS) {
		h := a.own.clone()
		h.CutMS = now
		if err := a.publish(ctx, h, nil); err != nil {
			return err
		}
	}
	if a.folder != nil {
		return nil
	}

	// When a replica or a node of a group stops, the store goes on elsewhere.
	goesOn := !a.isSolePrimary() || (a.src.HasPrimary != nil && a.src.HasPrimary())
	b, err := json.Marshal(completeRecord{
		Version: completeVersion, BeganMS: a.own.BeganMS, Ends: a.own.ends(), UntilMS: now,
		IntervalMS: a.interval().Milliseconds(), Stopped: a.stopping && !goesOn,
	})
	if err != nil {
		return err
	}
	b = vfs.AddChecksum(append(b, '\n'))
	return a.o.Store.Put(ctx, completeName(a.own.ID), bytes.NewReader(b), int64(len(b)))
}

// readComplete returns until when a history is complete. If the record is void or can't be read,
// the manifest's time counts. IntervalMS is 0 if an older kevy has written the history.
func readComplete(ctx context.Context, s Store, h *history) (completeRecord, error) {
	least := completeRecord{UntilMS: h.CutMS, IntervalMS: h.activity().IntervalMS}
	b, _, err := s.Load(ctx, completeName(h.ID), maxComplete)
	if err != nil && !errors.Is(err, ErrCorrupt) {
		return least, err
	}

	var r completeRecord
	doc, whole := vfs.CutChecksum(b)
	readable := whole && json.Unmarshal(doc, &r) == nil && r.Version == completeVersion
	if readable && r.BeganMS == h.BeganMS && slices.Equal(r.Ends, h.ends()) && r.UntilMS >= h.CutMS {
		return r, nil
	}
	return least, nil
}
