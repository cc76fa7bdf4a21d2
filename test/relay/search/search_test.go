// Package search tests the sink for a search index against a real OpenSearch.
package search

import (
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/search"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/test/relay/trial"
)

var system = sinktest.System{
	Kind: search.Kind, AtLeastOnce: true,
	New: func(t testing.TB, name string, _ sink.Emit) *sinktest.Destination {
		needServer(t)
		link := sinktest.NewLink(t, node.addr)

		// OpenSearch takes long to start, so the short kill test only cuts its connections.
		var crash func(testing.TB)
		if kills := flag.Lookup("kill.kills"); kills.Value.String() != kills.DefValue {
			crash = node.crash
		}
		return &sinktest.Destination{
			URL: "opensearch://" + link.Addr + "?index=" + name, Link: link, Crash: crash,
			Documents: func(t testing.TB) (docs []sinktest.Document) {
				for _, s := range find(t, name, "*:*") {
					docs = append(docs,
						sinktest.Document{DB: s.DB, Key: s.Key, Type: s.Type, Value: s.Value, ExpiresMS: s.Expires})
				}
				return docs
			},
			Refuse: func(testing.TB) int { return 3<<20 + 1000 }, // a document has its text twice

			LosePosition: func(t testing.TB, _ string) { call(t, "DELETE /"+name+"-relay", "") },
			Backup: func(t testing.TB, _ string) func() {
				saved := call(t, "GET /"+name+"-relay/_source/position", "")
				return func() { call(t, "PUT /"+name+"-relay/_doc/position", string(saved)) }
			},
			Misconfigure: func(t testing.TB) func() {
				call(t, "PUT /"+name+"/_settings", `{"index.default_pipeline": "missing"}`)
				return func() { call(t, "PUT /"+name+"/_settings", `{"index.default_pipeline": null}`) }
			},
		}
	},
}

func TestConformance(t *testing.T) { sinktest.Run(t, system) }

// open returns a relay whose index has the relay's name.
func open(t testing.TB) *trial.Relay {
	needServer(t)
	return trial.Open(t, search.Kind, "opensearch://"+node.addr, sinktest.NewName(), sink.Documents, nil)
}

func hash(r *trial.Relay, key, value string) sink.Event {
	return r.Put(0, key, sink.Document{Type: "hash", Value: []byte(value)})
}

// wantKeys compares the keys that a query finds, sorted and joined with spaces.
func wantKeys(t testing.TB, index, query, want string) {
	t.Helper()
	var keys []string
	for _, s := range find(t, index, query) {
		keys = append(keys, s.Key)
	}
	slices.Sort(keys)
	if got := strings.Join(keys, " "); got != want {
		t.Errorf("%s finds %q, want %q", query, got, want)
	}
}

func TestSearch(t *testing.T) {
	r := open(t).MustClaim("")
	r.MustCommit("1",
		hash(r, "ada", `{"name":"Ada Lovelace","born":"1815-12-10","home.city":"London","":"unnamed"}`),
		hash(r, "bo", `[[{"base64":"/w=="},"binary"],["born","unknown"],["home","Lovelace Road"]]`),
		r.Set(1, "note", "about Lovelace"),
		r.Put(0, "list", sink.Document{Type: "list", Value: []byte(`["red",{"base64":"AA=="}]`), ExpiresMS: 1001}),
		r.Put(0, "set", sink.Document{Type: "set", Value: []byte(`["red","blue"]`), ExpiresMS: math.MaxInt64}),
		r.Put(0, "zset", sink.Document{Type: "zset", Value: []byte(`{"red":"1.5"}`)}),
		r.Rejected(0, "large"))

	for query, want := range map[string]string{
		"hash.name:lovelace":               "ada",
		`hash.name.keyword:"Ada Lovelace"`: "ada",
		"hash.home_city:london":            "ada",
		"hash.born:unknown":                "bo",
		"lovelace":                         "ada bo note",
		"unnamed OR binary":                "ada bo",
		"red":                              "list set zset",
		"type:hash AND key:b*":             "bo",
		"db:1":                             "note",
		"expires:[* TO 2000-01-01]":        "list",
	} {
		wantKeys(t, r.Name, query, want)
	}
	wantKeys(t, r.Name+"-relay", "op:rejected", "large")
}

