// Package trial calls a sink step by step, for the tests of what only that sink does.
package trial

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
)

// Relay stands in for a relay: it makes events, and has a sink. Methods named Must fail the test.
type Relay struct {
	sinktest.Maker
	sink.Target
	Sink sink.Sink

	t    testing.TB
	kind sink.Kind
}

// Open returns a relay whose sink is closed when the test ends. secure may be nil.
func Open(t testing.TB, kind sink.Kind, url, name string, emit sink.Emit, secure *tls.Config) *Relay {
	t.Helper()
	target := (&sinktest.Destination{URL: url}).Target(t, name, emit)
	target.TLS = secure
	s, err := kind.Open(target)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return &Relay{Maker: sinktest.Maker{Emit: emit, Epoch: 1}, Target: target, Sink: s, t: t, kind: kind}
}

// Successor returns another relay with the same target.
func (r *Relay) Successor() *Relay {
	r.t.Helper()
	return Open(r.t, r.kind, r.URL.String(), r.Name, r.Target.Emit, r.TLS)
}

// MustCheck calls Check, and compares the position.
func (r *Relay) MustCheck(want string) *Relay {
	r.t.Helper()
	if got, err := r.Sink.Check(r.t.Context()); err != nil || got != want {
		r.t.Fatalf("Check returned %q, %v; want %q", got, err, want)
	}
	return r
}

// MustClaim calls Claim, and compares the position.
func (r *Relay) MustClaim(want string) *Relay {
	r.t.Helper()
	if got, err := r.Sink.Claim(r.t.Context()); err != nil || got != want {
		r.t.Fatalf("Claim returned %q, %v; want %q", got, err, want)
	}
	return r
}

// Commit calls Commit.
func (r *Relay) Commit(position string, events ...sink.Event) error {
	return r.Sink.Commit(r.t.Context(), events, position)
}

// MustCommit calls Commit.
func (r *Relay) MustCommit(position string, events ...sink.Event) {
	r.t.Helper()
	if err := r.Commit(position, events...); err != nil {
		r.t.Fatalf("Commit: %v", err)
	}
}

// WantRefusal calls Check and Claim, and passes both errors to WantError. Neither may have the
// URL's password.
func (r *Relay) WantRefusal(class error, words string) {
	r.t.Helper()
	for _, call := range []func(context.Context) (string, error){r.Sink.Check, r.Sink.Claim} {
		// A server that refuses a certificate can reset the connection before its alert is read. A
		// relay then tries again.
		_, err := call(r.t.Context())
		for limit := time.Now().Add(time.Minute); wasReset(err) && time.Now().Before(limit); {
			_, err = call(r.t.Context())
		}
		WantError(r.t, err, class, words)
		if password, _ := r.URL.User.Password(); password != "" && strings.Contains(err.Error(), password) {
			r.t.Errorf("the error has the password: %v", err)
		}
	}
}

func wasReset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// WantError fails the test unless err has the class and the words. The class nil is that of errors
// after which the relay tries again.
func WantError(t testing.TB, err, class error, words string) {
	t.Helper()
	ok := err != nil && strings.Contains(err.Error(), words)
	for _, c := range []error{sink.ErrFenced, sink.ErrRejected, sink.ErrPermanent} {
		ok = ok && errors.Is(err, c) == errors.Is(class, c)
	}
	if !ok {
		t.Fatalf("got the error %v; want one with %q, of the class %v", err, words, class)
	}
}

// Sets returns n events that each set another key.
func Sets(m *sinktest.Maker, n int) (events []sink.Event) {
	for i := range n {
		events = append(events, m.Set(0, fmt.Sprint("key:", i), "v"))
	}
	return events
}

// TLS returns a configuration that presents a certificate of proc.Certificate, and trusts only it.
func TLS(t testing.TB, certFile, keyFile string) *tls.Config {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(pair.Leaf)
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: pool}
}
