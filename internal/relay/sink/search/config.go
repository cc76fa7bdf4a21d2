package search

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"unicode"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// maxIndexName leaves room for the suffix of an alias in the server's 255 bytes.
const maxIndexName = 200

// config is what the URL says.
type config struct {
	base          string // scheme, host and the path of a reverse proxy; it has no secret
	authorization string // the header, or empty
	index         string
}

// parseTarget checks the target's URL. It does not connect.
func parseTarget(t sink.Target) (config, error) {
	u := t.URL
	if u.Hostname() == "" {
		return config{}, errors.New("the URL has no host")
	}
	options, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return config{}, errors.New("the options of the URL are malformed: percent-encode % and ;")
	}
	for name := range options {
		if name != "index" && name != "auth" {
			return config{}, fmt.Errorf("unknown option %q in the URL; the options are index and auth", name)
		}
	}

	// The base has neither the login nor the query, so errors may quote it.
	base := url.URL{
		Scheme: "http", Host: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "9200")),
		Path: strings.TrimRight(u.Path, "/"),
	}
	if strings.HasSuffix(u.Scheme, "+https") {
		base.Scheme = "https"
	} else if t.TLS != nil {
		return config{}, fmt.Errorf("a CA or a client certificate needs the scheme %s+https", u.Scheme)
	}

	// A path without ?index= is most likely meant as the index, and would silently select another one.
	c := config{base: base.String(), index: strings.ToLower(t.Name)}
	if options.Has("index") {
		c.index = options.Get("index")
	} else if base.Path != "" {
		return config{}, errors.New("name the index with ?index=; the URL's path is for a reverse proxy")
	}
	if err := checkIndexName(c.index); err != nil {
		return config{}, err
	}
	c.authorization, err = authorization(u.User, options.Get("auth"))
	return c, err
}

// checkIndexName refuses what the server refuses. That includes every character with which a name
// in a path could mean other indexes, or another API.
func checkIndexName(name string) error {
	const forbidden = `\/*?"<>|,#: `
	switch {
	case name == "" || len(name) > maxIndexName || !sink.IsText([]byte(name)):
		return fmt.Errorf("index %q: the name must be 1 to %d bytes of UTF-8", name, maxIndexName)
	case strings.ContainsAny(name, forbidden) || strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("index %q: the name must have no control character, and none of %#q", name, forbidden)
	case strings.ContainsAny(name[:1], "-_+."):
		return fmt.Errorf("index %q: the name must not start with -, _, + or a dot", name)
	case name != strings.ToLower(name):
		return fmt.Errorf("index %q: the name must be in lower case", name)
	}
	return nil
}

// authorization returns the value of the header Authorization.
func authorization(user *url.Userinfo, method string) (string, error) {
	password, _ := user.Password()
	pair := base64.StdEncoding.EncodeToString([]byte(user.Username() + ":" + password))
	switch {
	case method != "" && method != "basic" && method != "apikey":
		return "", errors.New("the option auth is basic or apikey")
	case method != "apikey" && user == nil:
		return "", nil
	case method != "apikey":
		return "Basic " + pair, nil
	case password == "" || strings.ContainsFunc(password, unicode.IsControl):
		return "", errors.New("auth=apikey needs the API key as the password, on one line")
	case user.Username() == "":
		return "ApiKey " + password, nil // the key in its encoded form
	}
	return "ApiKey " + pair, nil // the key's id and its secret
}