// Hashes whose field names are data stay below the index's limit of fields, also after a restart.
func TestManyFieldNames(t *testing.T) {
	r := open(t)
	for turn, position := range []string{"", "1"} {
		fields := map[string]string{}
		for i := range 600 {
			fields[fmt.Sprintf("f%d_%d", turn, i)] = fmt.Sprintf("v%dx%d", turn, i)
		}
		value, _ := json.Marshal(fields)
		r = r.Successor().MustClaim(position)
		r.MustCommit("1", hash(r, fmt.Sprint(turn), string(value)))
	}
	wantKeys(t, r.Name, "hash.f0_0:v0x0 OR v1x599", "0 1")
}

// The server answers 200 to a bulk in which an item has failed.
func TestIndexOfTheUser(t *testing.T) {
	r := open(t)
	call(t, "PUT /"+r.Name, `{"settings": {"number_of_shards": 2, "refresh_interval": -1},
		"mappings": {"properties": {"hash": {"properties": {"age": {"type": "integer"}}}}}}`)
	call(t, "PUT /"+r.Name+"/_doc/theirs", `{}`)
	r.MustClaim("")
	err := r.Commit("1", hash(r, "a", `{"age":"9"}`), hash(r, "b", `{"age":"old"}`))
	trial.WantError(t, err, sink.ErrRejected, "hash.age")
	r.MustCheck("")

	// The index is never refreshed by itself. A reset and a sweep leave the user's own document.
	r.MustCommit("1", hash(r, "flushed", `{"age":"20"}`), r.Reset(sink.NoDB), hash(r, "swept", `{"age":"30"}`))
	r.Epoch++
	r.MustCommit("2", hash(r, "a", `{"age":"9"}`), hash(r, "c", `{"age":"36"}`), r.Sweep())
	wantKeys(t, r.Name, "hash.age:>10", "c")
	call(t, "GET /"+r.Name+"/_doc/theirs", "")
}

// The server forgets the version of a deleted document, and would then take a stale write.
func TestFencedRelayChangesNothing(t *testing.T) {
	old := open(t)
	call(t, "PUT /"+old.Name, `{"settings": {"gc_deletes": "0s"}}`)
	old.MustClaim("").MustCommit("1", old.Set(0, "gone", "1"))
	r := old.Successor().MustClaim("1")
	r.Epoch++
	r.MustCommit("2", r.Delete(0, "gone"), r.Set(0, "new", "2"))
	wantKeys(t, r.Name, "*:*", "new")

	for _, stale := range []sink.Event{
		old.Set(0, "gone", "1"), old.Set(0, "other", "1"), old.Delete(0, "new"), old.Reset(sink.NoDB), old.Sweep(),
	} {
		trial.WantError(t, old.Commit("3", stale), sink.ErrFenced, "")
		wantKeys(t, r.Name, "*:*", "new")
	}
	want := fmt.Sprintf("%[1]s\n%[1]s-relay\n", r.Name)
	if got := string(call(t, "GET /_cat/indices/"+r.Name+"*?h=index&s=index", "")); got != want {
		t.Errorf("the indexes are %q, want %q", got, want)
	}

	// A request may have resolved the alias before the new relay removed it.
	call(t, "PUT /"+r.Name+"/_alias/"+r.Name+"-writer-1", "")
	for _, stale := range []sink.Event{old.Set(0, "new", "1"), old.Reset(sink.NoDB), old.Sweep()} {
		trial.WantError(t, old.Commit("3", stale), sink.ErrFenced, "")
		wantKeys(t, r.Name, "text:2", "new")
	}
}

// Without one of its two indexes, the relay has no position and copies again.
func TestDeletedIndex(t *testing.T) {
	r := open(t).MustClaim("").MustClaim("")
	r.MustCommit("1", r.Set(0, "a", "1"))
	call(t, "DELETE /"+r.Name, "")
	trial.WantError(t, r.Commit("1"), nil, "404")
	trial.WantError(t, r.Commit("2", r.Set(0, "b", "2")), nil, "404")
	r.MustCheck("").MustClaim("").MustCommit("1", r.Set(0, "a", "1"), r.Set(0, "b", "2"))

	// The documents' versions are those of a claim that no position remembers.
	call(t, "DELETE /"+r.Name+"-relay", "")
	r = r.Successor().MustCheck("").MustClaim("")
	r.Epoch++
	r.MustCommit("1", r.Set(0, "a", "3"), r.Sweep())
	wantKeys(t, r.Name, "*:*", "a")
}

