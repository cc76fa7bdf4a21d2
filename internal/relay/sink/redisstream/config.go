package redisstream

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// config is what the URL says.
type config struct {
	server client.Endpoint
	tls    *tls.Config // nil: no TLS
	db     int

	stream, positionKey string
	maxLen              string // empty: no trimming
}

// parseTarget checks the target's URL. It does not connect.
func parseTarget(t sink.Target) (config, error) {
	u := t.URL
	if u.Hostname() == "" {
		return config{}, errors.New("the URL has no host")
	}
	c := config{stream: t.Name}
	c.server.Addr, c.server.User = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "6379")), u.User.Username()
	c.server.Password, _ = u.User.Password()

	// As in the URLs of Redis clients, the path is the database.
	db, err := strconv.ParseUint(cmp.Or(strings.TrimPrefix(u.Path, "/"), "0"), 10, 31)
	if err != nil {
		return config{}, errors.New("the path of the URL must be the number of a database; name the stream with ?stream=")
	}
	c.db = int(db)

	// TLS files that the URL would not use are a mistake: the user believes that the traffic is
	// encrypted.
	switch {
	case u.Scheme == "rediss":
		c.tls = cmp.Or(t.TLS, &tls.Config{}).Clone()
		c.tls.ServerName = cmp.Or(c.tls.ServerName, u.Hostname())
		c.server.Dial = dialTLS(c.tls)
	case t.TLS != nil:
		return config{}, errors.New("a CA or a client certificate needs the scheme rediss")
	}

	// The position's key depends on the stream, which an option can name.
	if err := c.setOptions(u.RawQuery); err != nil {
		return config{}, err
	}
	c.positionKey, err = positionKey(c.stream, t.Name)
	return c, err
}

// setOptions takes the options stream and maxlen from the URL's query. It refuses any other, so
// that a typo does not pass.
func (c *config) setOptions(query string) error {
	options, err := url.ParseQuery(query)
	if err != nil {
		return errors.New("the options of the URL are malformed: percent-encode % and ;")
	}
	for name := range options {
		switch value := options.Get(name); name {
		case "stream":
			c.stream = value
		case "maxlen":
			n, err := strconv.ParseUint(value, 10, 63)
			if err != nil || n == 0 {
				return fmt.Errorf("maxlen=%q: want a number of entries, at least 1", value)
			}
			c.maxLen = strconv.FormatUint(n, 10)
		default:
			return fmt.Errorf("unknown option %q in the URL; the options are stream and maxlen", name)
		}
	}
	return nil
}

// positionKey returns a key in the stream's hash slot. The slot is that of a key's hash tag, which
// is the text between its first "{" and the next "}". Without such text, the whole key counts.
func positionKey(stream, name string) (string, error) {
	_, afterBrace, _ := strings.Cut(stream, "{")
	switch {
	case stream == "":
		return "", errors.New("the option stream is empty")
	case strings.Index(afterBrace, "}") > 0:
		// The suffix differs from the one below, so that "{a}" and "a" do not share a position.
		return stream + ":position-of:" + name, nil
	case strings.Contains(stream, "}"):
		return "", fmt.Errorf("stream %q: a key with } needs a hash tag such as {orders}", stream)
	}
	return "{" + stream + "}:position:" + name, nil
}
