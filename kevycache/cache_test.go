package kevycache

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// The judge in test/e2e/cache tests the guarantee under faults.

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

var users = []string{"user:"}

func open(t testing.TB, url string, o Options) *Cache[string] {
	t.Helper()
	o.Prefixes = users
	c, err := Open[string](t.Context(), url, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// get reads a key whose loader returns loaded.
func get(c *Cache[string], key, loaded string) string {
	value, err := c.Get(context.Background(), key, func(context.Context, string) (string, error) { return loaded, nil })
	if err != nil {
		return err.Error()
	}
	return value
}

func wantRefusal(t *testing.T, url string, o Options, cause string) {
	t.Helper()
	_, err := Open[string](t.Context(), url, o)
	if err == nil || !strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), "secret") {
		t.Errorf("%s: got %v, want %q", url, err, cause)
	}
}

func TestSetup(t *testing.T) {
	cert, key := proc.Certificate(t)
	_, port := proc.KevyAndPort(t)
	s := proc.ForTest(t, "--tls-port", fmt.Sprint(port), "--tls-cert-file", cert, "--tls-key-file", key,
		"--tls-auth-clients", "no")
	db := wire.Redial(t, s.Dial)
	db.Line("ACL SETUSER cache on >secret ~user:* +feed.follow +select")

	plain, secure := "redis://cache:secret@"+s.Addr, fmt.Sprintf("rediss://cache:secret@127.0.0.1:%d/3", port)
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	pem, _ := os.ReadFile(cert)
	trust.RootCAs.AppendCertsFromPEM(pem)
	wantRefusal(t, "redis://cache:wrong@"+s.Addr, Options{Prefixes: users}, "WRONGPASS")
	wantRefusal(t, plain, Options{Prefixes: []string{"order:"}}, "NOPERM")
	wantRefusal(t, plain, Options{Prefixes: []string{"user:*"}}, `use "user:"`)
	wantRefusal(t, plain, Options{}, "no Prefixes")
	wantRefusal(t, plain, Options{Prefixes: users, MaxStaleness: 1000}, "at least 10ms")
	wantRefusal(t, plain, Options{Prefixes: users, TLS: trust}, "rediss://")
	wantRefusal(t, plain+"x", Options{Prefixes: users}, "the URL must be")
	wantRefusal(t, plain, Options{Prefixes: users, MaxAge: -1}, "MaxAge")
	wantRefusal(t, plain, Options{Prefixes: users, MaxBytes: -1}, "MaxBytes")
	wantRefusal(t, secure, Options{Prefixes: users}, "certificate")
	wantRefusal(t, secure, Options{Prefixes: users, StartOffline: true}, "certificate")
	wantRefusal(t, "redis://cache:wrong@"+s.Addr, Options{Prefixes: users, StartOffline: true}, "WRONGPASS")

	c := open(t, secure, Options{TLS: trust})
	wait.For(t, "a hit", func() bool { return get(c, "user:1", "old") == "old" && c.Stats().Hits > 0 })
	db.Lines("SELECT 3", "SET user:1 new")
	wait.For(t, "the event", func() bool { return c.Stats().Invalidations == 1 })

	db.Line("ACL DELUSER cache")
	wait.Match(t, "the cause", "WRONGPASS", func() string { return fmt.Sprint(c.Stats().Err) })
}

func TestStartOffline(t *testing.T) {
	s := proc.ForTest(t)
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	wantRefusal(t, "redis://"+s.Addr, Options{Prefixes: users}, "refused")

	c := open(t, "redis://"+s.Addr, Options{StartOffline: true})
	if got := get(c, "user:1", "loaded"); got != "loaded" || c.Stats().Bypasses != 1 || c.Stats().Err == nil {
		t.Errorf("got %q, with %+v", got, c.Stats())
	}
	s.Again(t)
	wait.For(t, "a hit", func() bool { return get(c, "user:1", "new") == "new" && c.Stats().Hits > 0 })
}

func TestPauseIsASmallPartOfTheOutage(t *testing.T) {
	for outage, longest := range map[time.Duration]time.Duration{
		0: 50 * time.Millisecond, 4 * time.Second: 200 * time.Millisecond, time.Hour: time.Second,
	} {
		if pause := pauseAfter(outage); pause < longest/2 || pause > longest {
			t.Errorf("the pause after %v is %v", outage, pause)
		}
	}
}

func TestNotKevy(t *testing.T) {
	tier.Long(t)
	wantRefusal(t, "redis://"+proc.RedisForTest(t).Addr, Options{Prefixes: users}, "not kevy")
}

// TestSharedLoad ends a load in several ways while a second caller waits for it.
func TestSharedLoad(t *testing.T) {
	c := open(t, "redis://"+proc.ForTest(t).Addr, Options{MaxStaleness: time.Hour, MaxEntries: 2})
	for key, test := range map[string]struct {
		end           func(cancel func()) error
		second, later string
	}{
		"user:loaded":      {func(func()) error { return nil }, "first", "first"},
		"user:failed":      {func(func()) error { return errors.New("no") }, "no", "later"},
		"user:invalidated": {func(func()) error { c.Invalidate("user:invalidated"); return nil }, "first", "later"},
		"user:cancelled":   {func(cancel func()) error { cancel(); return context.Canceled }, "second", "second"},
		"user:panicked":    {func(func()) error { panic("loader") }, "second", "second"},
	} {
		var waiting sync.WaitGroup
		var second string
		func() {
			ctx, cancel := context.WithCancel(t.Context())
			defer func() { _ = recover(); cancel() }()
			_, _ = c.Get(ctx, key, func(context.Context, string) (string, error) {
				misses := c.Stats().Misses
				waiting.Go(func() { second = get(c, key, "second") })
				wait.For(t, "the second caller", func() bool { return c.Stats().Misses > misses })
				return "first", test.end(cancel)
			})
		}()
		waiting.Wait()
		if later := get(c, key, "later"); second != test.second || later != test.later {
			t.Errorf("%s: the second caller has %q, and a later one %q", key, second, later)
		}
	}

	if _, err := c.Get(t.Context(), "order:1", nil); !errors.Is(err, ErrPrefix) || c.Stats().Entries != 2 {
		t.Error(err, c.Stats())
	}
	_ = c.Close()
	if _, err := c.Get(t.Context(), "user:1", nil); !errors.Is(err, ErrClosed) {
		t.Error(err)
	}
}
