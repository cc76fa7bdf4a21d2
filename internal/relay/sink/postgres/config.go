package postgres

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kevydb/kevy/internal/relay/sink"
)

const (
	// applicationName marks the sessions of relays. Claim ends no other session.
	applicationName = "kevy relay"
	connectTimeout  = 10 * time.Second
)

// libpqOptions are the options of the URL that pgconn gets.
var libpqOptions = []string{
	"channel_binding", "connect_timeout", "dbname", "host", "options", "passfile", "password", "port",
	"require_auth", "service", "servicefile", "sslcert", "sslcertmode", "sslkey", "sslmode", "sslnegotiation",
	"sslpassword", "sslrootcert", "sslsni", "target_session_attrs", "user",
}

// address says how to connect.
type address struct {
	url string      // for pgconn; it may have secrets
	tls *tls.Config // the CA and the client certificate of the relay's flags, or nil
}

// parseTarget splits the URL into the address and the names of the tables.
func parseTarget(t sink.Target) (address, tables, error) {
	// For libpq, "+" is not a space.
	options, err := url.ParseQuery(strings.ReplaceAll(t.URL.RawQuery, "+", "%2B"))
	if err != nil {
		return address{}, tables{}, errors.New("the options of the URL are malformed: percent-encode % and ;")
	}

	// table and schema are the sink's own options.
	table := t.Name
	if options.Has("table") {
		table = options.Get("table")
	}
	names, err := newTables(options.Get("schema"), table)
	if err != nil {
		return address{}, tables{}, err
	}
	options.Del("table")
	options.Del("schema")

	// pgconn would send an unknown option to the server as a setting, so a typo is refused here.
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if !slices.Contains(libpqOptions, name) {
			return address{}, tables{}, fmt.Errorf("unknown option %q in the URL; the options are table, schema, %s",
				name, strings.Join(libpqOptions, ", "))
		}
	}

	// With TLS files, sslmode must be one that uses them.
	if t.TLS != nil {
		mode, err := sslModeFor(t.TLS, cmp.Or(options.Get("sslmode"), os.Getenv("PGSSLMODE")))
		if err != nil {
			return address{}, tables{}, err
		}
		options.Set("sslmode", mode)
	}

	// pgconn parses the remaining URL now, so that a mistake shows at the start.
	u := url.URL{
		Scheme: "postgres", User: t.URL.User, Host: t.URL.Host, Path: cmp.Or(t.URL.Path, "/"),
		RawQuery: strings.ReplaceAll(options.Encode(), "+", "%20"),
	}
	a := address{url: u.String(), tls: t.TLS}
	_, err = a.config()
	return a, names, err
}

// sslModeFor returns the sslmode of a relay that has a CA or a client certificate. A CA is never
// ignored.
func sslModeFor(given *tls.Config, mode string) (string, error) {
	switch {
	case given.RootCAs == nil:
		return cmp.Or(mode, "require"), nil
	case mode == "require":
		return "verify-ca", nil // as libpq does with sslrootcert
	case mode == "disable" || mode == "allow" || mode == "prefer":
		return "", fmt.Errorf("sslmode=%s would ignore the CA: use verify-full or verify-ca", mode)
	}
	return cmp.Or(mode, "verify-full"), nil
}

// config reads the environment and libpq's files, and returns the settings of a connection.
func (a address) config() (*pgconn.Config, error) {
	cfg, err := pgconn.ParseConfig(a.url)
	if err != nil {
		if parse, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
			parse.ConnString = "postgres://..." // pgconn does not promise to hide every secret
		}
		return nil, err
	}

	// Claim knows the sessions of other relays by their application_name.
	cfg.ConnectTimeout = cmp.Or(cfg.ConnectTimeout, connectTimeout)
	cfg.RuntimeParams["application_name"] = applicationName
	cfg.RuntimeParams["client_encoding"] = "UTF8"

	// Each host of the URL has TLS settings of its own.
	a.addCertificates(cfg.TLSConfig)
	for _, fallback := range cfg.Fallbacks {
		a.addCertificates(fallback.TLSConfig)
	}
	return cfg, nil
}

// addCertificates changes c in place, because pgconn's check for verify-ca reads the CA from there.
func (a address) addCertificates(c *tls.Config) {
	if a.tls == nil || c == nil {
		return
	}
	if a.tls.RootCAs != nil {
		c.RootCAs = a.tls.RootCAs
	}
	c.Certificates, c.GetClientCertificate = a.tls.Certificates, a.tls.GetClientCertificate
}
