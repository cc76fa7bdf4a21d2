package postgres

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kevydb/kevy/internal/relay/sink"
)

func target(t *testing.T, text string, secure *tls.Config) sink.Target {
	t.Helper()
	for _, variable := range []string{"PGSSLMODE", "PGSERVICE", "PGPORT"} {
		t.Setenv(variable, "")
	}
	u, err := url.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return sink.Target{URL: u, Name: "relay-1", Emit: sink.Documents, TLS: secure}
}

func TestURLs(t *testing.T) {
	for text, want := range map[string]string{
		"postgres://app:a+b%40@db/shop":                       `db:5432 app a+b@ shop "relay-1"`,
		"postgresql://app@db:6432/shop?password=a+b%20c":      `db:6432 app a+b c shop "relay-1"`,
		"postgres://app:p@?host=/run/pg&dbname=x&table=a.b+c": `/run/pg:5432 app p x "a.b+c"`,
		"postgres://app:p@[::1]/shop?schema=S&table=a%22b":    `::1:5432 app p shop "S"."a""b"`,
		"postgres://app:p@/shop?host=one,two&port=1,2":        `one:1 app p shop "relay-1"`,
	} {
		a, names, err := parseTarget(target(t, text, nil))
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		c, _ := a.config()
		if got := fmt.Sprintf("%s:%d %s %s %s %s", c.Host, c.Port, c.User, c.Password, c.Database, names.data); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestHostListAndLibpqOptions(t *testing.T) {
	to := target(t, "postgres://h/shop?sslmode=disable&application_name=x&keepalives=1&gssencmode=disable&"+
		"client_encoding=LATIN1", nil)
	to.URL.Host = "[::1]:1,[::2]"
	a, _, err := parseTarget(to)
	if err != nil {
		t.Fatal(err)
	}
	c, _ := a.config()
	got := fmt.Sprintln(c.Host, c.Port, c.Fallbacks[0].Host, c.Fallbacks[0].Port, c.RuntimeParams)
	if want := "::1 1 ::2 5432 map[application_name:x client_encoding:UTF8]\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestBadURLs(t *testing.T) {
	withCA := &tls.Config{RootCAs: x509.NewCertPool()}
	for options, want := range map[string]string{
		"tabel=users":                       `unknown option "tabel"`,
		"gssencmode=require":                "does not support",
		"sslcrl=file":                       "does not support",
		"table=":                            "1 to 54 bytes",
		"table=a%00b":                       "without NUL",
		"table=" + strings.Repeat("n", 55):  "1 to 54 bytes",
		"schema=" + strings.Repeat("n", 64): "1 to 63 bytes",
		"password=hunter2%zz":               "malformed",
		"sslpassword=hunter2&sslmode=maybe": "sslmode is invalid",
		"password=hunter2&port=x":           "invalid port",
		"sslmode=prefer":                    "would ignore the CA",
	} {
		_, err := Kind.Open(target(t, "postgres://app:hunter2@db/shop?"+options, withCA))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", options, err, want)
		}
	}
}

func TestKeyText(t *testing.T) {
	atLimit := strings.Repeat("k", maxKey)
	keys := []string{
		"", "a", "\x00", "\xff", `\xff`, `\x`, atLimit, atLimit + "1", atLimit + "2", "\xff" + atLimit + "1",
		"\xff" + atLimit + "2", "k" + strings.Repeat("🙂", maxKey),
	}
	// A key may be the text of another key.
	for _, key := range keys {
		if text, same := keyText([]byte(key)); !same && key != "\xff" {
			keys = append(keys, string(text))
		}
	}

	seen := map[string]string{}
	for _, key := range keys {
		given := []byte(key)
		text, same := keyText(given)
		if !sink.IsText(text) || len(text) > maxKey+65 || same != (string(text) == key) || string(given) != key {
			t.Errorf("key %.40q has the text %.40q of %d bytes, same: %t", key, text, len(text), same)
		}
		if other, ok := seen[string(text)]; ok {
			t.Errorf("the keys %.40q and %.40q have the same text", key, other)
		}
		seen[string(text)] = key
	}
}

func TestErrorClasses(t *testing.T) {
	code := func(code string) error { return &pgconn.PgError{Code: code} }
	for state, permanent := range map[string]bool{
		"42501": true, "42703": true, "3F000": true,
		"42P01": false, "53100": false, "25006": false, "57P01": false, "40P01": false, "23505": false,
	} {
		if err := classify(code(state)); errors.Is(err, sink.ErrPermanent) != permanent {
			t.Errorf("%s: got %v", state, err)
		}
	}

	down, noTLS := &net.OpError{Op: "dial", Err: io.EOF}, errors.New("server refused TLS connection")
	for _, c := range []struct {
		attempts  []error
		permanent bool
	}{
		{[]error{down}, false},
		{[]error{noTLS}, true},
		{[]error{down, code("28000")}, true},
		{[]error{noTLS, code("57P03")}, false},  // the server is starting
		{[]error{io.EOF, code("28000")}, false}, // only the attempt without TLS was refused
		{[]error{io.EOF, code("28P01")}, true},
	} {
		err := classifyConnect(fmt.Errorf("failed to connect: %w", errors.Join(c.attempts...)))
		if errors.Is(err, sink.ErrPermanent) != c.permanent {
			t.Errorf("%q: got %q", c.attempts, err)
		}
	}
}
