package cli

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/slotclient"
)

// loginUsage is the part about servers in the help of the tools.
const loginUsage = `A server is HOST:PORT, redis://[[USER]:PASSWORD@]HOST[:PORT], or the same with rediss:// for TLS.
Environment: KEVY_REQUIREPASS is the default password. KEVY_TLS_CA_CERT_FILE is the CA of the server's
certificate (default: the system's CAs). KEVY_TLS_CERT_FILE and KEVY_TLS_KEY_FILE are a client certificate.
`

// replyLimit is how long a server may take to answer a tool.
const replyLimit = 30 * time.Second

// serverAddr is a server on the command line, with the login.
type serverAddr struct {
	addr           string // host:port
	user, password string
	dial           func(ctx context.Context, addr string) (net.Conn, error) // for TLS; nil means plain TCP
}

// serverSchemes maps the URL schemes of servers to whether they use TLS.
var serverSchemes = map[string]bool{"redis": false, "valkey": false, "rediss": true, "valkeys": true}

// errServerURL is the error for a text that is not a valid URL. It replaces the error of url.Parse,
// which may quote parts of the password.
var errServerURL = errors.New("not a server's URL: want redis://[[user]:password@]host[:port], " +
	"where the characters % / ? # [ ] of a password are written as %25 %2F %3F %23 %5B %5D")

// parseServer parses redis://[[user]:password@]host[:port], or rediss:// for TLS. valkey:// and
// valkeys:// mean the same. The default password comes from KEVY_REQUIREPASS.
func parseServer(text string) (a serverAddr, err error) {
	u, err := url.Parse(text)
	switch {
	case err != nil:
		return a, errServerURL
	case u.Hostname() == "" || strings.Trim(u.Path, "/0") != "" || u.RawQuery != "":
		return a, fmt.Errorf("%s: want redis://[[user]:password@]host[:port]", u.Redacted())
	}

	port := u.Port()
	if port == "" {
		port = "6379"
	}

	a = serverAddr{
		addr: net.JoinHostPort(u.Hostname(), port), user: u.User.Username(), password: os.Getenv("KEVY_REQUIREPASS"),
	}
	if p, ok := u.User.Password(); ok {
		a.password = p
	}
	if serverSchemes[u.Scheme] {
		a.dial = dialTLS
	}
	return a, nil
}

// loginHint adds where to give the password, if a server has asked for one.
func loginHint(err error) error {
	if strings.Contains(err.Error(), "NOAUTH ") {
		return fmt.Errorf("%w The password goes into the URL, or into the environment variable KEVY_REQUIREPASS", err)
	}
	return err
}

// dialTLS connects over TLS. The environment names the files, with the same variables as for a
// server. KEVY_TLS_CERT_FILE and KEVY_TLS_KEY_FILE are shown to a server that asks for a
// certificate.
//
// If KEVY_TLS_CA_CERT_FILE is set, it must have signed the server's certificate, and the host name
// is not checked. Otherwise one of the system's CAs must have signed it for the host name
// in addr.
func dialTLS(ctx context.Context, addr string) (net.Conn, error) {
	return dialWithFiles(ctx, addr, tlsFromEnv())
}

// tlsFromEnv returns the TLS files that the environment names.
func tlsFromEnv() client.TLS {
	return client.TLS{
		CACert: os.Getenv("KEVY_TLS_CA_CERT_FILE"), Cert: os.Getenv("KEVY_TLS_CERT_FILE"),
		Key:       os.Getenv("KEVY_TLS_KEY_FILE"),
		Protocols: os.Getenv("KEVY_TLS_PROTOCOLS"),
	}
}

// dialWithFiles does the same as dialTLS, with the given files.
func dialWithFiles(ctx context.Context, addr string, files client.TLS) (net.Conn, error) {
	if files.CACert != "" {
		return files.DialPrimary(ctx, addr)
	}
	common, err := files.Common()
	if err != nil {
		return nil, err
	}
	return (&tls.Dialer{Config: common}).DialContext(ctx, "tcp", addr)
}

// serverFlags are --addr, --user and --password.
type serverFlags struct{ addr, user, password string }

func (s *serverFlags) add(fs *pflag.FlagSet, addr, usage string) {
	fs.StringVar(&s.addr, "addr", addr, usage)
	fs.StringVar(&s.user, "user", "default", "user to log in as")
	fs.StringVar(&s.password, "password", os.Getenv("KEVY_REQUIREPASS"), "password; default: environment variable "+
		"KEVY_REQUIREPASS")
	fs.Lookup("password").DefValue = ""
}

// server returns the server that the flags name. --user and --password take precedence over the
// URL.
func (s *serverFlags) server(fs *pflag.FlagSet) (serverAddr, error) {
	a, err := parseHostPort(s.addr)
	if err != nil {
		return a, fmt.Errorf("--addr %w", err)
	}
	if a.user == "" || fs.Changed("user") {
		a.user = s.user
	}
	if fs.Changed("password") {
		a.password = s.password
	}
	return a, nil
}

// parseHostPort does the same as parseServer, and also accepts host:port.
func parseHostPort(text string) (serverAddr, error) {
	if !isServer(text) {
		if _, _, err := net.SplitHostPort(text); err != nil {
			return serverAddr{}, fmt.Errorf("%s: want host:port or redis://[[user]:password@]host[:port]", text)
		}
		text = "redis://" + text
	}
	return parseServer(text)
}

// connect connects to the server and logs in.
func (a *serverAddr) connect(ctx context.Context) (c *client.Conn, err error) {
	if a.dial == nil {
		c, err = client.Dial(ctx, a.addr)
	} else if nc, derr := a.dial(ctx, a.addr); derr == nil {
		c = client.New(nc)
	} else {
		err = derr
	}
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, c.Close)()
	if err := c.Login(replyLimit, a.user, a.password); err != nil {
		c.Close()
		return nil, fmt.Errorf("%s: logging in: %w", a.addr, err)
	}
	return c, nil
}

// connectTo connects to another node of the server's cluster, with the same login.
func (a *serverAddr) connectTo(ctx context.Context, addr string) (*client.Conn, error) {
	node := *a
	node.addr = addr
	return node.connect(ctx)
}

// noteOneGroup warns that a tool sees only a part of the keys, if the server is a node of a cluster
// with several primaries. advice says what to do for all keys.
func noteOneGroup(ctx context.Context, stderr io.Writer, name string, a serverAddr, advice string) {
	c := slotclient.New(a.addr, a.connectTo)
	defer c.Close()
	if n, err := c.CountOwners(ctx); err == nil && n > 1 { // the tool itself reports a server that fails
		fmt.Fprintf(stderr, "%s: warning: %s has only a part of the keys of a cluster with %d primaries. %s\n",
			name, a.addr, n, advice)
	}
}
