package nodeport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server/listen"
)

const (
	// errNeedsTLS is part of the protocol: a node that gets it dials again with TLS.
	errNeedsTLS RefusedError = "it has tls-replication yes: give all nodes a tls-port and the TLS files"
	errLacksTLS RefusedError = "it has no TLS: give all nodes a tls-port and the TLS files before any gets " +
		"tls-replication yes"

	// tlsHandshakeRecord is the first byte that a client of TLS sends.
	tlsHandshakeRecord = 0x16
)

// secure returns an accepted connection with TLS, if the peer has begun so. After an error it
// returns the connection for the refusal.
func (p *Port) secure(raw net.Conn) (net.Conn, error) {
	first, err := peek(raw)
	cfg := p.Dialer()
	switch {
	case err != nil:
		return raw, err
	case first == tlsHandshakeRecord && cfg.TLSPort != 0:
		return tls.Server(raw, p.o.TLS), nil
	case first == tlsHandshakeRecord:
		err = errLacksTLS
	case cfg.TLSReplication:
		err = errNeedsTLS
	default:
		return raw, nil
	}

	// Closing a connection with unread bytes resets it, and the peer could miss the refusal.
	_, _ = raw.Read(make([]byte, maxLine))
	return raw, err
}

// startTLS runs the TLS handshake of the side that dials.
func startTLS(raw net.Conn, cfg *config.Config, addr string) (net.Conn, error) {
	settings, err := listen.TLSFiles(cfg).ToServer(addr)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, settings)
	err = conn.Handshake()
	if plain, ok := errors.AsType[tls.RecordHeaderError](err); ok && plain.RecordHeader[0] == '-' {
		return nil, errLacksTLS
	}
	if err != nil {
		return nil, tlsError(err)
	}
	return conn, nil
}

// tlsError makes a refusal of an error that says that one node rejects the other's certificate.
// With TLS 1.3 the side that dials hears of its own certificate only at its first read.
func tlsError(err error) error {
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return RefusedError(fmt.Sprintf("TLS: %v (tls-verify-name needs each node's address in its certificate)", err))
	}
	_, untrusted := errors.AsType[x509.UnknownAuthorityError](err)
	_, invalid := errors.AsType[x509.CertificateInvalidError](err)
	if op, ok := errors.AsType[*net.OpError](err); untrusted || invalid || ok && op.Op == "remote error" {
		return RefusedError(fmt.Sprintf("TLS: %v (all nodes need valid certificates of the same CA)", err))
	}
	return err
}
