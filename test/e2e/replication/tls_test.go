package replication

import (
	"strconv"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// TestTLS: a kevy and a stock Redis are followed over TLS, with a certificate each way; a source
// with another one is not.
func TestTLS(t *testing.T) {
	tier.Long(t)
	cert, key := proc.Certificate(t)
	other, _ := proc.Certificate(t)
	port := func() string {
		n, err := proc.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		return strconv.Itoa(n)
	}
	serve := func(at string) []string {
		return []string{"--tls-port", at, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert}
	}
	kevyAt, redisAt := port(), port()
	a := newNode(t, "a", serve(kevyAt)...)
	a.Do("SET", "from", "kevy")
	redis := proc.RedisForTest(t, serve(redisAt)...)
	c, err := redis.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Must("SET", "from", "redis"); err != nil {
		t.Fatal(err)
	}
	b := newNode(t, "b", "--tls-replication", "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert)
	for _, s := range []struct{ at, source, name string }{{kevyAt, "kevy", "kevy"}, {redisAt, "stock", "redis"}} {
		b.Do("REPLICAOF", "127.0.0.1", s.at)
		b.up(t)
		wait.Match(t, "the data", "^"+s.name+"$", func() string { return b.Do("GET", "from").Text() })
		b.want(t, "repl_source", s.source)
	}
	for _, bad := range []struct{ key, value, why string }{
		{"tls-ca-cert-file", other, "unknown authority"},
		{"tls-ca-cert-file", "", "unknown authority"}, // the system's
		{"tls-replication", "no", "EOF"},              // what a TLS port makes of a client without
	} {
		b.Do("CONFIG", "SET", bad.key, bad.value)
		b.Do("REPLICAOF", "127.0.0.1", "1")
		b.Do("REPLICAOF", "127.0.0.1", kevyAt)
		b.refused(bad.why)
	}
	if got := b.Do("GET", "from").Text(); got != "redis" {
		t.Errorf("after links that did not come about: %s", got)
	}
}
