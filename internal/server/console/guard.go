package console

import (
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
)

// header must be in every request that runs something. A page of another site can't send it: the
// browser would first ask this server for permission, and gets none.
const header = "Kevy-Console"

// guarded refuses requests of other sites' pages. Their origin differs, and they lack the header.
func guarded(next http.HandlerFunc) http.HandlerFunc {
	origin := http.NewCrossOriginProtection()
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(header) == "" || origin.Check(r) != nil {
			fail(w, http.StatusForbidden, "this request does not come from the console's own page")
			return
		}
		next(w, r)
	}
}

// isLocal reports whether a request comes from a browser on this machine that names this machine as
// its host. Only such requests need no login. The name matters because of DNS rebinding: another
// site can point its own name at 127.0.0.1, and its page would then count as one of this server.
func isLocal(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && from.Addr().Unmap().IsLoopback() && isLoopbackName(r.Host) && isDirect(r)
}

// proxyHeaders are added by proxies, and never sent by a browser.
var proxyHeaders = []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"}

// isDirect reports whether a browser has sent a request without a reverse proxy in between.
//
// The absence of proxyHeaders is not enough. nginx's proxy_pass adds none, connects from 127.0.0.1,
// puts that address into Host, and lets its client choose Origin. But every browser sends
// "Connection: keep-alive", and a proxy does not pass that header on (RFC 9110, section 7.6.1).
func isDirect(r *http.Request) bool {
	if !r.ProtoAtLeast(1, 1) || !ascii.EqualFold(r.Header.Get("Connection"), "keep-alive") {
		return false
	}
	if slices.ContainsFunc(proxyHeaders, func(name string) bool { return r.Header[name] != nil }) {
		return false
	}
	// Some browsers hide the origin because of the page's Referrer-Policy.
	origin := r.Header.Get("Origin")
	return origin == "" || origin == "null" || ascii.EqualFold(origin, "http://"+r.Host)
}

// forwardedHTTPS matches a Forwarded header (RFC 7239) of a request that reached a proxy by HTTPS.
var forwardedHTTPS = regexp.MustCompile(`(?i)\bproto="?https\b`)

// usesHTTPS reports whether the browser has opened the page with HTTPS, perhaps at a proxy. A
// client that forges these headers only restricts its own cookie.
func usesHTTPS(r *http.Request) bool {
	return r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https://") ||
		strings.HasPrefix(ascii.Lower(r.Header.Get("X-Forwarded-Proto")), "https") ||
		forwardedHTTPS.MatchString(r.Header.Get("Forwarded"))
}

// isLoopbackName reports whether a Host header can only mean this machine.
func isLoopbackName(host string) bool {
	host = withoutPort(host)
	addr, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && addr.Unmap().IsLoopback()
}

// isFixedName reports whether a Host header is localhost or an IP address. No other site can give
// such a name the address of this server. Under other names, only a password shows that a request
// comes from a user.
func isFixedName(host string) bool {
	_, err := netip.ParseAddr(withoutPort(host))
	return err == nil || isLoopbackName(host)
}

// withoutPort returns the name or the address in a Host header.
func withoutPort(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		return name
	}
	if n := len(host); n > 1 && host[0] == '[' && host[n-1] == ']' {
		return host[1 : n-1]
	}
	return host
}
