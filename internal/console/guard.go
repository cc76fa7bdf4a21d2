package console

import (
	"net"
	"net/http"
	"net/netip"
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

// isLocal reports whether a request comes from this machine and names this machine as its host.
// Only such requests may do without a login. The name matters because another site's page can give
// its own name the address 127.0.0.1, and would then count as a page of this server.
func isLocal(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && from.Addr().Unmap().IsLoopback() && isLoopbackName(r.Host)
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
