package listen

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// longestWarning is how early an expiry is reported.
const longestWarning = 14 * 24 * time.Hour

// Expiry says until when peers accept the certificate of the TLS port.
type Expiry struct {
	At      time.Time
	Subject string // of the certificate that expires first, which may be that of a CA
	// Soon is when the expiry becomes a problem. Tools renew a short-lived certificate after about two
	// thirds of its life, so only its last fifth counts.
	Soon time.Time
}

// expiryOf returns the expiry of a port's certificate.
func expiryOf(c *tls.Config) *Expiry {
	leaf := c.Certificates[0].Leaf
	o := x509.VerifyOptions{
		Roots: c.ClientCAs, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	for _, der := range c.Certificates[0].Certificate[1:] {
		if cert, err := x509.ParseCertificate(der); err == nil {
			o.Intermediates.AddCert(cert)
		}
	}

	// A chain ends with the first of its certificates, and peers take any chain. One that has expired
	// is found only at an earlier time.
	byEnd := func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
	var ends []*x509.Certificate
	for _, o.CurrentTime = range []time.Time{time.Now(), leaf.NotBefore} {
		chains, _ := leaf.Verify(o) // the server need not know its own CA
		for _, chain := range chains {
			ends = append(ends, slices.MinFunc(chain, byEnd))
		}
	}
	first := leaf
	if len(ends) > 0 {
		first = slices.MaxFunc(ends, byEnd)
	}
	warning := min(longestWarning, first.NotAfter.Sub(first.NotBefore)/5)
	return &Expiry{At: first.NotAfter, Subject: first.Subject.String(), Soon: first.NotAfter.Add(-warning)}
}

// Expiry returns the expiry of the TLS port's certificate, or nil without that port. It returns at
// once. A server without new connections must notice a renewal too, so the files are looked at in
// the background.
func (p *Ports) Expiry() *Expiry {
	t := &p.certificates
	e := t.expiry.Load()
	if e != nil && t.mayLook(time.Now()) {
		go t.look(p.log)
	}
	return e
}
