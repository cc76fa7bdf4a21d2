// Package broker has what the sinks for Kafka and NATS share: the form of their URLs, and the
// CloudEvents attributes in their headers.
package broker

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// Address is a URL of the form scheme[+tls]://host[:port][,host:port]...[?option=value...].
type Address struct {
	Servers []string          // host:port
	TLS     *tls.Config       // nil without +tls
	Options map[string]string // no value is empty
}

// Parse checks the target's URL, which may have these options. Its errors quote no value, because a
// password that lacks its escapes can end up in any part of a URL.
func Parse(t sink.Target, defaultPort string, options ...string) (Address, error) {
	var a Address
	if strings.Trim(t.URL.Path, "/") != "" || t.URL.Fragment != "" {
		return a, fmt.Errorf("the URL can't have a path or a fragment; its options are %s", strings.Join(options, ", "))
	}

	// url.Parse takes the whole list for one host, so each server is split here.
	for server := range strings.SplitSeq(t.URL.Host, ",") {
		u := url.URL{Host: server}
		port := cmp.Or(u.Port(), defaultPort)
		if _, err := strconv.ParseUint(port, 10, 16); err != nil || u.Hostname() == "" {
			return a, errors.New("the URL needs a server as host:port, or several with commas between them")
		}
		a.Servers = append(a.Servers, net.JoinHostPort(u.Hostname(), port))
	}

	// TLS files that the URL would not use are a mistake: the user believes that the traffic is
	// encrypted.
	switch {
	case strings.HasSuffix(t.URL.Scheme, "+tls"):
		a.TLS = cmp.Or(t.TLS, &tls.Config{MinVersion: tls.VersionTLS12})
	case t.TLS != nil:
		return a, fmt.Errorf("TLS files are given, but the URL has no TLS: begin it with %s+tls://", t.URL.Scheme)
	}

	var err error
	a.Options, err = parseOptions(t.URL.RawQuery, options)
	return a, err
}

// parseOptions returns the options of a query. Each must be known, and have one value.
func parseOptions(query string, known []string) (map[string]string, error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return nil, errors.New("the URL's options are not of the form name=value&name=value")
	}
	options := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if !slices.Contains(known, name) {
			// A name that does not look like an option may be a part of a password.
			if strings.Trim(name, "abcdefghijklmnopqrstuvwxyz-_.") != "" {
				name = "..."
			}
			return nil, fmt.Errorf("the URL has the unknown option %q; its options are %s", name, strings.Join(known, ", "))
		}
		if len(values[name]) > 1 || values.Get(name) == "" {
			return nil, fmt.Errorf("the URL's option %s needs exactly one value", name)
		}
		options[name] = values.Get(name)
	}
	return options, nil
}

// Count returns an option that is a number from 1 to most, or byDefault if the URL lacks it.
func (a Address) Count(name string, most, byDefault int) (int, error) {
	if a.Options[name] == "" {
		return byDefault, nil
	}
	n, err := strconv.Atoi(a.Options[name])
	if err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("the URL's option %s must be a number from 1 to %d", name, most)
	}
	return n, nil
}
