package search

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// stateIndexDefinition indexes only what a search for rejected events needs.
const stateIndexDefinition = `{
	"settings": {"number_of_shards": 1, "auto_expand_replicas": "0-1"},
	"mappings": {"dynamic": false, "properties": {"op": {"type": "keyword"}}}}`

// description is what the server says about an index.
type description struct {
	Aliases  map[string]struct{}
	Mappings mapping
	Settings struct {
		Index struct {
			UUID  string
			Query struct {
				DefaultField json.RawMessage `json:"default_field"`
			}
		}
	}
}

func (d *description) uuid() string { return d.Settings.Index.UUID }

func (x *index) describe(ctx context.Context) (*description, error) {
	var reply map[string]*description
	if err := x.do(ctx, request{method: http.MethodGet, index: x.index}, &reply); err != nil {
		return nil, err
	}
	if reply[x.index] == nil {
		return nil, fmt.Errorf("%w: %s is an alias or a data stream; name an index", sink.ErrPermanent, x.index)
	}
	return reply[x.index], nil
}

// Claim implements sink.Sink.
func (x *index) Claim(ctx context.Context) (string, error) {
	// A fenced relay, or one of another name, stops here and changes nothing.
	now, err := x.readPosition(ctx)
	if err != nil {
		return "", err
	}

	// The first claim creates what is missing.
	info, err := x.prepareIndex(ctx)
	if err != nil {
		return "", err
	}
	if now.Claim == 0 {
		if err := x.create(ctx, x.stateIndex(), stateIndexDefinition); err != nil {
			return "", err
		}
	}

	// The new claim must be above all that have written documents, because it leads their versions.
	highest, err := x.highestClaim(ctx)
	if err != nil {
		return "", err
	}

	if err := x.takePosition(ctx, info.uuid(), highest); err != nil {
		return "", err
	}

	// Documents are written through the alias of a claim. Removing the older aliases fences those
	// writers.
	x.writes, x.checkedFields = 0, 0
	return x.held.Position, x.takeAlias(ctx)
}

// takePosition writes a claim above highest into the position's document. A relay that is running
// changes the document with each commit, so it can take several tries.
func (x *index) takePosition(ctx context.Context, uuid string, highest int64) error {
	for tries := 1; ; tries++ {
		now, err := x.readPosition(ctx)
		if err != nil {
			return err
		}

		// The position counts only for the index that it was written for. A new index needs a copy.
		r := record{Name: x.name, Owner: x.owner, Claim: max(highest, now.Claim, x.held.Claim) + 1, IndexUUID: uuid}
		if now.IndexUUID == uuid {
			r.Position = now.Position
		}
		if err := x.writePosition(ctx, r, now.revision); !hasStatus(err, http.StatusConflict) || tries == 20 {
			return err
		}
	}
}

func (x *index) create(ctx context.Context, name, definition string) error {
	err := x.do(ctx, request{method: http.MethodPut, index: name, body: []byte(definition)}, nil)
	if hasType(err, "resource_already_exists_exception") {
		return nil
	}
	return err
}

// highestClaim returns the highest claim among the documents. That claim is above the position's if
// the position was deleted or restored. The documents' versions would then refuse each write.
func (x *index) highestClaim(ctx context.Context) (int64, error) {
	if err := x.refresh(ctx, x.index); err != nil {
		return 0, err
	}
	var reply struct {
		Aggregations struct{ Claim struct{ Value float64 } }
	}
	err := x.do(ctx, request{
		method: http.MethodPost, index: x.index, path: "/_search?allow_partial_search_results=false",
		body: []byte(`{"size": 0, "aggs": {"claim": {"max": {"field": "claim"}}}}`),
	}, &reply)
	return int64(reply.Aggregations.Claim.Value), err
}

// refresh makes all documents visible to searches.
func (x *index) refresh(ctx context.Context, name string) error {
	var reply struct {
		Shards struct{ Failed int } `json:"_shards"`
	}
	err := x.do(ctx, request{method: http.MethodPost, index: name, path: "/_refresh"}, &reply)
	if err == nil && reply.Shards.Failed > 0 {
		return fmt.Errorf("the refresh of %s failed on %d shards", x.index, reply.Shards.Failed)
	}
	return err
}

// takeAlias adds the alias of this claim, and removes those of earlier claims. It also learns the
// hash fields of the mapping.
func (x *index) takeAlias(ctx context.Context) error {
	info, err := x.describe(ctx)
	if err != nil {
		return err
	}

	// The index may have been replaced since the position was taken.
	if info.uuid() != x.held.IndexUUID {
		return sink.ErrMoved
	}

	x.fields = hashFields{}
	for name := range info.Mappings.Properties["hash"].Properties {
		x.fields[name] = true
	}

	// One request adds and removes the aliases, so the change is atomic.
	actions := []aliasAction{x.aliasAction("add", x.alias())}
	for alias := range info.Aliases {
		number, isOurs := strings.CutPrefix(alias, x.aliasPrefix())
		if claim, err := strconv.ParseInt(number, 10, 64); isOurs && err == nil && claim < x.held.Claim {
			actions = append(actions, x.aliasAction("remove", alias))
		}
	}
	if err := x.changeAliases(ctx, actions...); err != nil {
		return err
	}

	// A newer relay that has claimed in the meantime may not have seen this alias.
	err = x.stillHeld(ctx)
	if errors.Is(err, sink.ErrFenced) {
		_ = x.changeAliases(ctx, x.aliasAction("remove", x.alias())) // or the next Claim removes it
	}
	return err
}

type aliasAction map[string]map[string]string

func (x *index) aliasAction(verb, alias string) aliasAction {
	return aliasAction{verb: {"index": x.index, "alias": alias}}
}

func (x *index) changeAliases(ctx context.Context, actions ...aliasAction) error {
	body, err := json.Marshal(map[string][]aliasAction{"actions": actions})
	if err != nil {
		return err
	}
	var reply struct{ Acknowledged bool }
	err = x.do(ctx, request{method: http.MethodPost, path: "/_aliases", body: body}, &reply)
	if err == nil && !reply.Acknowledged {
		return fmt.Errorf("not every node has acknowledged the alias %s", x.alias())
	}
	return err
}
