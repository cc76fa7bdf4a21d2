package server

import (
	"time"

	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/server/listen"
)

// certificate returns the expiry of the TLS port's certificate, or nil without that port.
func (srv *Server) certificate() *listen.Expiry {
	if srv.config().TLSPort == 0 {
		return nil
	}
	return srv.ports.Expiry()
}

// tlsProblems returns what the status of a replica group says about this node's TLS. Open
// connections outlive a certificate, so nothing else shows its expiry before a failover does.
func (srv *Server) tlsProblems(now time.Time) (list []health.Problem) {
	switch e := srv.certificate(); {
	case e == nil: // no TLS
	case now.After(e.At):
		list = append(list, health.Problemf(health.CertificateExpired, "the certificate %q expired at %s, so new TLS "+
			"connections fail, also those of a failover. Renew it.", e.Subject, e.At.Format(time.RFC3339)))
	case now.After(e.Soon):
		list = append(list, health.Problemf(health.CertificateExpiring, "the certificate %q expires at %s. Renew it.",
			e.Subject, e.At.Format(time.RFC3339)))
	}
	if cfg := srv.config(); cfg.TLSCluster == "yes" && !cfg.TLSReplication {
		list = append(list, health.Problemf(health.NotEncrypted, "tls-cluster does not encrypt the links between nodes, "+
			"which carry passwords and keys. Restart it with tls-replication yes."))
	}
	return list
}
