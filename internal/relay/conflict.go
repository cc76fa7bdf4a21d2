package relay

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// errReread makes the relay drop the batches that wait, and read on from the sink's position.
var errReread = errors.New("the documents that wait are out of date")

// resolve commits documents that need unique values which the sink has under other keys. They are
// the events of a batch from index from up to index to, and refusal is the sink's answer to them.
//
// Each document is of another moment, so the sink can see a duplicate that the server never had.
// resolve therefore reads the documents again, in one transaction with those that hold the values.
// If the sink refuses these too, the duplicate is real, and resolve returns that refusal. After a
// success it returns errReread, because the batches that wait may have older states of the keys.
func (r *Relay) resolve(ctx context.Context, b *batch, from, to int, refusal error) error {
	var keys []sink.Key
	var skipped []sink.Event
	for _, e := range b.events[from:to] {
		keys = append(keys, sink.Key{DB: e.DB, Name: string(e.Key)})
		if e.Op == sink.OpRejected {
			skipped = append(skipped, e)
		}
	}

	// In a cluster a holder can be of a group whose copy has a newer epoch than this group knows.
	rd := newReader(r, b.stateAfter(to), nil, "")
	epoch := rd.state.Epoch
	if b.group != "" {
		rd, epoch = r.newGroups(nil).newReader(b.group, rd.state), r.committed.Cluster.Epoch
	}
	defer rd.close()
	if err := rd.identify(ctx); err != nil {
		return err
	}

	// The new document of a holder can need the value of yet another key.
	for {
		conflict, ok := errors.AsType[*sink.ConflictError](refusal)
		if !ok || len(keys)+len(conflict.Holders) > 2*readKeys {
			return refusal
		}
		keys = append(keys, conflict.Holders...)
		events, err := rd.reread(ctx, keys, epoch)
		switch {
		case errors.Is(err, ErrGap): // the next reader finds the gap too, and repairs it
			return errReread
		case err != nil:
			return err
		case events == nil:
			return refusal
		}
		if refusal = r.store(ctx, slices.Concat(skipped, events), r.committed.withPart(b.group, rd.state)); refusal == nil {
			return errReread
		}
	}
}

// reread reads keys in one transaction, and returns an event for each. It returns none if the
// values are too large for that.
func (r *reader) reread(ctx context.Context, keys []sink.Key, epoch int64) ([]sink.Event, error) {
	// A sink has keys that the relay does not follow while a copy with other prefixes is under way.
	var b batch
	var list []document
	for _, k := range keys {
		d := document{db: k.DB, key: []byte(k.Name), timeMS: time.Now().UnixMilli()}
		if r.cfg.follows(k) {
			list = append(list, d)
		} else {
			b.addDelete(&d)
		}
	}

	err := r.atOwners(ctx, list, func(c *client.Conn, list []document, _ bool) error { return r.describe(c, list) })
	if err != nil {
		return nil, ofServer("TYPE and MEMORY USAGE", err)
	}
	size := 0
	for i := range list {
		size += list[i].size
	}
	if size > batchBytes {
		return nil, nil
	}
	if err := r.readDocuments(ctx, list); err != nil {
		return nil, err
	}

	// A value that has become too large has a later change, which will be rejected.
	for i := range list {
		switch d := &list[i]; {
		case d.stale:
			return nil, errReread
		case d.kind == nil || d.value == nil:
			b.addDelete(d)
		default:
			b.addPut(d, epoch)
		}
	}
	return b.events, nil
}

// follows reports whether the relay sends the changes of a key.
func (c *Config) follows(k sink.Key) bool {
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(k.Name, prefix) }
	return (c.DB == AllDBs || c.DB == k.DB) && (len(c.Prefixes) == 0 || slices.ContainsFunc(c.Prefixes, hasPrefix))
}
