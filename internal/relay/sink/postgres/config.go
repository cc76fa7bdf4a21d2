package postgres

import (
	"cmp"
	"context"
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
	// applicationName marks the sessions of relays. Claim ends no session of another name than this or
	// its own.
	applicationName = "kevy relay"
	connectTimeout  = 10 * time.Second
)

// libpq's options in the URL.
var (
	// libpqOptions are those that pgconn gets.
	libpqOptions = []string{
		"application_name", "channel_binding", "connect_timeout", "dbname", "host", "options", "passfile", "password",
		"port", "require_auth", "service", "servicefile", "sslcert", "sslcertmode", "sslkey", "sslmode", "sslnegotiation",
		"sslpassword", "sslrootcert", "sslsni", "target_session_attrs", "user",
	}
	// ignoredOptions tune what the sink decides itself. It has its own timeouts, speaks UTF-8, needs
	// the primary, and does not log in with Kerberos.
	ignoredOptions = []string{
		"client_encoding", "fallback_application_name", "gssdelegation", "gssencmode", "gsslib", "keepalives",
		"keepalives_count", "keepalives_idle", "keepalives_interval", "krbsrvname", "load_balance_hosts",
		"sslcompression", "tcp_user_timeout",
	}
	// missingOptions can't be ignored, because they say whom to trust or where to connect.
	missingOptions = []string{
		"hostaddr", "replication", "requirepeer", "requiressl", "ssl_max_protocol_version", "ssl_min_protocol_version",
		"sslcrl", "sslcrldir",
	}
)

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

	if err := filterOptions(options); err != nil {
		return address{}, tables{}, err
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
	host := moveHostList(t.URL.Host, options)
	u := url.URL{
		Scheme: "postgres", User: t.URL.User, Host: host, Path: cmp.Or(t.URL.Path, "/"),
		RawQuery: strings.ReplaceAll(options.Encode(), "+", "%20"),
	}
	a := address{url: u.String(), tls: t.TLS}
	_, err = a.config()
	return a, names, err
}

// filterOptions leaves the options that pgconn gets. pgconn would send an unknown one to the server
// as a setting, so a typo is refused here.
func filterOptions(options url.Values) error {
	for _, name := range slices.Sorted(maps.Keys(options)) {
		switch {
		case slices.Contains(missingOptions, name), name == "gssencmode" && options.Get(name) == "require":
			return fmt.Errorf("the relay does not support libpq's option %s as it is given", name)
		case slices.Contains(ignoredOptions, name):
			options.Del(name)
		case !slices.Contains(libpqOptions, name):
			return fmt.Errorf("unknown option %q in the URL; the options are table, schema, %s",
				name, strings.Join(libpqOptions, ", "))
		}
	}
	return nil
}

// moveHostList returns the host for pgconn's URL. A list of hosts would not make a valid URL, so it
// becomes the options host and port.
func moveHostList(host string, options url.Values) string {
	if !strings.Contains(host, ",") {
		return host
	}
	var names, ports []string
	for server := range strings.SplitSeq(host, ",") {
		u := url.URL{Host: server}
		names, ports = append(names, u.Hostname()), append(ports, cmp.Or(u.Port(), options.Get("port"), "5432"))
	}
	options.Set("host", strings.Join(names, ","))
	options.Set("port", strings.Join(ports, ","))
	return ""
}

// wantPrimary refuses a connection to a standby, so that pgconn tries the next host or address.
func wantPrimary(ctx context.Context, conn *pgconn.PgConn) error {
	if err := pgconn.ValidateConnectTargetSessionAttrsReadWrite(ctx, conn); err != nil {
		return fmt.Errorf("the database is read-only, perhaps because the server is a standby: %w", err)
	}
	return nil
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
	cfg.RuntimeParams["application_name"] = cmp.Or(cfg.RuntimeParams["application_name"], applicationName)
	cfg.RuntimeParams["client_encoding"] = "UTF8"

	// Only a primary takes commits, whatever target_session_attrs says.
	cfg.ValidateConnect = wantPrimary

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
