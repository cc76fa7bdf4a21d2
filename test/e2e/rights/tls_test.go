package rights

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

const day = 24 * time.Hour

func freePort(t *testing.T) string {
	t.Helper()
	port, err := proc.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(port)
}

// certificate returns a file with a key and a self-signed certificate for localhost, a year old.
func certificate(t *testing.T, left time.Duration) string {
	t.Helper()
	public, key, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "kevy"}, DNSNames: []string{"localhost"},
		NotBefore: time.Now().Add(-365 * day), NotAfter: time.Now().Add(left),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, _ := x509.MarshalPKCS8PrivateKey(key)
	return write(t, "server.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))+
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})))
}

func tlsFlags(port, file string) []string {
	return []string{"--tls-port", port, "--tls-cert-file", file, "--tls-key-file", file, "--tls-auth-clients", "no"}
}

// TestStatusNamesTLSProblems asks another node than the one that has the problem.
func TestStatusNamesTLSProblems(t *testing.T) {
	tier.Long(t)
	g := group.New(t, group.Options{})
	file, metrics := certificate(t, -time.Hour), freePort(t)
	n := g.Nodes[0]
	n.Flags = append(tlsFlags(freePort(t), file), "--metrics-port", metrics)
	g.StartAll()
	codes := func() string {
		status, err := g.Nodes[1].Status()
		return fmt.Sprint(status.Codes(), err)
	}
	wait.Match(t, "an expired certificate", "certificate-expired", codes)
	has(t, n.Must("INFO").Text(), "tls_server_cert_expires_in_seconds:0")
	reply, err := http.Get("http://127.0.0.1:" + metrics + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	body, _ := io.ReadAll(reply.Body)
	has(t, string(body), "kevy_tls_certificate_expiry_time_seconds")

	os.Rename(certificate(t, 10*day), file)
	wait.Match(t, "a certificate with ten days left", "certificate-expiring", codes)
	os.Rename(certificate(t, 100*day), file)
	wait.Match(t, "a renewed certificate", `^\[\] <nil>`, codes)
	n.Must("CONFIG", "SET", "tls-cluster", "yes")
	wait.Match(t, "tls-cluster alone", "not-encrypted", codes)
}

func TestToolsSendTheName(t *testing.T) {
	tier.Long(t)
	var name atomic.Value
	port := freePort(t)
	l, err := tls.Listen("tcp", "127.0.0.1:"+port, &tls.Config{
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			name.Store(hello.ServerName)
			return nil, errors.New("the name is enough")
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
			nc.(*tls.Conn).Handshake()
			nc.Close()
		}
	}()
	proc.Run(t, "history", "--addr", "rediss://localhost:"+port, "--cacert", certificate(t, 100*day))
	has(t, fmt.Sprint(name.Load()), "localhost")
}

func TestNamesAreChecked(t *testing.T) {
	port, file := freePort(t), certificate(t, 100*day)
	_, target := serve(t, tlsFlags(port, file)...)
	for _, c := range []struct {
		host, flag string
		works      bool
	}{{"127.0.0.1", "--tls", true}, {"127.0.0.1", "--tls-verify-name", false}, {"localhost", "--tls-verify-name", true}} {
		code, _, stderr := proc.Run(t, "history", "--addr", "rediss://"+c.host+":"+port, "--cacert", file, c.flag)
		if (code == 0) != c.works {
			t.Errorf("%s %s: exit code %d: %s", c.host, c.flag, code, stderr)
		}
	}

	_, source := serve(t, "--tls-cluster", "yes", "--tls-ca-cert-file", file, "--tls-verify-name", "yes")
	source.Lines("SET k v")
	has(t, source.Try("MIGRATE", "127.0.0.1", port, "k", "0", "30000").Flat(), "IOERR")
	source.Do("MIGRATE", "localhost", port, "k", "0", "30000")
	has(t, target.Do("GET", "k").Text(), "v")
}

func TestFollowTrustsTheSystem(t *testing.T) {
	tier.Long(t)
	if runtime.GOOS != "linux" {
		t.Skip("SSL_CERT_FILE names the system's CAs only on Linux")
	}
	port, file := freePort(t), certificate(t, 100*day)
	redis := proc.RedisForTest(t, append(tlsFlags(port, file), "--repl-diskless-sync-delay", "0")...)
	wire.DialT(t, redis.Addr).For(t).Lines("SET k v")
	t.Setenv("SSL_CERT_FILE", file)
	if _, err := proc.Follow(t, "rediss://127.0.0.1:"+port, t.TempDir()); !strings.Contains(fmt.Sprint(err), "x509") {
		t.Errorf("with a name that the certificate lacks: %v", err)
	}
	s, err := proc.Follow(t, "rediss://localhost:"+port, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	c := wire.DialT(t, s.Addr).For(t)
	wait.For(t, "the copy", func() bool { return c.Try("GET", "k").Text() == "v" })
}