// The index refuses a document that it has taken before, so the new value is not the cause.
func TestStricterMapping(t *testing.T) {
	r := open(t)
	age := func(lenient bool) string {
		const mapping = `{"properties": {"hash": {"properties": {"age": {"type": "integer", "ignore_malformed": %t}}}}}`
		return fmt.Sprintf(mapping, lenient)
	}
	call(t, "PUT /"+r.Name, `{"mappings": `+age(true)+`}`)
	r.MustClaim("").MustCommit("1", hash(r, "a b+/", `{"age":"old"}`), hash(r, "b", `{"age":"9"}`))
	call(t, "PUT /"+r.Name+"/_mapping", age(false))
	trial.WantError(t, r.Commit("2", hash(r, "a b+/", `{"age":"old","n":"1"}`)), sink.ErrPermanent, "as it has it now")
	trial.WantError(t, r.Commit("2", hash(r, "b", `{"age":"old"}`)), sink.ErrRejected, "hash.age")
	wantKeys(t, r.Name, "*:*", "a b+/ b")
}

// An index that takes no writes for a while is no reason to end, or to skip an event.
func TestBlockedIndex(t *testing.T) {
	r := open(t).MustClaim("")
	for _, block := range []string{"write", "read_only_allow_delete"} {
		call(t, "PUT /"+r.Name+"/_settings", `{"index.blocks.`+block+`": true}`)
		trial.WantError(t, r.Commit("1", r.Set(0, "a", "1")), nil, "cluster_block_exception")
		call(t, "PUT /"+r.Name+"/_settings", `{"index.blocks.`+block+`": null}`)
	}
	call(t, "POST /"+r.Name+"/_close", "")
	trial.WantError(t, r.Commit("1", r.Set(0, "a", "1")), nil, "index_closed_exception")
	_, err := r.Sink.Claim(t.Context())
	trial.WantError(t, err, nil, "index_closed_exception")
}

func TestNamesStayText(t *testing.T) {
	needServer(t)
	index := sinktest.NewName() + "é%2f+&={'.}"
	r := trial.Open(t, search.Kind, "elasticsearch://"+node.addr+"?index="+url.QueryEscape(index), "r", sink.Documents, nil)
	r.MustClaim("").MustCommit("1", r.Reset(0), r.Set(0, "a", "1"), r.Set(0, "b", "1"), r.Rejected(0, "b"))
	wantKeys(t, index, "*:*", "a")

	aliased := open(t)
	call(t, "PUT /"+url.QueryEscape(index)+"/_alias/"+aliased.Name, "")
	aliased.WantRefusal(sink.ErrPermanent, "is an alias")
}

// The sink keeps what the user has defined, in the index or in an index template.
func TestMappingOfTheUser(t *testing.T) {
	const definition = `{"mappings": {"dynamic": "strict",
		"dynamic_templates": [{"prices": {"path_match": "hash.price*", "mapping": {"type": "double"}}}],
		"properties": {"text": {"type": "text", "analyzer": "whitespace"}}}}`
	for _, byTemplate := range []bool{false, true} {
		r := open(t)
		if byTemplate {
			call(t, "PUT /_index_template/"+r.Name, fmt.Sprintf(`{"index_patterns": [%q], "template": %s}`, r.Name, definition))
		} else {
			call(t, "PUT /"+r.Name, definition)
		}
		r.MustCheck("").MustClaim("").MustCommit("1", r.Set(0, "\xff", "binary key"),
			hash(r, "a", `{"price":"4","title":"trail-running shoes"}`), hash(r, "b", `{"price":"9"}`),
			hash(r, "c", `{"price":"10"}`), hash(r, "d", `{"price":"120"}`))
		wantKeys(t, r.Name, "hash.price:>=9", "b c d")
		wantKeys(t, r.Name, "text:shoes AND NOT text:trail", "a")
		if got := string(call(t, "GET /"+r.Name+"/_mapping", "")); !strings.Contains(got, `"dynamic":"strict"`) {
			t.Error(got)
		}
	}

	r := open(t)
	call(t, "PUT /"+r.Name, `{"mappings": {"properties": {"epoch": {"type": "float"}}}}`)
	r.WantRefusal(sink.ErrPermanent, "maps the field epoch")
}

func TestTemplateThatIsAddedLater(t *testing.T) {
	r := open(t)
	r.MustCheck("").MustClaim("").MustCommit("1", hash(r, "a", `{"title":"boots"}`))
	call(t, "PUT /"+r.Name+"/_mapping",
		`{"dynamic_templates": [{"prices": {"path_match": "hash.price*", "mapping": {"type": "double"}}}]}`)
	r.MustCommit("2", hash(r, "b", `{"due":"2026-03-01","price":"10"}`))
	r.MustCommit("3", hash(r, "c", `{"due":""}`), hash(r, "d", `{"due":"soon"}`))
	wantKeys(t, r.Name, "hash.price:>=9 OR text:soon", "b d")
}
