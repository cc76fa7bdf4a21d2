package resp

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"math/big"
	"net"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

// serverTLS returns a configuration with a new certificate.
func serverTLS(t *testing.T) *tls.Config {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
}

// startTLS starts a server whose address speaks TLS.
func startTLS(t *testing.T, cfg Config) *testServer {
	s := startServer(t, cfg)
	addr, err := s.Listen("tcp", "127.0.0.1:0", ListenOptions{TLS: serverTLS(t)})
	if err != nil {
		t.Fatal(err)
	}
	s.addr, s.tls = addr.String(), true
	return s
}

// secured does a client's handshake. If that fails, so do all reads and writes.
func secured(t *testing.T, nc net.Conn) *tls.Conn {
	c := tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
	if err := c.Handshake(); err != nil {
		t.Log(err)
	}
	return c
}

// slowWriter sends each byte by itself, once slow is set.
type slowWriter struct {
	net.Conn
	slow bool
}

func (w *slowWriter) Write(p []byte) (n int, err error) {
	for w.slow && n < len(p)-1 && err == nil {
		_, err = w.Conn.Write(p[n : n+1])
		n++
		time.Sleep(100 * time.Microsecond)
	}
	if err == nil {
		_, err = w.Conn.Write(p[n:])
	}
	return len(p), err
}

func TestTLSRecordsInPieces(t *testing.T) {
	s := startTLS(t, Config{})
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		nc, err := net.Dial("tcp", s.addr)
		if err != nil {
			t.Fatal(err)
		}
		w := &slowWriter{Conn: nc}
		c := newClient(t, tls.Client(w, &tls.Config{InsecureSkipVerify: true, MaxVersion: version}))
		c.send("PING\r\n")
		w.slow = true
		c.send("PI")
		c.send("NG\r\nLATER x\r\n")
		c.want("+PONG\r\n+PONG\r\n+x\r\n")

		// Bytes that are no record end the connection.
		if _, err := nc.Write([]byte("PING\r\nPING\r\n")); err != nil {
			t.Fatal(err)
		}
		if b, err := c.r.ReadByte(); err == nil {
			t.Errorf("got %q", b)
		}
	}
}

// A client that never finishes its handshake counts as a client, and does not delay a shutdown.
func TestUnfinishedHandshake(t *testing.T) {
	s := startTLS(t, Config{})
	s.tls = false
	c := s.dial(t)
	wait.For(t, "counted", func() bool { return s.Stats().Clients == 1 })
	if err := s.Shutdown(context.Background()); err != nil {
		t.Error(err)
	}
	c.wantEnd("")
}

func TestHandshakeHasALimitWithoutAnIdleTimeout(t *testing.T) {
	s := startTLS(t, Config{})
	s.tls = false
	s.handshakeLimit.Store(int64(time.Millisecond))
	s.dial(t).wantEnd("")
	wait.For(t, "no longer counted", func() bool { return s.Stats().Clients == 0 })
}
