package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// handshakeLimit is the longest time for a TLS handshake.
const handshakeLimit = 10 * time.Second

// tlsVersions has the words of tls-protocols.
var tlsVersions = map[string]uint16{
	"tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13,
}

// TLS has the TLS settings that both sides of a connection need. Errors name the settings as the
// server's configuration does.
type TLS struct {
	CACert     string // tls-ca-cert-file
	CADir      string // tls-ca-cert-dir
	Cert, Key  string // tls-cert-file and tls-key-file; both may be empty
	Protocols  string // tls-protocols; empty: TLS 1.2 and later
	From       string // bind-source-addr; empty: any
	VerifyName bool   // tls-verify-name
}

// Common returns a configuration with the certificate, if one is set, and the protocol versions. It
// reads the files now.
func (t *TLS) Common() (*tls.Config, error) {
	out := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.Cert != "" && t.Key != "" {
		pair, err := tls.LoadX509KeyPair(t.Cert, t.Key)
		if err != nil {
			return nil, fmt.Errorf("tls-cert-file %s, tls-key-file %s: %w", t.Cert, t.Key, err)
		}
		out.Certificates = []tls.Certificate{pair}
	}
	return out, setProtocols(out, t.Protocols)
}

// hashedName matches the files that OpenSSL, and so Redis, looks at in a directory of CAs. Reading
// the others too would trust more than Redis does.
var hashedName = regexp.MustCompile(`^[0-9a-f]{8}\.\d+$`)

// Authorities reads tls-ca-cert-file and tls-ca-cert-dir.
func (t *TLS) Authorities() (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if t.CADir != "" {
		found, err := addHashed(pool, t.CADir)
		switch {
		case err != nil:
			return nil, fmt.Errorf("tls-ca-cert-dir: %w", err)
		case t.CACert == "" && !found:
			return nil, fmt.Errorf("tls-ca-cert-dir %s: no certificate has a name like 1a2b3c4d.0: run openssl rehash there",
				t.CADir)
		case t.CACert == "":
			return pool, nil
		}
	}

	pem, err := os.ReadFile(t.CACert)
	if err != nil {
		return nil, fmt.Errorf("tls-ca-cert-file: %w", err)
	}
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("tls-ca-cert-file %s: no certificate in it", t.CACert)
	}
	return pool, nil
}

// addHashed adds the certificates of a directory of CAs to a pool.
func addHashed(pool *x509.CertPool, dir string) (found bool, err error) {
	files, err := os.ReadDir(dir)
	for _, file := range files {
		if !hashedName.MatchString(file.Name()) {
			continue
		}
		pem, err := os.ReadFile(filepath.Join(dir, file.Name()))
		if err != nil && !errors.Is(err, os.ErrNotExist) { // a link often outlasts its certificate
			return false, err
		}
		found = pool.AppendCertsFromPEM(pem) || found
	}
	return found, err
}

// ToServer returns the configuration for a connection to addr, which is host:port. This side
// presents its own certificate, if it has one.
//
// Without a CA in the settings, one of the system's must have signed the certificate for that host.
// With one, any name will do unless VerifyName is set. Redis checks none, so many certificates of
// private CAs lack the name.
func (t *TLS) ToServer(addr string) (*tls.Config, error) {
	out, err := t.Common()
	if err != nil {
		return nil, err
	}
	out.ServerName, _, _ = net.SplitHostPort(addr) // dialing reports a wrong address
	if t.CACert == "" && t.CADir == "" {
		return out, nil
	}
	if out.RootCAs, err = t.Authorities(); err != nil || t.VerifyName {
		return out, err
	}

	out.InsecureSkipVerify = true // do not check the name; VerifyConnection checks the chain
	out.VerifyConnection = func(cs tls.ConnectionState) error {
		o := x509.VerifyOptions{Roots: out.RootCAs, Intermediates: x509.NewCertPool()}
		for _, c := range cs.PeerCertificates[1:] {
			o.Intermediates.AddCert(c)
		}
		_, err := cs.PeerCertificates[0].Verify(o)
		return err
	}
	return out, nil
}

// DialPrimary connects to a primary over TLS.
func (t *TLS) DialPrimary(ctx context.Context, addr string) (net.Conn, error) {
	return t.DialAs(ctx, addr, addr)
}

// DialAs connects to addr, which the caller has resolved from the address named.
func (t *TLS) DialAs(ctx context.Context, addr, named string) (net.Conn, error) {
	secure, err := t.ToServer(named)
	if err != nil {
		return nil, err
	}
	nc, err := DialFrom(ctx, t.From, addr)
	if err != nil {
		return nil, err
	}
	out := tls.Client(nc, secure)
	shake, cancel := context.WithTimeout(ctx, handshakeLimit)
	defer cancel()
	if err := out.HandshakeContext(shake); err != nil {
		_ = nc.Close()
		return nil, fmt.Errorf("TLS: %w", err)
	}
	return out, nil
}

// setProtocols sets the lowest and the highest version named in tls-protocols. The versions between
// them are allowed too.
func setProtocols(out *tls.Config, text string) error {
	for i, w := range strings.Fields(strings.ToLower(text)) {
		v, ok := tlsVersions[w]
		if !ok {
			return fmt.Errorf("tls-protocols: %q is not one of TLSv1, TLSv1.1, TLSv1.2, TLSv1.3", w)
		}
		if i == 0 {
			out.MinVersion, out.MaxVersion = v, v
		}
		out.MinVersion, out.MaxVersion = min(out.MinVersion, v), max(out.MaxVersion, v)
	}
	return nil
}
