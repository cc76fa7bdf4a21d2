package nats

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/broker"
)

const positionRoot = "kevy-relay"

// config is what the target says.
type config struct {
	servers []string
	tls     *tls.Config
	login   nats.Option // nil if there is none

	stream          string
	subject         string
	positionSubject string
	emit            sink.Emit
	replicas        int
}

// parseConfig checks the target's URL. It does not connect.
func parseConfig(t sink.Target) (config, error) {
	a, err := broker.Parse(t, "4222", "subject", "stream", "replicas", "creds", "nkey")
	if err != nil {
		return config{}, err
	}
	c := config{
		servers: a.Servers, tls: a.TLS, emit: t.Emit, positionSubject: positionRoot + "." + t.Name,
		stream: cmp.Or(a.Options["stream"], t.Name), subject: cmp.Or(a.Options["subject"], t.Name),
	}
	if err := checkSubject(c.subject); err != nil {
		return c, fmt.Errorf("the URL's option subject: %w", err)
	}

	// The stream's name becomes one part of the API's subjects, and a directory on the server.
	if checkSubject("s."+c.stream) != nil || len(c.stream) > 255 || strings.ContainsAny(c.stream, `./\`) {
		return c, errors.New(`the URL's option stream: a name has at most 255 bytes, and no space, ".", "*", ">" or slash`)
	}

	if c.replicas, err = a.Count("replicas", 5, 1); err != nil {
		return c, err
	}
	c.login, err = parseLogin(t.URL.User, a.Options["creds"], a.Options["nkey"])
	return c, err
}

// parseLogin returns the option that logs in. The library never gets a secret inside a URL.
func parseLogin(login *url.Userinfo, creds, nkey string) (nats.Option, error) {
	user := login.Username()
	password, _ := login.Password()

	// The ways to log in exclude each other. A file is tested now, so that a wrong one shows at the
	// start.
	switch inURL := user != "" || password != ""; {
	case creds != "" && nkey != "", inURL && creds+nkey != "":
		return nil, errors.New("the URL has more than one way to log in")
	case creds != "":
		return nats.UserCredentials(creds), checkSeedFile("creds", creds)
	case nkey != "":
		if err := checkSeedFile("nkey", nkey); err != nil {
			return nil, err
		}
		return nats.NkeyOptionFromSeed(nkey)
	case !inURL:
		return nil, nil
	case password == "":
		return nil, errors.New("the URL has a user without a password; a token has the form nats://:TOKEN@server")
	case user == "":
		return nats.Token(password), nil
	}
	return nats.UserInfo(user, password), nil
}

// checkSeedFile tests that a file has a user's seed. Its errors leave out the file's name, in case
// the option has the seed itself.
func checkSeedFile(option, file string) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("can't read the file of the URL's option %s: %w", option, errors.Unwrap(err))
	}
	defer clear(content)
	key, err := nkeys.ParseDecoratedUserNKey(content)
	if err != nil {
		return fmt.Errorf("the file of the URL's option %s has no user's seed: %w", option, err)
	}
	key.Wipe()
	return nil
}

// checkSubject returns an error unless events may go to a subject that is, or ends in, this text.
func checkSubject(subject string) error {
	// The server closes a connection after a protocol line of more than 4,096 bytes.
	const maxBytes = 1024
	special := func(r rune) bool { return r == '*' || r == '>' || unicode.IsSpace(r) || unicode.IsControl(r) }
	root, _, _ := strings.Cut(subject, ".")
	switch {
	case len(subject) > maxBytes:
		return fmt.Errorf("a subject has at most %d bytes", maxBytes)
	case !utf8.ValidString(subject) || strings.ContainsFunc(subject, special):
		return errors.New("a subject is UTF-8 without wildcards, spaces and control characters")
	case root == "" || strings.HasSuffix(subject, ".") || strings.Contains(subject, ".."):
		return errors.New("a subject has no empty part")
	case root[0] == '$' || root == "_INBOX" || root == positionRoot:
		return fmt.Errorf("subjects under $... and _INBOX belong to NATS, and those under %s to relays", positionRoot)
	}
	return nil
}
