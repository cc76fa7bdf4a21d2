package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/kevydb/kevy/internal/relay/sink"
)

const (
	// bulkSize is the size at which a bulk is sent. Hosted services limit a request to 10 MB.
	bulkSize = 4 << 20
	// writeBits is how many bits of a version count the writes of a claim. The rest is the claim.
	writeBits = 36
)

// Commit implements sink.Sink.
func (x *index) Commit(ctx context.Context, events []sink.Event, position string) error {
	// An idle relay writes nothing, but must notice that it is fenced.
	if len(events) == 0 && position == x.held.Position {
		if err := x.stillHeld(ctx); err != nil {
			return err
		}
		return x.checkAlias(ctx)
	}

	// There are no transactions. The position comes last, so a failure only repeats events.
	var err error
	if len(events) > 0 {
		if err = x.checkAlias(ctx); err == nil {
			err = x.write(ctx, events)
		}
	}
	if len(events) == 1 && events[0].Op == sink.OpPut && errors.Is(err, sink.ErrRejected) {
		err = cmp.Or(x.checkSetup(ctx, &events[0]), err)
	}
	if err == nil {
		r := x.held.record
		r.Position = position
		err = x.writePosition(ctx, r, x.held.revision)
	}
	// A missing alias or a version conflict is how a fenced relay fails.
	if hasStatus(err, http.StatusNotFound) || hasStatus(err, http.StatusConflict) {
		return cmp.Or(x.stillHeld(ctx), err)
	}
	return err
}

// write applies the events in their order.
func (x *index) write(ctx context.Context, events []sink.Event) error {
	// The buffer is not used again, because net/http may still read it after an early reply.
	var bulk []byte
	for i := range events {
		e := &events[i]
		if e.Op.HasKey() {
			bulk = x.appendItems(bulk, e)
		}

		// A bulk leaves when it is full, at the end, and before an event that must see its documents.
		if len(bulk) > 0 && (!e.Op.HasKey() || len(bulk) >= bulkSize || i == len(events)-1) {
			if err := x.restoreTemplates(ctx); err != nil {
				return err
			}
			if err := x.sendBulk(ctx, bulk); err != nil {
				return err
			}
			bulk = nil
		}
		if e.Op == sink.OpReset || e.Op == sink.OpSweep {
			if err := x.removeMany(ctx, e); err != nil {
				return err
			}
		}
	}
	return nil
}

// appendItems appends the lines of a bulk for an event about one key.
func (x *index) appendItems(bulk []byte, e *sink.Event) []byte {
	if e.Op == sink.OpPut {
		bulk = x.appendVersion(appendID(append(bulk, `{"index":{"require_alias":true,"_id":`...), e))
		return append(x.fields.appendDocument(bulk, e, x.held.Claim), '\n')
	}

	// A deletion names the index. It has no require_alias, and would create an index in place of a
	// missing alias.
	bulk = sink.AppendJSON(append(bulk, `{"delete":{"_index":`...), []byte(x.index))
	bulk = x.appendVersion(appendID(append(bulk, `,"_id":`...), e))

	// A rejected event is also listed in the index of the position.
	if e.Op == sink.OpRejected {
		bulk = sink.AppendJSON(append(bulk, `{"index":{"_index":`...), []byte(x.stateIndex()))
		bulk = append(appendID(append(bulk, `,"_id":`...), e), "}}\n"...)
		bulk = append(append(bulk, e.JSON...), '\n')
	}
	return bulk
}

// appendVersion ends the line of an action with the next version. A reset or a sweep raises a
// document's version by one, so external_gte is needed where external would refuse the next write.
func (x *index) appendVersion(bulk []byte) []byte {
	x.writes++
	bulk = append(bulk, `,"version_type":"external_gte","version":`...)
	return append(strconv.AppendInt(bulk, x.held.Claim<<writeBits+x.writes, 10), "}}\n"...)
}

// sendBulk fails if any item has failed. The status of the reply is 200 also then.
func (x *index) sendBulk(ctx context.Context, bulk []byte) error {
	if x.writes >= 1<<writeBits {
		return errors.New("the claim has used up its versions")
	}
	var reply struct{ Items []map[string]failure }
	err := x.do(ctx, request{
		method: http.MethodPost, index: x.alias(), path: "/_bulk?filter_path=items.*.status,items.*.error", body: bulk,
	}, &reply)
	if hasStatus(err, http.StatusRequestEntityTooLarge) {
		return fmt.Errorf("%w: 413: a request of %d bytes is above http.max_content_length", sink.ErrTooLarge, len(bulk))
	}
	if err != nil {
		return err
	}
	if len(reply.Items) == 0 {
		return fmt.Errorf("%w: the reply to a bulk has no items", sink.ErrPermanent)
	}

	// Refused content counts only if nothing else has failed. Otherwise the relay could skip an
	// event that a fenced relay or a wrong login has failed to write.
	var rejected error
	for _, item := range reply.Items {
		for action, result := range item {
			switch {
			case result.Cause.Type == "": // a success, also the deletion of a missing document
			case !result.aboutDocument() || action != "index":
				return classify("bulk "+action, &result)
			case rejected == nil:
				rejected = fmt.Errorf("%w: %w", sink.ErrRejected, &result)
			}
		}
	}
	return rejected
}

// removeMany removes the documents that a reset or a sweep is about.
func (x *index) removeMany(ctx context.Context, e *sink.Event) error {
	// The limit on the claim keeps a late request of this relay from deleting the documents of a newer
	// one. The limit on the index protects a copy that has got the alias since checkAlias.
	query := fmt.Sprintf(`"filter": [{"range": {"claim": {"lte": %d}}}, {"term": {"_index": %s}}]`,
		x.held.Claim, sink.AppendJSON(nil, []byte(x.index)))
	if e.Op == sink.OpSweep {
		query += fmt.Sprintf(`, "must_not": {"term": {"epoch": %d}}`, e.Document.Epoch)
	} else if e.DB != sink.NoDB {
		query += fmt.Sprintf(`, "must": {"term": {"db": %d}}`, e.DB)
	}

	// The query sees only documents that a refresh has made visible. The deletion is conditional on
	// the revision that the query saw, so it fails for a document that was written since.
	if err := x.refresh(ctx, x.alias()); err != nil {
		return err
	}
	var reply struct {
		TimedOut bool `json:"timed_out"`
		Failures []struct{}
	}
	err := x.do(ctx, request{
		method: http.MethodPost, index: x.alias(), path: "/_delete_by_query",
		body: []byte(`{"query": {"bool": {` + query + `}}}`), timeout: deleteTimeout,
	}, &reply)

	// The status is 200 also if only some documents were deleted.
	if err == nil && (reply.TimedOut || len(reply.Failures) > 0) {
		return fmt.Errorf("the %s of %s is incomplete: %d failures", e.Op, x.index, len(reply.Failures))
	}
	return err
}
