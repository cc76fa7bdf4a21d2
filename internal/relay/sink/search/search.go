package search

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// Kind describes the sink.
var Kind = sink.Kind{
	Schemes: []string{"opensearch", "opensearch+https", "elasticsearch", "elasticsearch+https"},
	Emits:   []sink.Emit{sink.Documents},
	Partial: true,
	Open:    open,
}

type index struct {
	config
	client      *http.Client
	name, owner string

	held   stored // what this relay wrote last; its claim is 0 before the first Claim
	writes int64  // in this claim
	fields hashFields

	checkedFields int // how many of them there were when restoreTemplates last looked
}

func open(t sink.Target) (sink.Sink, error) {
	c, err := parseTarget(t)
	if err != nil {
		return nil, fmt.Errorf("search index: %w", err)
	}
	return &index{config: c, client: newClient(t.TLS), name: t.Name, owner: rand.Text()}, nil
}

// Close implements sink.Sink.
func (x *index) Close() error {
	x.client.CloseIdleConnections()
	return nil
}

func (x *index) stateIndex() string  { return x.index + "-relay" }
func (x *index) aliasPrefix() string { return x.index + "-writer-" }
func (x *index) alias() string       { return fmt.Sprint(x.aliasPrefix(), x.held.Claim) }

// record is the position's document.
type record struct {
	Name      string `json:"name"`
	Owner     string `json:"owner"`
	Claim     int64  `json:"claim"`
	IndexUUID string `json:"index_uuid"`
	Position  string `json:"position"`
}

// revision identifies a write of a document. It is zero if the document does not exist.
type revision struct {
	SeqNo       int64 `json:"_seq_no"`
	PrimaryTerm int64 `json:"_primary_term"`
}

type stored struct {
	record
	revision
}

// readPosition reads the position's document. It fails if the document is another relay's.
func (x *index) readPosition(ctx context.Context) (stored, error) {
	var reply struct {
		revision
		Source record `json:"_source"`
	}
	err := x.do(ctx, request{method: http.MethodGet, index: x.stateIndex(), path: "/_doc/position"}, &reply)
	r := reply.Source
	switch {
	case hasStatus(err, http.StatusNotFound):
		return stored{}, nil
	case err != nil:
		return stored{}, err
	case r.Name != x.name:
		return stored{}, fmt.Errorf("%w: index %s belongs to the relay %q; give each relay an index of its own",
			sink.ErrPermanent, x.index, r.Name)
	case x.held.Claim != 0 && r.Owner != x.owner && r.Claim >= x.held.Claim:
		// A lower claim is an earlier relay's. It returns when a snapshot is restored.
		return stored{}, sink.ErrFenced
	}
	return stored{r, reply.revision}, nil
}

// writePosition replaces the given revision of the position's document.
func (x *index) writePosition(ctx context.Context, r record, old revision) error {
	path := "/_create/position"
	if old != (revision{}) {
		path = fmt.Sprintf("/_doc/position?if_seq_no=%d&if_primary_term=%d", old.SeqNo, old.PrimaryTerm)
	}
	body, err := json.Marshal(r)
	if err != nil {
		return err
	}
	var written revision
	err = x.do(ctx, request{method: http.MethodPut, index: x.stateIndex(), path: path, body: body}, &written)
	if err != nil {
		return err
	}
	x.held = stored{r, written}
	return nil
}

// stillHeld fails if the position's document is not as this relay has left it.
func (x *index) stillHeld(ctx context.Context) error {
	now, err := x.readPosition(ctx)
	if err == nil && now != x.held {
		return sink.ErrMoved
	}
	return err
}

// Check implements sink.Sink. It tests the permissions to read, but not those to write.
func (x *index) Check(ctx context.Context) (string, error) {
	now, err := x.readPosition(ctx)
	if err != nil {
		return "", err
	}
	info, err := x.describe(ctx)
	if hasType(err, "index_not_found_exception") {
		return "", nil
	}
	if err == nil {
		err = info.Mappings.check(x.index)
	}
	if err != nil || info.uuid() != now.IndexUUID {
		return "", err
	}
	return now.Position, nil
}
