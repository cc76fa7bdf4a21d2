package kafka_test

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/test/relay/trial"
)

func (b *brokers) login(t testing.TB, login, mechanism string) *trial.Relay {
	return open(t, strings.Replace(b.url("sasl="+mechanism), "//", "//"+login+"@", 1), sink.Changes)
}

// works checks that a relay can do all its work at a new destination.
func works(t testing.TB, to *trial.Relay) {
	t.Helper()
	s := to.Successor()
	_, err := s.Sink.Check(t.Context())
	check(t, err)
	s.MustClaim("")
	s.MustCommit("p1", trial.Sets(&sinktest.Maker{}, 5)...)
	s.MustClaim("p1")
}

func TestSASL(t *testing.T) {
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		t.Run(mechanism, func(t *testing.T) {
			t.Parallel()
			b := start(t, kfake.EnableSASL(), kfake.Superuser(mechanism, "ada", "p@ss,w=rd"))
			works(t, b.login(t, "ada:p%40ss,w=rd", mechanism))

			// kfake closes the connection after a wrong password. Kafka first sends an error.
			wrong := b.login(t, "ada:wrong", mechanism)
			_, err := wrong.Successor().Sink.Claim(t.Context())
			trial.WantError(t, err, nil, "check the user and the password")
			b.ControlKey(int16(kmsg.SASLAuthenticate), func(r kmsg.Request) (kmsg.Response, error, bool) {
				b.KeepControl()
				resp := r.ResponseKind().(*kmsg.SASLAuthenticateResponse)
				resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
				return resp, nil, true
			})
			wrong.WantRefusal(sink.ErrPermanent, "SASL_AUTHENTICATION_FAILED")
		})
	}
}

// TestPermissions grants what the manual lists, and then all but one of these permissions.
func TestPermissions(t *testing.T) {
	allow := func(resource kmsg.ACLResourceType, name string, operation kmsg.ACLOperation) kfake.ACL {
		return kfake.ACL{
			Resource: resource, Name: name, Pattern: kmsg.ACLResourcePatternTypeLiteral, Operation: operation, Allow: true,
		}
	}
	needed := []kfake.ACL{
		allow(kmsg.ACLResourceTypeTransactionalId, positionTopic, kmsg.ACLOperationWrite),
		allow(kmsg.ACLResourceTypeTopic, positionTopic, kmsg.ACLOperationCreate),
		allow(kmsg.ACLResourceTypeTopic, positionTopic, kmsg.ACLOperationWrite),
		allow(kmsg.ACLResourceTypeTopic, positionTopic, kmsg.ACLOperationRead),
		allow(kmsg.ACLResourceTypeTopic, positionTopic, kmsg.ACLOperationDescribeConfigs),
		allow(kmsg.ACLResourceTypeTopic, name, kmsg.ACLOperationCreate),
		allow(kmsg.ACLResourceTypeTopic, name, kmsg.ACLOperationWrite),
	}
	with := func(acls []kfake.ACL) *trial.Relay {
		b := start(t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.User("PLAIN", "ada", "secret", acls...))
		return b.login(t, "ada:secret", "plain")
	}
	works(t, with(needed))
	for i := range needed {
		_, err := with(slices.Delete(slices.Clone(needed), i, i+1)).Sink.Claim(t.Context())
		trial.WantError(t, err, sink.ErrPermanent, "AUTHORIZATION_FAILED")
		trial.WantError(t, err, sink.ErrPermanent, needed[i].Name)
	}
}

func TestTLS(t *testing.T) {
	cert, err := tls.LoadX509KeyPair(proc.Certificate(t))
	check(t, err)
	ca, certs := x509.NewCertPool(), []tls.Certificate{cert}
	ca.AddCert(cert.Leaf)
	b := start(t, kfake.TLS(&tls.Config{Certificates: certs, ClientCAs: ca, ClientAuth: tls.RequireAndVerifyClientCert}))
	to := open(t, strings.Replace(b.url(""), "kafka:", "kafka+tls:", 1), sink.Changes)
	to.WantRefusal(sink.ErrPermanent, "unknown authority")

	// The broker's alert can be lost when it closes the connection, so the class is not certain.
	to.TLS = &tls.Config{RootCAs: ca}
	if _, err := to.Successor().Sink.Claim(t.Context()); err == nil {
		t.Error("Claim works without a client certificate")
	}
	to.TLS = &tls.Config{RootCAs: ca, Certificates: certs}
	works(t, to)
}
