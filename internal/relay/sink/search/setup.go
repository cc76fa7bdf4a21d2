package search

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// checkAlias fails unless the claim's alias names the relay's index and no other. A snapshot that
// is restored under another name brings the alias along. The next Claim takes a new alias.
func (x *index) checkAlias(ctx context.Context) error {
	var indexes map[string]struct{}
	if err := x.do(ctx, request{method: http.MethodGet, index: x.alias(), path: "/_alias"}, &indexes); err != nil {
		return err
	}
	for name := range indexes {
		if name != x.index {
			return fmt.Errorf("the alias %s also names the index %s, so the relay takes a new alias", x.alias(), name)
		}
	}
	return nil
}

// The errors that the content of a document causes.
var (
	documentTypes = []string{
		"mapper_parsing_exception", "document_parsing_exception", "strict_dynamic_mapping_exception", "mapper_exception",
	}
	// These are parts of the reason of an illegal_argument_exception. That type also stands for a
	// missing pipeline, a missing write index and other faults of the setup.
	documentReasons = []string{"immense term", "Limit of total fields", "mapper [", "startOffset", "is too large"}
)

// aboutDocument reports whether the failure of a bulk's item may come from the item's content.
func (f *failure) aboutDocument() bool {
	inReason := func(words string) bool { return strings.Contains(f.Cause.Reason, words) }
	return f.Status == http.StatusBadRequest && (slices.Contains(documentTypes, f.Cause.Type) ||
		slices.ContainsFunc(documentReasons, inReason) || f.Cause.Header.Processor != nil)
}

// checkSetup follows the refusal of an event. It writes the key's present document again, and fails
// if the server refuses that too. The server has taken that document before, so the setup has
// changed, for example by a pipeline. A rejected event would then delete a document that is right.
func (x *index) checkSetup(ctx context.Context, refused *sink.Event) error {
	var id string
	var reply struct {
		Source struct {
			Type           string
			Value          json.RawMessage
			Expires, Epoch int64
		} `json:"_source"`
	}
	_ = json.Unmarshal(appendID(nil, refused), &id) // it is a JSON string
	path := "/_doc/" + strings.ReplaceAll(url.QueryEscape(id), "+", "%20")
	err := x.do(ctx, request{method: http.MethodGet, index: x.index, path: path}, &reply)
	if hasStatus(err, http.StatusNotFound) || err == nil && reply.Source.Value == nil {
		return nil
	}
	if err != nil {
		return err
	}

	present, old := *refused, reply.Source
	present.Document = sink.Document{Type: old.Type, Value: old.Value, ExpiresMS: old.Expires, Epoch: old.Epoch}
	if err = x.sendBulk(ctx, x.appendItems(nil, &present)); errors.Is(err, sink.ErrRejected) {
		return fmt.Errorf("%w: index %s also refuses the document %.200q as it has it now, so check its pipelines and "+
			"mapping, or delete that document: %s", sink.ErrPermanent, x.index, id, err.Error())
	}
	return err
}
