package nats_test

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/test/relay/trial"
)

func (n *node) login(t testing.TB, login string) *trial.Relay {
	return open(t, "nats://"+login+"@"+n.addr, sink.Changes)
}

// works checks that a relay can do all its work at a new destination.
func works(t testing.TB, to *trial.Relay) {
	t.Helper()
	s := to.Successor()
	s.MustClaim("")
	s.MustCommit("p1", trial.Sets(&sinktest.Maker{}, 5)...)
	if got, err := s.Sink.Check(t.Context()); err != nil || got != "p1" {
		t.Fatalf("Check returned %q, %v", got, err)
	}
}

func TestPassword(t *testing.T) {
	n := start(t, &server.Options{Username: "ada", Password: "p@ss,w/rd", AuthTimeout: 60})
	n.login(t, "ada:wrong").WantRefusal(sink.ErrPermanent, "Authorization Violation")
	works(t, n.login(t, "ada:p%40ss,w%2Frd"))
}

func TestToken(t *testing.T) {
	n := start(t, &server.Options{Authorization: "sesame", AuthTimeout: 60})
	n.login(t, ":wrong").WantRefusal(sink.ErrPermanent, "Authorization Violation")
	works(t, n.login(t, ":sesame"))
}

// identity is an NKey.
type identity struct {
	nkeys.KeyPair
	public string
	seed   []byte
}

func newIdentity(t testing.TB, kind nkeys.PrefixByte) (id identity) {
	t.Helper()
	var err error
	id.KeyPair, err = nkeys.CreatePair(kind)
	check(t, err)
	id.public, err = id.PublicKey()
	check(t, err)
	id.seed, err = id.Seed()
	check(t, err)
	return id
}

// withFile returns a target with an option that names a file.
func (n *node) withFile(t testing.TB, option string, content []byte) *trial.Relay {
	t.Helper()
	file := filepath.Join(t.TempDir(), option)
	check(t, os.WriteFile(file, content, 0o600))
	return open(t, n.url(option+"="+file), sink.Changes)
}

func TestNKey(t *testing.T) {
	user, stranger := newIdentity(t, nkeys.PrefixByteUser), newIdentity(t, nkeys.PrefixByteUser)
	n := start(t, &server.Options{Nkeys: []*server.NkeyUser{{Nkey: user.public}}, AuthTimeout: 60})
	n.withFile(t, "nkey", stranger.seed).WantRefusal(sink.ErrPermanent, "Authorization Violation")
	works(t, n.withFile(t, "nkey", user.seed))
}

func TestCredentialsFile(t *testing.T) {
	sign := func(claims jwt.Claims, by identity) string {
		token, err := claims.Encode(by.KeyPair)
		check(t, err)
		return token
	}
	operator, resolver := newIdentity(t, nkeys.PrefixByteOperator), &server.MemAccResolver{}
	account, system := newIdentity(t, nkeys.PrefixByteAccount), newIdentity(t, nkeys.PrefixByteAccount)
	claims := jwt.NewAccountClaims(account.public)
	claims.Limits.JetStreamLimits = jwt.JetStreamLimits{DiskStorage: jwt.NoLimit, Streams: jwt.NoLimit}
	check(t, resolver.Store(account.public, sign(claims, operator)))
	check(t, resolver.Store(system.public, sign(jwt.NewAccountClaims(system.public), operator)))
	n := start(t, &server.Options{
		TrustedKeys: []string{operator.public}, AccountResolver: resolver, SystemAccount: system.public, AuthTimeout: 60,
	})

	userOf := func(issuer identity) *trial.Relay {
		user := newIdentity(t, nkeys.PrefixByteUser)
		creds, err := jwt.FormatUserConfig(sign(jwt.NewUserClaims(user.public), issuer), user.seed)
		check(t, err)
		return n.withFile(t, "creds", creds)
	}
	userOf(newIdentity(t, nkeys.PrefixByteAccount)).WantRefusal(sink.ErrPermanent, "Authorization Violation")
	works(t, userOf(account))
}

// TestPermissions grants what the manual lists, and then all but one of these permissions.
func TestPermissions(t *testing.T) {
	needed := []string{
		"$JS.API.STREAM.INFO.shop", "$JS.API.STREAM.CREATE.shop", "$JS.API.STREAM.MSG.GET.shop", positionSubject, name,
	}
	with := func(publish []string, subscribe string) *trial.Relay {
		permissions := &server.Permissions{
			Publish:   &server.SubjectPermission{Allow: publish},
			Subscribe: &server.SubjectPermission{Allow: []string{subscribe}},
		}
		users := []*server.User{{Username: "ada", Password: "secret", Permissions: permissions}}
		return start(t, &server.Options{Users: users, AuthTimeout: 60}).login(t, "ada:secret")
	}
	works(t, with(needed, "_INBOX.>"))
	with(needed, "other").WantRefusal(sink.ErrPermanent, "_INBOX")
	for i, subject := range needed {
		s := with(slices.Delete(slices.Clone(needed), i, i+1), "_INBOX.>")
		_, err := s.Sink.Claim(t.Context())
		if err == nil {
			err = s.Sink.Commit(t.Context(), trial.Sets(&sinktest.Maker{}, 5), "p1")
		}
		trial.WantError(t, err, sink.ErrPermanent, `Publish to "`+subject+`"`)
	}
}

func TestTLS(t *testing.T) {
	cert, err := tls.LoadX509KeyPair(proc.Certificate(t))
	check(t, err)
	ca, certs := x509.NewCertPool(), []tls.Certificate{cert}
	ca.AddCert(cert.Leaf)
	secure := func(n *node) *trial.Relay {
		return open(t, strings.Replace(n.url(""), "nats:", "nats+tls:", 1), sink.Changes)
	}
	secure(start(t, &server.Options{})).WantRefusal(sink.ErrPermanent, "secure connection not available")

	config := &tls.Config{Certificates: certs, ClientCAs: ca, ClientAuth: tls.RequireAndVerifyClientCert}
	to := secure(start(t, &server.Options{TLS: true, TLSVerify: true, TLSConfig: config, TLSTimeout: 60}))
	to.WantRefusal(sink.ErrPermanent, "unknown authority")

	// The server's alert can be lost when it closes the connection, so the class is not certain.
	to.TLS = &tls.Config{RootCAs: ca}
	if _, err := to.Successor().Sink.Claim(t.Context()); err == nil {
		t.Error("Claim works without a client certificate")
	}
	to.TLS = &tls.Config{RootCAs: ca, Certificates: certs}
	works(t, to)
}
