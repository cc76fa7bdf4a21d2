// Package console serves the console: a page that shows the past and the present of a store, and
// undoes changes.
//
// The page works with commands, as any client does. Each of its requests opens a connection to the
// server, logs in, and runs its commands there. So users have exactly the rights that they have in
// any other client, and there is no second check of rights.
//
//	POST /login   logs a user in and sets a cookie
//	POST /logout  forgets the user
//	POST /run     runs commands, and answers with their replies as JSON (see json.go)
//	GET  /...     the files of the page
//
// The page is plain JavaScript modules in the folder page, without a build step. main.js starts its
// parts, view.js has what the user has chosen, and address.js keeps that in the URL. health.js
// gives the verdict of kevy cluster status from INFO.
//
// The page limits what it asks for. It lists the 100 busiest writers, and above 50,000 writes
// estimates them from samples. A comparison has 2,000 keys with five fields each, and finds a key's
// writers in its newest 100 changes. The tree reads 50,000 keys at a time.
//
// Browsers let other sites' pages send requests too. guard.go says what keeps these out.
package console

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
)

//go:embed page
var files embed.FS

// policy is the Content-Security-Policy of the page. Nothing is loaded from elsewhere, no script or
// style is inline, and text can't become HTML.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

const (
	maxBody     = 1 << 20 // bytes of a request
	maxCommands = 100     // in a request
)

// Connect returns a new connection to the server. The server treats it as one that comes from
// remote to local, which are the addresses of the browser's connection.
type Connect func(remote, local net.Addr) net.Conn

// Console serves the page and its requests. It implements http.Handler.
type Console struct {
	connect Connect
	isOpen  func(user string) bool
	host    string // the name of this machine; empty if it is not known
	logins  logins
	mux     http.ServeMux
}

// New returns a console whose requests use connect. isOpen reports whether a user accepts any
// password.
func New(connect Connect, isOpen func(user string) bool) *Console {
	c := &Console{connect: connect, isOpen: isOpen}
	c.host, _ = os.Hostname() // without it the page shows the host of its URL
	page, err := fs.Sub(files, "page")
	if err != nil {
		panic(err) // invariant: the folder is in the binary
	}
	c.mux.Handle("GET /", http.FileServerFS(page))
	c.mux.HandleFunc("POST /login", guarded(c.login))
	c.mux.HandleFunc("POST /logout", guarded(c.logout))
	c.mux.HandleFunc("POST /run", guarded(c.run))
	return c
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cache-Control", "no-cache")
	c.mux.ServeHTTP(w, r)
}

// offered are the commands that the page may run. None of them changes what later replies mean, as
// SUBSCRIBE does.
var offered = strings.Fields(`
	acl|whoami client|list cluster.status feed.follow feed.shards info readonly select slowlog|get
	past.activity past.at past.diff past.info past.log past.progress past.restore past.undo
	scan type pttl pexpiretime memory|usage
	strlen getrange hlen hscan llen lrange scard sscan zcard zrange xlen xrange`)

// isOffered reports whether the page may run a command.
func isOffered(args []bytesText) bool {
	if len(args) == 0 {
		return false
	}
	name := ascii.Lower(args[0])
	return slices.Contains(offered, name) ||
		len(args) > 1 && slices.Contains(offered, name+"|"+ascii.Lower(args[1]))
}

// run runs the commands of a request.
func (c *Console) run(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Commands [][]bytesText `json:"commands"`
		limits
	}
	if !read(w, r, &in) {
		return
	}
	if len(in.Commands) > maxCommands {
		fail(w, http.StatusBadRequest, "too many commands")
		return
	}
	for _, args := range in.Commands {
		if !isOffered(args) {
			fail(w, http.StatusBadRequest, "the console does not run this command")
			return
		}
	}

	user, password, known := c.logins.of(r)
	if !known && !isLocal(r) {
		fail(w, http.StatusUnauthorized, "")
		return
	}
	cn := c.open(r)
	defer cn.close()
	if known {
		switch err := cn.login(user, password); {
		case isRefusal(err):
			c.logins.forget(r)
			fail(w, http.StatusUnauthorized, err.Error())
			return
		case err != nil: // a reload has cancelled the request, or the server has reached maxclients
			fail(w, http.StatusBadGateway, err.Error())
			return
		}
	}

	// A server without this command, and a user who may not use it, do without the name.
	name := []bytesText{"CLIENT", "SETNAME", "console"}
	cn.send(append([][]bytesText{name}, in.Commands...)...)
	out, err := cn.replies(len(in.Commands), in.limits)
	switch {
	case errors.Is(err, errLogin):
		fail(w, http.StatusUnauthorized, "")
	case err != nil:
		fail(w, http.StatusBadGateway, err.Error())
	default:
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Kevy-Host", c.host)
		name, _ := json.Marshal(user) // a string always has a form in JSON
		// An error means that the browser has gone.
		_, _ = fmt.Fprintf(w, `{"login":%s,"replies":[%s]}`, name, out)
	}
}

// read reads the JSON of a request into v. If that fails, it answers and returns false.
func read(w http.ResponseWriter, r *http.Request, v any) bool {
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBody)).Decode(v)
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		fail(w, http.StatusRequestEntityTooLarge, "the request is too large")
		return false
	}
	if err != nil {
		fail(w, http.StatusBadRequest, "the request can't be read: "+err.Error())
		return false
	}
	return true
}

// fail answers with an error.
func fail(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]string{"error": text}) // the browser may have gone
}
