package search

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// fieldMappings describes a document. The field "value" has the key's exact value. It is not
// indexed, so values of different types do not conflict. Its text is indexed in "hash" and "text".
var fieldMappings = map[string]string{
	"db":         `{"type": "integer"}`,
	"key":        `{"type": "keyword", "ignore_above": 8191}`,
	"key_base64": `{"type": "binary"}`,
	"type":       `{"type": "keyword"}`,
	"expires":    `{"type": "date", "format": "epoch_millis||strict_date_optional_time", "ignore_malformed": true}`,
	"epoch":      `{"type": "long"}`,
	"claim":      `{"type": "long"}`,
	"value":      `{"type": "object", "enabled": false}`,
	"hash":       `{"type": "object", "dynamic": true}`,
	"text":       `{"type": "text"}`,
}

// asText is the dynamic template that indexes the fields of hashes as text. So no value decides the
// type of a field, and no later value is refused. Its argument is the type that the server detects.
const asText = `{"path_match": "hash.*", "match_mapping_type": %q, "mapping": {
	"type": "text", "copy_to": "text", "fields": {"keyword": {"type": "keyword", "ignore_above": 256}}}}`

// definitions are parts of a mapping by their names.
type definitions = map[string]json.RawMessage

// mapping is the mapping that an index has.
type mapping struct {
	DateDetection *bool         `json:"date_detection"`
	Templates     []definitions `json:"dynamic_templates"`
	Properties    map[string]struct {
		Type             string
		Dynamic, Enabled json.RawMessage
		Properties       map[string]struct{}
	}
}

// check refuses a mapping with which a sweep would select the wrong documents.
func (m *mapping) check(index string) error {
	for _, name := range []string{"claim", "epoch"} {
		if field, has := m.Properties[name]; has && field.Type != "long" {
			return fmt.Errorf("%w: index %s maps the field %s as %q, and the relay needs \"long\": create the index without "+
				"that field", sink.ErrPermanent, index, name, field.Type)
		}
	}
	return nil
}

// missingTemplates returns the sink's dynamic templates that the mapping lacks.
func (m *mapping) missingTemplates() (missing []definitions) {
	need := func(name, detected string) {
		if !slices.ContainsFunc(m.Templates, func(t definitions) bool { return t[name] != nil }) {
			missing = append(missing, definitions{name: fmt.Appendf(nil, asText, detected)})
		}
	}
	need("hash_fields", "string")
	if m.DateDetection == nil { // it is on by default
		need("hash_dates", "date")
	}
	return missing
}

// additions returns the request that adds what the mapping lacks, and changes nothing else.
func (m *mapping) additions() ([]byte, error) {
	fields := definitions{}
	for name, definition := range fieldMappings {
		// A "hash" that only lists some fields still has to take the others.
		field, has := m.Properties[name]
		plainHash := name == "hash" && field.Type == "" && field.Dynamic == nil && field.Enabled == nil
		if !has || plainHash {
			fields[name] = json.RawMessage(definition)
		}
	}

	// The server replaces the whole list of templates, and uses the first one that matches.
	templates := slices.Concat(m.Templates, m.missingTemplates())
	return json.Marshal(struct {
		Templates  []definitions `json:"dynamic_templates"`
		Properties definitions   `json:"properties"`
	}{templates, fields})
}

// prepareIndex creates the index if it is missing, and completes its mapping. So a user can create
// the index first, with shards, analyzers and fields of their choice.
func (x *index) prepareIndex(ctx context.Context) (*description, error) {
	info, err := x.describe(ctx)
	if hasStatus(err, http.StatusNotFound) {
		info, err = x.createIndex(ctx)
	}
	if err == nil {
		err = info.Mappings.check(x.index)
	}
	if err != nil {
		return nil, err
	}
	return info, x.completeMapping(ctx, &info.Mappings)
}

func (x *index) completeMapping(ctx context.Context, m *mapping) error {
	// The field "claim" shows that the index has the sink's fields.
	if _, has := m.Properties["claim"]; has && m.missingTemplates() == nil {
		return nil
	}
	body, err := m.additions()
	if err != nil {
		return err
	}
	return x.do(ctx, request{method: http.MethodPut, index: x.index, path: "/_mapping", body: body}, nil)
}

// restoreTemplates prepares for a bulk with new names of hash fields. A user who adds a dynamic
// template replaces ours with it. "2026-03-01" would then make a field a date, for good, and the
// next text in that field would be refused.
func (x *index) restoreTemplates(ctx context.Context) error {
	if len(x.fields) == x.checkedFields {
		return nil
	}
	info, err := x.describe(ctx)
	if err == nil {
		err = x.completeMapping(ctx, &info.Mappings)
	}
	if err == nil {
		x.checkedFields = len(x.fields)
	}
	return err
}

// createIndex creates the index without a definition, which would override an index template.
func (x *index) createIndex(ctx context.Context) (*description, error) {
	if err := x.create(ctx, x.index, `{}`); err != nil {
		return nil, err
	}
	info, err := x.describe(ctx)
	if err != nil || info.Settings.Index.Query.DefaultField != nil {
		return info, err
	}
	body := []byte(`{"index.query.default_field": "text"}`)
	return info, x.do(ctx, request{method: http.MethodPut, index: x.index, path: "/_settings", body: body}, nil)
}
