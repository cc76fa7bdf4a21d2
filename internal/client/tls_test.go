package client

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net"
	"strings"
	"testing"
	"time"
)

// In TLS 1.3 a server checks the client's certificate after the client's handshake has ended. So a
// client can be the last to know, and find the connection closed when it writes.
func TestWriteAfterRefusedCertificate(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	certificate, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: private}},
		ClientAuth:   tls.RequireAnyClientCert,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	refused := make(chan struct{})
	go func() {
		defer close(refused)
		if nc, err := listener.Accept(); err == nil {
			_ = nc.(*tls.Conn).Handshake()
			_ = nc.Close()
		}
	}()

	var nc net.Conn
	if nc, err = tls.Dial("tcp", listener.Addr().String(), &tls.Config{InsecureSkipVerify: true}); err != nil {
		t.Fatal(err)
	}
	c := New(nc)
	defer c.Close()
	<-refused
	for err == nil { // the first write to a closed connection may succeed
		err = c.Send(time.Minute, []byte("PING"))
	}
	if !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("the error does not name the cause: %v", err)
	}
}
