package webhook

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// exampleSecret is the one with which the libraries of Standard Webhooks are tested.
const exampleSecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

var twoEvents = []sink.Event{{JSON: []byte(`{"id":"1"}`)}, {JSON: []byte(`{"id":"2"}`)}}

func target(t *testing.T, address string) sink.Target {
	t.Helper()
	u, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	return sink.Target{URL: u, Name: "test", StateDir: filepath.Join(t.TempDir(), "new", "state")}
}

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func opened(t *testing.T, to sink.Target) sink.Sink {
	t.Helper()
	s, err := open(to)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func claimed(t *testing.T, to sink.Target) sink.Sink {
	t.Helper()
	s := opened(t, to)
	if _, err := s.Claim(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

func class(err error) string {
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, sink.ErrRejected):
		return "rejected"
	case errors.Is(err, sink.ErrPermanent):
		return "permanent"
	}
	return "temporary"
}

func TestSignature(t *testing.T) {
	const want = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
	keys, err := parseKeys(exampleSecret + " " + strings.TrimPrefix(exampleSecret, "whsec_"))
	got := sign(keys, "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`))
	if err != nil || got != want+" "+want {
		t.Errorf("got %q, %v; want twice %q", got, err, want)
	}
}

func TestRequest(t *testing.T) {
	keys, _ := parseKeys(exampleSecret)
	for login, authorization := range map[string]string{
		"": "", "ada:p%40ss@": "Basic YWRhOnBAc3M=", "key@": "Basic a2V5Og==", ":to.ken@": "Bearer to.ken",
	} {
		ids := make(chan string, 3)
		address := serve(t, func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			id, timestamp := r.Header.Get("Webhook-Id"), r.Header.Get("Webhook-Timestamp")
			seconds, _ := strconv.ParseInt(timestamp, 10, 64)
			if r.Method != http.MethodPost || r.RequestURI != "/a%2Fb?x=1&y" || !strings.HasPrefix(string(body), `[{"id":"1"}`) ||
				r.Header.Get("Authorization") != authorization || r.Header.Get("Content-Type") != "application/json" ||
				r.Header.Get("Webhook-Signature") != sign(keys, id, timestamp, body) ||
				time.Since(time.Unix(seconds, 0)).Abs() > time.Hour {
				t.Errorf("login %q: %s %s %v %s", login, r.Method, r.RequestURI, r.Header, body)
			}
			ids <- id
		})
		to := target(t, strings.Replace(address, "//", "//"+login, 1)+"/a%2Fb?x=1&y")
		to.SigningSecret = exampleSecret
		s := claimed(t, to)
		for _, events := range [][]sink.Event{twoEvents, nil, twoEvents, twoEvents[:1]} {
			if err := s.Commit(t.Context(), events, "p"); err != nil {
				t.Fatal(err)
			}
		}
		if first, again, other := <-ids, <-ids, <-ids; first != again || first == other {
			t.Errorf("ids %s, %s and %s: want the same one only for the same events", first, again, other)
		}
	}
}

// TestStatuses uses a receiver that repeats the secrets of the request in its answer.
func TestStatuses(t *testing.T) {
	for want, codes := range map[string][]int{
		"ok": {200, 202, 204}, "rejected": {400, 413, 422}, "temporary": {408, 409, 425, 429, 500, 502, 503},
		"permanent": {301, 302, 307, 308, 401, 403, 404, 405, 410, 415},
	} {
		for _, code := range codes {
			address := serve(t, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/moved" {
					t.Errorf("%d: the redirect was followed", code)
				}
				w.Header().Set("Location", "/moved")
				w.WriteHeader(code)
				fmt.Fprintln(w, "no:\n", r.RequestURI, r.FormValue("key"), r.Header.Get("Authorization"))
			})
			to := target(t, strings.Replace(address, "//", "//:sesame1@", 1)+"/sesame2?key=sesame3")
			s := claimed(t, to)
			err := s.Commit(t.Context(), twoEvents, "moved")
			stored, _ := stateFile{to.StateDir, to.Name}.read()
			if class(err) != want || (stored.Position == "moved") != (err == nil) {
				t.Errorf("%d: %v, position %q; want %s", code, err, stored.Position, want)
			}
			if err != nil && (strings.Contains(err.Error(), "sesame") || strings.Contains(err.Error(), "\n")) {
				t.Errorf("%d: the error has a secret or a line end: %v", code, err)
			}
			if _, err := s.Check(t.Context()); class(err) != strings.Replace(want, "rejected", "permanent", 1) {
				t.Errorf("%d: Check returns %v", code, err)
			}
		}
	}
}

