// Package settings reads the settings of kevy feed relay from flags, the environment and a TOML
// file. The first of these wins. No error has a secret in it.
//
// table.go lists the settings, and sources.go collects their texts. values.go and addresses.go
// parse them.
package settings

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/relay"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// Settings are the checked settings of a relay.
type Settings struct {
	Relay  relay.Config // without Dial and Log
	Kind   sink.Kind
	Target sink.Target // without Stdout and Log

	From  []string // addresses as the user has written them; they can have passwords
	Login login.Options

	Check       bool
	MetricsAddr string // host:port; empty: no metrics
	LogFormat   string
	Repeated    []string // flags whose earlier values a later one has replaced

	toPassword string
	toTLS      client.TLS
}

// Load returns the settings. args are the flags, environ has NAME=value strings, and kinds are the
// sinks that --to can name. If args ask for help, the error is pflag.ErrHelp.
func Load(args, environ []string, kinds []sink.Kind) (*Settings, error) {
	// Each setting is parsed by itself first.
	s := &Settings{}
	sources, err := s.collect(args, environ)
	if err != nil {
		return nil, err
	}
	for i := range table {
		if err := s.apply(&table[i], sources); err != nil {
			return nil, err
		}
	}

	// Then come the checks that need several settings. The TLS files of the server are only tested
	// here, because each connection reads them again.
	switch {
	case len(s.From) == 0:
		return nil, errors.New("--from is missing: name the server, such as --from redis://HOST:6379")
	case s.Target.URL == nil:
		return nil, errors.New("--to is missing: name the sink, or write --to - for standard output")
	case s.Check && s.Relay.StartOver:
		return nil, errors.New("--check changes nothing, so it does not go with --start-over")
	}
	if err := s.chooseSink(kinds); err != nil {
		return nil, err
	}
	if _, err := loadTLS("from", s.Login.Files); err != nil {
		return nil, err
	}
	if s.Target.TLS, err = loadTLS("to", s.toTLS); err != nil {
		return nil, err
	}
	return s, s.Relay.Check()
}

// apply stores the value of the first source that has the setting, or else the default.
func (s *Settings) apply(k *setting, sources []source) error {
	g := given{where: "default", texts: strings.Fields(k.byDefault)}
	if i := slices.IndexFunc(sources, func(from source) bool { return from[k.name] != nil }); i >= 0 {
		g = *sources[i][k.name]
	}

	// A list has several texts, and each is parsed by itself.
	for _, text := range g.texts {
		var err error
		if g.inFile {
			text, err = readSecret(text)
		}
		if err == nil && text == "" { // usually a shell variable that is not set
			return fmt.Errorf("%s is empty", g.where)
		}
		if err == nil {
			err = k.set(s, text)
		}
		switch {
		case err == nil: // the value is stored
		case k.hidden(): // the text may be a secret
			return fmt.Errorf("%s: %w", g.where, err)
		default:
			return fmt.Errorf("%s: %w (given: %q)", g.where, err, text)
		}
	}
	return nil
}

// chooseSink finds the kind of the sink, and completes the settings that depend on the kind.
func (s *Settings) chooseSink(kinds []sink.Kind) error {
	u := s.Target.URL
	i := slices.IndexFunc(kinds, func(k sink.Kind) bool { return slices.Contains(k.Schemes, u.Scheme) })
	if i < 0 {
		return unknownScheme(u, kinds)
	}
	s.Kind = kinds[i]
	if strings.Contains(u.Host, ",") && !s.Kind.HostLists {
		return fmt.Errorf("--to: a %s sink takes one host", u.Scheme)
	}

	// The first form of events that a sink lists is its default.
	emit := cmp.Or(s.Relay.Emit, s.Kind.Emits[0])
	if !slices.Contains(s.Kind.Emits, emit) {
		return fmt.Errorf("--emit %s: a %s sink takes only %s", emit, u.Scheme, join(s.Kind.Emits))
	}
	s.Relay.Emit, s.Target.Emit, s.Target.OneDB = emit, emit, s.Relay.DB != relay.AllDBs
	s.Relay.MaxEvents, s.Relay.Partial = s.Kind.MaxEvents, s.Kind.Partial

	// A sink finds its login only in its URL.
	if s.toPassword != "" {
		u.User = url.UserPassword(u.User.Username(), s.toPassword)
	}
	if s.Target.SigningSecret != "" && u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("--signing-secret is only for a webhook")
	}
	return nil
}

// unknownScheme returns the error for a URL that names no sink. JDBC puts a word before the scheme,
// and other libraries put their driver after it.
func unknownScheme(u *url.URL, kinds []sink.Kind) error {
	scheme := u.Scheme
	if scheme == "jdbc" {
		scheme, _, _ = strings.Cut(u.Opaque, ":")
	}
	scheme, _, _ = strings.Cut(scheme, "+")
	for _, k := range kinds {
		if slices.Contains(k.Schemes, scheme) {
			return fmt.Errorf("--to: the URL's scheme is not known: write %s://", strings.Join(k.Schemes, ":// or "))
		}
	}
	return fmt.Errorf("--to: the URL's scheme is not one of %s", Schemes(kinds))
}

// Schemes lists the schemes of the sinks' URLs.
func Schemes(kinds []sink.Kind) string {
	var all []string
	for _, k := range kinds {
		all = append(all, k.Schemes...)
	}
	return join(all)
}

// SinkName names the sink for logs. It leaves out the parts of a URL that can have a secret.
func (s *Settings) SinkName() string {
	u := s.Target.URL
	if u.Host == "" {
		return u.Scheme + ":" + u.Opaque + u.Path
	}
	return u.Scheme + "://" + u.Host
}

// loadTLS reads the TLS files of the side "from" or "to". Without files it returns nil.
func loadTLS(side string, files client.TLS) (*tls.Config, error) {
	if files == (client.TLS{}) {
		return nil, nil
	}
	if (files.Cert == "") != (files.Key == "") {
		return nil, fmt.Errorf("--%[1]s-tls-cert-file and --%[1]s-tls-key-file need each other", side)
	}
	out, err := files.Common()
	if err == nil && files.CACert != "" {
		out.RootCAs, err = files.Authorities()
	}
	if err != nil {
		return nil, fmt.Errorf("--%s-%w", side, err) // the error begins with the rest of the flag's name
	}
	return out, nil
}
