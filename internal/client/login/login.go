// Package login turns a server's address on the command line into a client.Endpoint. It declares
// the grammar of addresses and the flags for login and TLS, which are the same in all tools.
package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/client"
)

// Help describes addresses for --help.
const Help = `A server is HOST, HOST:PORT, [IPV6]:PORT, the path of a Unix socket, or a URL with a login:
redis://[[USER]:PASSWORD@]HOST[:PORT], the same with rediss:// for TLS, or unix://[[USER]:PASSWORD@]/PATH.
The default port is 6379. Of several servers, separated by commas, the primary is used, or else the first
that answers. --cacert, --cert and --key name the TLS files too, as in redis-cli.
`

// Options are the values of Flags.
type Options struct {
	User, Password string
	TLS            bool
	Files          client.TLS
	// OtherUsesTLS says that Files may be meant only for the server of OtherEndpoint.
	OtherUsesTLS bool

	hasPassword bool // an empty Password then means that none is sent
}

// Kind says what a flag takes.
type Kind int

// The kinds of flags.
const (
	Text   Kind = iota
	Secret      // ps and errors must not show the value
	Path        // the caller expands ~
	Toggle      // the value is "true" or "false"
)

// Flag is a flag for login or TLS.
type Flag struct {
	Name string
	Kind Kind
	Help string // a word in back quotes names the value
	Set  func(o *Options, text string)
}

// Flags are the flags of every tool that reaches a server.
var Flags = []Flag{
	{
		"login-user", Text, "ACL `user` to log in as; default: the user in the URL, or the user default",
		func(o *Options, text string) { o.User = text },
	},
	{
		"password", Secret,
		"the user's `password`; default: the password in the URL, or KEVY_REQUIREPASS, or REDISCLI_AUTH",
		func(o *Options, text string) { o.Password, o.hasPassword = text, true },
	},
	{
		"tls", Toggle, "connect with TLS, as for rediss://",
		func(o *Options, text string) { o.TLS = text == "true" },
	},
	{
		"tls-ca-cert-file", Path, "PEM `file` of the server's CA; default: KEVY_TLS_CA_CERT_FILE, or the system's CAs",
		func(o *Options, text string) { o.Files.CACert = text },
	},
	{
		"tls-verify-name", Toggle, "check the server's name also with a CA file; default: KEVY_TLS_VERIFY_NAME",
		func(o *Options, text string) { o.Files.VerifyName = text == "true" },
	},
	{
		"tls-cert-file", Path, "PEM `file` of a client certificate; default: KEVY_TLS_CERT_FILE",
		func(o *Options, text string) { o.Files.Cert = text },
	},
	{
		"tls-key-file", Path, "PEM `file` of the certificate's private key; default: KEVY_TLS_KEY_FILE",
		func(o *Options, text string) { o.Files.Key = text },
	},
}

// Aliases has the names that redis-cli has for some of Flags.
var Aliases = map[string]string{"tls-ca-cert-file": "cacert", "tls-cert-file": "cert", "tls-key-file": "key"}

// Endpoint returns the server that text names. The flags take precedence over the login in a URL,
// and both over the environment. An error never has a password in it.
func (o *Options) Endpoint(text string) (client.Endpoint, error) {
	a, err := parseAddress(text)
	if err != nil {
		return client.Endpoint{}, err
	}
	a.user = cmp.Or(o.User, a.user)
	if o.hasPassword {
		a.password, a.hasPassword = o.Password, true
	}
	e := o.complete(a)
	return e, o.checkTLS(e)
}

// Endpoints returns the two servers of a tool that copies or compares. They can have different
// logins, so here the flags only supply what a URL does not say.
func (o *Options) Endpoints(first, second string) (a, b client.Endpoint, err error) {
	var both [2]client.Endpoint
	for i, text := range []string{first, second} {
		parsed, err := parseAddress(text)
		if err != nil {
			return a, b, err
		}
		both[i] = o.complete(parsed)
	}

	// The flags for TLS may be meant for one side only.
	if err = o.checkTLS(both[0]); err != nil {
		err = o.checkTLS(both[1])
	}
	return both[0], both[1], err
}

// OtherEndpoint returns a server that has its own login, such as the Redis that kevy follows. Only
// the TLS files come from the flags, and kevy's password is never sent there.
func (o *Options) OtherEndpoint(text string) (client.Endpoint, error) {
	a, err := parseAddress(text)
	if err != nil {
		return client.Endpoint{}, err
	}
	return (&Options{Files: o.Files, hasPassword: true}).complete(a), nil
}

// complete takes what the address does not say from the flags and the environment.
func (o *Options) complete(a address) client.Endpoint {
	e := client.Endpoint{Addr: a.addr, User: cmp.Or(a.user, o.User)}
	switch {
	case a.hasPassword:
		e.Password = a.password
	case o.hasPassword:
		e.Password = o.Password
	default:
		e.Password = serverPassword()
		e.IfAsked = cmp.Or(os.Getenv("REDISCLI_AUTH"), os.Getenv("VALKEYCLI_AUTH"))
	}
	if a.transport == withTLS || a.transport == unstated && o.TLS {
		e.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			nc, err := o.dialTLS(ctx, addr)
			return nc, explainHandshake(addr, err)
		}
	}
	return e
}

// checkTLS refuses flags for TLS that e would not use. The user expects encryption then, and the
// password would be sent without it.
func (o *Options) checkTLS(e client.Endpoint) error {
	switch {
	case (o.Files.Cert == "") != (o.Files.Key == ""):
		return errors.New("--tls-cert-file (--cert) and --tls-key-file (--key) need each other")
	case e.Dial != nil:
		return nil
	case o.TLS:
		return fmt.Errorf("%s: --tls goes with HOST:PORT or rediss://", e.Addr)
	case o.Files != client.TLS{} && !o.OtherUsesTLS:
		return fmt.Errorf("%s: with TLS files the URL must begin with rediss://, or --tls must be given", e.Addr)
	}
	return nil
}

// dialTLS connects over TLS. Files that no flag names come from the same environment variables as
// those of a server.
func (o *Options) dialTLS(ctx context.Context, addr string) (net.Conn, error) {
	files := client.TLS{
		CACert:    cmp.Or(o.Files.CACert, os.Getenv("KEVY_TLS_CA_CERT_FILE")),
		Cert:      cmp.Or(o.Files.Cert, os.Getenv("KEVY_TLS_CERT_FILE")),
		Key:       cmp.Or(o.Files.Key, os.Getenv("KEVY_TLS_KEY_FILE")),
		Protocols: os.Getenv("KEVY_TLS_PROTOCOLS"),
	}
	// A typo in the variable must not switch the check off.
	off := []string{"", "no", "false", "off", "0"}
	files.VerifyName = o.Files.VerifyName || !slices.Contains(off, ascii.Lower(os.Getenv("KEVY_TLS_VERIFY_NAME")))
	return files.DialPrimary(ctx, addr)
}
