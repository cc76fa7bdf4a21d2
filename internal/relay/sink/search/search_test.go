package search

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
)

func target(t *testing.T, text string) sink.Target {
	t.Helper()
	u, err := url.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return sink.Target{URL: u, Name: "Relay", Emit: sink.Documents, Log: slog.New(slog.DiscardHandler)}
}

func TestURLs(t *testing.T) {
	for text, want := range map[string]string{
		"opensearch://host":                            "http://host:9200 relay ",
		"elasticsearch+https://a:b@host:443/p?index=i": "https://host:443/p i Basic YTpi",
		"elasticsearch://a:b@host?auth=apikey":         "ApiKey YTpi",
		"elasticsearch://:YTpi@host?auth=apikey":       "ApiKey YTpi",
		"opensearch://:hunter2%0a@host?auth=apikey":    "on one line",
		"opensearch://host?auth=hunter2":               "basic or apikey",
		"opensearch://:hunter2@":                       "no host",
		"opensearch://:hunter2@host/users":             "?index=",
		"opensearch://:hunter2@host?indx=a":            `unknown option "indx"`,
		"opensearch://:hunter2@host?key=hunter2%zz":    "malformed",
	} {
		c, err := parseTarget(target(t, text))
		got := fmt.Sprintf("%s %s %s", c.base, c.index, c.authorization)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

// In a path, most of these names would mean other indexes or another API.
func TestBadIndexNames(t *testing.T) {
	for _, name := range []string{
		"", "*", "a*", "a,b", "_all", "-a", "..", "a/_doc", "a?b", "a#b", "<a>", "remote:a", "a b", "a\n", "\xff", "Users",
		strings.Repeat("n", maxIndexName+1),
	} {
		if _, err := Kind.Open(target(t, "opensearch://host?index="+url.QueryEscape(name))); err == nil {
			t.Errorf("the index name %q is accepted", name)
		}
	}
}

func TestIDs(t *testing.T) {
	for key, want := range map[string]string{
		"":                                `"3:"`,
		"user:\"1\"":                      `"3:user:\"1\""`,
		"\x00":                            `"3#6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d"`,
		strings.Repeat("k", maxKeyInID+1): `"3#`,
	} {
		if got := string(appendID(nil, &sink.Event{DB: 3, Key: []byte(key)})); !strings.HasPrefix(got, want) {
			t.Errorf("key %.20q: got %s, want %s", key, got, want)
		}
	}
}

func TestDocument(t *testing.T) {
	e := sink.Event{Key: []byte("\xff"), Document: sink.Document{
		Type: "hash", Value: []byte(`{"a.b":"1","a_b":"2"," ":"3","c":{"base64":"AA=="}}`), ExpiresMS: 5, Epoch: 6,
	}}
	want := `{"db":0,"key_base64":"/w==","type":"hash","expires":5,"epoch":6,"claim":7,"value":` +
		string(e.Document.Value) + `,"hash":{"a_b":["1","2"]},"text":"3"}`
	if got := string(hashFields{}.appendDocument(nil, &e, 7)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestRepliesToABulk(t *testing.T) {
	items := func(statuses ...int) string {
		var list []string
		for _, status := range statuses {
			list = append(list, fmt.Sprintf(`{"index":{"status":%d,"error":{"type":"mapper_exception"}}}`, status))
		}
		return `{"items":[{"delete":{"status":404}},` + strings.Join(list, ",") + `]}`
	}
	for _, c := range []struct {
		status int
		body   string
		class  error // nil: the relay tries again
	}{
		{200, items(400), sink.ErrRejected},
		{200, strings.Replace(items(400), "mapper", "illegal_argument", 1), sink.ErrPermanent},
		{200, items(400, 429), nil},
		{200, items(400, 403), sink.ErrPermanent},
		{200, items(503), nil},
		{200, `{}`, sink.ErrPermanent},
		{200, `<html>`, sink.ErrPermanent},
		{307, "", sink.ErrPermanent},
		{400, `{"error":"no handler"}`, sink.ErrPermanent},
		{401, "", sink.ErrPermanent},
		{408, "", nil},
		{413, "", sink.ErrRejected},
		{429, "", nil},
		{502, "<html>", nil},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/elsewhere" {
				t.Error("the sink has followed a redirect")
			}
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		}))
		s, err := Kind.Open(target(t, "opensearch://"+server.Listener.Addr().String()))
		if err != nil {
			t.Fatal(err)
		}
		err = s.(*index).sendBulk(t.Context(), []byte("{}\n"))
		for _, class := range []error{sink.ErrRejected, sink.ErrPermanent} {
			if err == nil || errors.Is(err, class) != (class == c.class) {
				t.Errorf("%d %s: got %v, want the class %v", c.status, c.body, err, c.class)
			}
		}
		server.Close()
	}
}
