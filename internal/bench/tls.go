package bench

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// OpenTLS makes a server on this machine open a TLS port, with a new self-signed certificate. It
// writes the certificate and its key to a new file in dir. It returns a target for Load.
func OpenTLS(t *Target, dir string) (*Target, error) {
	port, err := FreePort()
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, strconv.Itoa(port)+".pem")
	roots, err := writeCertificate(file)
	if err != nil {
		return nil, err
	}
	_, err = Ask(t.Addr, "CONFIG", "SET", "tls-cert-file", file, "tls-key-file", file, "tls-auth-clients", "no",
		"tls-port", strconv.Itoa(port))
	config := &tls.Config{RootCAs: roots, ServerName: "127.0.0.1", MinVersion: tls.VersionTLS13}
	return &Target{Addr: loopback(port), PID: t.PID, tls: config}, err
}

// writeCertificate writes a certificate for 127.0.0.1 and its key to one file. It returns a pool
// with the certificate.
func writeCertificate(file string) (*x509.CertPool, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{NotAfter: time.Now().AddDate(0, 0, 1), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	template.Subject.CommonName = "kevy bench"
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return nil, err
	}
	key, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		return nil, err
	}

	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	return roots, os.WriteFile(file, text, 0o600)
}

// startTLS does the handshake, so that a load does not measure it. It closes c if that fails.
func (c *conn) startTLS(config *tls.Config) error {
	secure := tls.Client(c.nc, config)
	c.nc, c.src = secure, secure
	_, err := c.do("PING")
	if err != nil {
		c.close()
	}
	return err
}
