package login

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/client"
)

// probeLimit is how long a server may take to show that it speaks TLS.
const probeLimit = 5 * time.Second

// ErrTLSPort is the class of errors about a plain connection to a port that speaks TLS.
var ErrTLSPort = errors.New("this port speaks TLS")

// Explain adds to the error of a tool what the user can do about the login or TLS. servers are
// those that the tool has used. If a connection was closed, Explain tries a TLS handshake with the
// plain ones, and sends them nothing else.
func Explain(err error, servers ...client.Endpoint) error {
	// Only the text is left of an error that has passed through a list of failures.
	switch text := err.Error(); {
	case errors.Is(err, ErrTLSPort), strings.Contains(text, "KEVY_"):
		// The error is explained already.
	case strings.Contains(text, "NOAUTH "):
		stop := "."
		if strings.HasSuffix(text, stop) {
			stop = ""
		}
		return fmt.Errorf("%w%s The password goes into the URL, into --password, or into the environment variable "+
			"KEVY_REQUIREPASS or REDISCLI_AUTH. --login-user names the user", err, stop)
	case strings.Contains(text, "no user is named") && !strings.Contains(text, "--login-user"):
		return fmt.Errorf("%w: the user goes into the URL, or into --login-user", err)
	case strings.Contains(text, "tls: certificate required"):
		return fmt.Errorf("%w: give a client certificate with --tls-cert-file and --tls-key-file, or with "+
			"KEVY_TLS_CERT_FILE and KEVY_TLS_KEY_FILE", err)
	case strings.Contains(text, "EOF"), strings.Contains(text, "connection reset"), strings.Contains(text, "broken pipe"):
		for _, e := range servers {
			if e.Dial == nil && !strings.HasPrefix(e.Addr, "/") && speaksTLS(e.Addr) {
				return fmt.Errorf("%w; %w: use rediss://%s", err, ErrTLSPort, e.Addr)
			}
		}
	}
	return err
}

// speaksTLS reports whether a server answers a handshake, even if one side then refuses the other.
func speaksTLS(addr string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), probeLimit)
	defer cancel()
	nc, err := new(tls.Dialer).DialContext(ctx, "tcp", addr)
	if err == nil {
		_ = nc.Close() // nothing was sent
		return true
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	alert, ok := errors.AsType[*net.OpError](err)
	return untrusted || ok && alert.Op == "remote error"
}

// explainHandshake adds the cause to the error of a TLS handshake. err may be nil.
func explainHandshake(addr string, err error) error {
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return fmt.Errorf("%s does not speak TLS: name the server's tls-port, or use redis:// without the flags for "+
			"TLS: %w", addr, err)
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("%s: %w: name the CA that has signed the server's certificate, with --tls-ca-cert-file or "+
			"KEVY_TLS_CA_CERT_FILE", addr, err)
	}
	return err
}
