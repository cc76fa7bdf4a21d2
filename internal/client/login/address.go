package login

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"strings"
)

const defaultPort = "6379"

// transport is what an address says about TLS.
type transport int

const (
	unstated transport = iota
	plain
	withTLS
)

var schemes = map[string]transport{
	"redis": plain, "valkey": plain, "unix": plain, "rediss": withTLS, "valkeys": withTLS,
}

// address is what the text of a server says.
type address struct {
	addr           string // host:port, or the absolute path of a Unix socket
	user, password string
	hasPassword    bool
	transport      transport
}

// IsURL reports whether text begins with the scheme of a server.
func IsURL(text string) bool {
	scheme, _, ok := strings.Cut(text, "://")
	return ok && schemes[strings.ToLower(scheme)] != unstated
}

// Check returns an error unless text is the address of a server.
func Check(text string) error {
	_, err := parseAddress(text)
	return err
}

// parseAddress parses all forms that Help lists.
func parseAddress(text string) (address, error) {
	switch {
	case IsURL(text):
		return parseURL(text, text)
	case strings.HasPrefix(text, "/"), strings.HasPrefix(text, "./"), strings.HasPrefix(text, "../"):
		return socket(text, address{})
	}

	// An IPv6 address has colons, and can have a zone that a URL would have to escape.
	if ip, err := netip.ParseAddr(text); err == nil {
		return address{addr: net.JoinHostPort(ip.String(), defaultPort)}, nil
	}
	if _, err := netip.ParseAddrPort(text); err == nil {
		return address{addr: text}, nil
	}

	// The rest is a URL without its scheme. A number is a port that lacks its host.
	_, _, noPort := net.SplitHostPort(text)
	if strings.Trim(text, "0123456789") == "" || noPort != nil && strings.ContainsAny(text, "@/#,") {
		return address{}, wrongAddress(text)
	}
	withHost := text
	if len(text) > 1 && text[0] == ':' && !strings.Contains(text, "@") {
		withHost = "127.0.0.1" + text
	}
	a, err := parseURL("redis://"+withHost, text)
	a.transport = unstated
	return a, err
}

// parseURL parses a URL. typed is the text that the user has written.
func parseURL(text, typed string) (address, error) {
	u, err := url.Parse(text)
	if err != nil || u.RawQuery != "" {
		return address{}, wrongAddress(typed)
	}
	a := address{user: u.User.Username(), transport: schemes[u.Scheme]}
	a.password, a.hasPassword = u.User.Password()

	if u.Scheme == "unix" {
		if u.Host != "" || u.Path == "" {
			return address{}, errors.New("not a socket's URL: want unix://[[user]:password@]/path")
		}
		return socket(u.Path, a)
	}

	// Many URLs end with /0 for the database 0. Tools have flags for other databases.
	if u.Hostname() == "" || strings.Trim(u.Path, "/0") != "" {
		return address{}, wrongAddress(typed)
	}
	a.addr = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPort))
	return a, nil
}

// socket returns a with the path of a Unix socket.
func socket(path string, a address) (_ address, err error) {
	a.transport = plain
	if a.addr, err = filepath.Abs(path); err == nil && strings.Contains(a.addr, ":") {
		err = errors.New("the path of a Unix socket must have no colon") // see client.Endpoint
	}
	return a, err
}

// wrongAddress returns the error for an invalid address. It quotes no text that may have a
// password.
func wrongAddress(text string) error {
	const want = "want redis://[[user]:password@]host[:port]"
	switch hasLogin := strings.Contains(text, "@"); {
	case hasLogin && IsURL(text):
		return errors.New("not a server's URL: " + want +
			", where the characters % / ? # [ ] of a password are written as %25 %2F %3F %23 %5B %5D")
	case hasLogin:
		return errors.New("an address with a login must begin with redis:// or rediss://: " + want)
	case strings.Contains(text, "?"):
		return errors.New("a server's URL takes no parameters: " + want)
	case IsURL(text):
		return errors.New("not a server's URL: " + want)
	}
	return fmt.Errorf("%q: want host:port, host, the path of a socket, or redis://[[user]:password@]host[:port]", text)
}
