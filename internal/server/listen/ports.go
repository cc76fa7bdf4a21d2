package listen

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/config"
)

// Options say what the ports serve.
type Options struct {
	// Clients returns the opener for RESP clients. They speak TLS if secure is not nil.
	Clients          func(secure *tls.Config) Opener
	Metrics, Console Opener
	Logger           *slog.Logger
}

// Ports are a server's TCP ports. Each is open on the addresses of the setting bind, except the
// console, which has a setting of its own. Only one goroutine at a time may change them.
type Ports struct {
	Plain, TLS       Port // for RESP clients
	metrics, console Port

	certificates certificates
	log          *slog.Logger
}

// NewPorts returns ports that are all closed.
func NewPorts(o Options) *Ports {
	p := &Ports{log: o.Logger}
	p.Plain = Port{flag: "--port", opener: o.Clients(nil), log: p.log}
	p.TLS = Port{flag: "--tls-port", opener: o.Clients(p.certificates.forListener(p.log)), log: p.log}
	p.metrics = Port{flag: "--metrics-port", opener: o.Metrics, log: p.log}
	p.console = Port{flag: "--console-port", opener: o.Console, log: p.log}
	return p
}

// wanted is where a configuration wants a port to be.
type wanted struct {
	port     *Port
	hosts    []string
	number   int64
	settings []string // whose change moves the port
}

func (p *Ports) wanted(cfg *config.Config) []wanted {
	return []wanted{
		{&p.Plain, cfg.Bind, cfg.Port, []string{"bind", "port"}},
		{&p.TLS, cfg.Bind, cfg.TLSPort, []string{"bind", "tls-port"}},
		{&p.metrics, cfg.Bind, cfg.MetricsPort, []string{"bind", "metrics-port"}},
		{&p.console, cfg.ConsoleBind, cfg.ConsolePort, []string{"bind", "console-bind", "console-port"}},
	}
}

// Open opens the ports of cfg at the server's start. Its errors say what to do.
// REQUIRES: LoadTLS has been called.
func (p *Ports) Open(cfg *config.Config) error {
	for _, w := range p.wanted(cfg) {
		if w.number == 0 {
			continue // INFO does not list a port that has never been open
		}
		if err := w.port.move(w.hosts, w.number); err != nil {
			return err
		}
	}
	return nil
}

// TLSConfig returns the configuration of the TLS port, for further ports. It follows CONFIG SET and
// renewed files. REQUIRES: tls-port is set.
func (p *Ports) TLSConfig() *tls.Config { return p.certificates.forListener(p.log) }

// ServesClients reports whether RESP clients can connect on any address.
func (p *Ports) ServesClients() bool { return len(p.Plain.open)+len(p.TLS.open) > 0 }

// Apply opens and closes ports as the changed keys of cfg ask for. The error is CONFIG SET's reply.
// Addresses that had to be closed for new ones stay closed after an error, until Apply is called
// with the previous configuration.
func (p *Ports) Apply(cfg *config.Config, changed []*config.Key) error {
	for _, k := range changed {
		// Without a TLS port the files were not loaded.
		if k.Name == "tls-port" {
			if err := p.LoadTLS(cfg, k.Name); err != nil {
				return err
			}
		}

		for _, w := range p.wanted(cfg) {
			if !slices.Contains(w.settings, k.Name) {
				continue
			}
			if err := w.port.move(w.hosts, w.number); err != nil {
				// The reply has Redis's words, so the cause goes to the log.
				p.log.Warn("CONFIG SET "+k.Name+" failed", "error", err)
				why := "Unable to listen on this port. Check server logs."
				if k.Name == "bind" {
					why = "Failed to bind to specified addresses."
				}
				return config.SetFailed(k.Name, errors.New(why))
			}
		}
	}
	return nil
}

// LoadTLS puts the TLS settings of cfg into force for new connections. Without a TLS port it does
// nothing. The error is CONFIG SET's reply for the setting name.
func (p *Ports) LoadTLS(cfg *config.Config, name string) error {
	if cfg.TLSPort == 0 {
		return nil
	}
	if err := p.certificates.load(cfg, time.Now()); err != nil {
		p.log.Warn("TLS configuration not changed", "error", err)
		return config.SetFailed(name,
			errors.New("Unable to update TLS configuration. Check server logs.")) //nolint:revive,staticcheck // Redis's words
	}
	return nil
}