func TestRetryAfter(t *testing.T) {
	now := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	for header, want := range map[string]time.Duration{
		"": 0, "soon": 0, "-1": 0, "7": 7 * time.Second, "99999999999999999999": maxRetryAfter,
		"Sun, 01 Mar 2026 10:01:00 GMT": time.Minute, "Sun, 01 Mar 2026 09:00:00 GMT": 0,
	} {
		if got := retryAfter(header, now); got != want {
			t.Errorf("%q: got %v, want %v", header, got, want)
		}
	}

	s := claimed(t, target(t, serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "300")
		w.WriteHeader(http.StatusTooManyRequests)
	})))
	if err := s.Commit(t.Context(), twoEvents, "p"); !errors.Is(err, sink.ErrBusy) {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := s.Claim(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Claim does not wait: %v", err)
	}
}

func TestTLS(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.TLS.PeerCertificates) == 0 {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	server.TLS, server.EnableHTTP2 = &tls.Config{ClientAuth: tls.RequestClientCert}, true
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())

	for want, config := range map[string]*tls.Config{
		"unknown authority": nil, "403": {RootCAs: roots}, "<nil>": {RootCAs: roots, Certificates: server.TLS.Certificates},
	} {
		to := target(t, server.URL)
		to.TLS = config
		err := claimed(t, to).Commit(t.Context(), twoEvents, "p")
		if !strings.Contains(fmt.Sprint(err), want) || err != nil && class(err) != "permanent" {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestBadTargets(t *testing.T) {
	for want, spoil := range map[string]func(*sink.Target){
		"--state-dir":    func(to *sink.Target) { to.StateDir = "" },
		"needs a host":   func(to *sink.Target) { to.URL.Host = "" },
		"https://":       func(to *sink.Target) { to.TLS = &tls.Config{} },
		"signing secret": func(to *sink.Target) { to.SigningSecret = "sesame" },
		"bearer token":   func(to *sink.Target) { to.URL.User = url.UserPassword("", "sesame\r\nHost: x") },
	} {
		to := target(t, "http://127.0.0.1:1")
		spoil(&to)
		if _, err := open(to); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestStateFile(t *testing.T) {
	to := target(t, serve(t, func(http.ResponseWriter, *http.Request) {}))
	file := stateFile{to.StateDir, to.Name}
	if _, err := opened(t, to).Check(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(to.StateDir); err == nil {
		t.Error("Check has created the directory")
	}

	// A claim removes the draft of a killed relay, and has a higher number.
	s := claimed(t, to)
	first, _ := file.read()
	draft, err := file.writeDraft(state{Owner: "killed"})
	_, err2 := s.Claim(t.Context())
	second, _ := file.read()
	if _, gone := os.Stat(draft); err != nil || err2 != nil || gone == nil || second.Claim <= first.Claim {
		t.Errorf("%v, %v; the draft: %v; claims %d and %d", err, err2, gone, first.Claim, second.Claim)
	}

	// Neither a damaged file nor a removed one looks like a first start.
	for _, content := range []string{"", "{}", `{"owner":"x","posi`} {
		if err := os.WriteFile(file.path(), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := opened(t, to).Claim(t.Context()); class(err) != "permanent" {
			t.Errorf("Claim of %q returns %v", content, err)
		}
	}
	if err := os.Remove(file.path()); err != nil {
		t.Fatal(err)
	}
	if err := s.Commit(t.Context(), twoEvents, "p"); !errors.Is(err, sink.ErrMoved) {
		t.Errorf("Commit without the file returns %v", err)
	}
}
