package settings

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/relay"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// form says how a setting is given.
type form int

const (
	single form = iota
	list        // a flag for each element, an array in the file, or lines in the environment
	toggle      // the flag needs no value
	secret      // NAME-file names a file with the value
)

// setting is a flag, an environment variable and a key of the configuration file.
type setting struct {
	name      string
	alias     string // other names, separated by spaces
	form      form
	byDefault string
	help      string // a word in back quotes names the value
	set       func(s *Settings, text string) error
}

// names returns the name and the aliases of the setting.
func (k *setting) names() []string { return strings.Fields(k.name + " " + k.alias) }

// hidden reports whether errors must not repeat the value. A URL can have a password or a token.
func (k *setting) hidden() bool { return k.form == secret || k.name == "from" || k.name == "to" }

// IsSecret reports whether ps must not show the value of a flag. The URL of a sink can have a token
// in any of its parts. Of a server's URL only the password is a secret.
func IsSecret(flag string) bool {
	k, inFile := lookup(flag)
	return k != nil && !inFile && k.hidden() && k.name != "from"
}

// table has the settings in the order of the help.
var table = slices.Concat([]setting{
	{
		name: "from", alias: "addr", form: list, set: addServers,
		help: "`server` to follow, also a replica; of several servers the relay follows the primary",
	},
	{name: "to", help: "`URL` of the sink; - is standard output", set: setSink},
	{
		name: "name", byDefault: "kevy", set: setName,
		help: "`name` under which the sink has the position; the newest relay of a name takes over",
	},
	{
		name: "emit", help: "`kind` of events: changes, keys, documents or outbox; the default depends on the sink",
		set: func(s *Settings, text string) (err error) {
			s.Relay.Emit, err = oneOf(text, sink.Changes, sink.Keys, sink.Documents, sink.Outbox)
			return err
		},
	},
	{
		name: "prefix", form: list, help: "only keys with this `prefix`; can be given several times",
		set: func(s *Settings, text string) error { s.Relay.Prefixes = append(s.Relay.Prefixes, text); return nil },
	},
	{name: "db", byDefault: "all", help: "only the database with this `number`", set: setDB},
	{
		name: "copy", form: toggle, help: "with --emit changes: begin with the keys that exist",
		set: func(s *Settings, text string) (err error) { s.Relay.Copy, err = parseBool(text); return err },
	},
	{
		name: "with-old", form: toggle, help: "add the old value to each change; the server needs feed-old-values",
		set: func(s *Settings, text string) (err error) { s.Relay.WithOld, err = parseBool(text); return err },
	},
	{
		name: "with-address", form: toggle, help: "add the IP address and port of the client to each change",
		set: func(s *Settings, text string) (err error) { s.Relay.WithAddress, err = parseBool(text); return err },
	},
	{
		name: "on-gap", byDefault: string(relay.GapStop),
		help: "`action` if changes are missing: stop, continue or copy; documents are always copied again",
		set: func(s *Settings, text string) (err error) {
			s.Relay.OnGap, err = oneOf(text, relay.GapStop, relay.GapContinue, relay.GapCopy)
			return err
		},
	},
	{
		name: "on-reject", byDefault: "stop",
		help: "`action` if an event is refused: stop, or skip, which sends a rejected event in its place",
		set: func(s *Settings, text string) error {
			action, err := oneOf(text, "stop", "skip")
			s.Relay.SkipRejected = action == "skip"
			return err
		},
	},
	{
		name: "max-value", byDefault: strconv.Itoa(relay.DefaultMaxValue>>20) + "mb", set: setMaxValue,
		help: "a document whose value exceeds this `size` is rejected",
	},
	path("state-dir", "`directory` for the position of a webhook",
		func(s *Settings) *string { return &s.Target.StateDir }),
	{
		name: "metrics-addr", set: setMetricsAddr,
		help: "`address` for /metrics and /healthz: HOST:PORT, or a port of 127.0.0.1; default: none",
	},
	{
		name: "logformat", byDefault: "text", help: "`format` of the log on standard error: text or json",
		set: func(s *Settings, text string) (err error) { s.LogFormat, err = oneOf(text, "text", "json"); return err },
	},
}, loginSettings(), secrets, tlsFiles)

// loginSettings returns the flags that all tools have for their server. A relay logs in to a sink
// as well, so each has a second name that says which side is meant.
func loginSettings() (rows []setting) {
	forms := map[login.Kind]form{login.Secret: secret, login.Toggle: toggle}
	for _, f := range login.Flags {
		set := func(s *Settings, text string) (err error) {
			switch f.Kind {
			case login.Path:
				text, err = config.ExpandPath(text)
			case login.Toggle:
				var on bool
				on, err = parseBool(text)
				text = strconv.FormatBool(on)
			case login.Text, login.Secret: // taken as they are
			}
			f.Set(&s.Login, text)
			return err
		}
		alias := "from-" + f.Name + " " + login.Aliases[f.Name]
		rows = append(rows, setting{name: f.Name, alias: alias, form: forms[f.Kind], help: f.Help, set: set})
	}
	return rows
}

var secrets = []setting{
	{
		name: "to-password", form: secret, help: "`password` or token for the sink",
		set: func(s *Settings, text string) error { s.toPassword = text; return nil },
	},
	{
		name: "signing-secret", form: secret, help: "`secret` that signs the requests to a webhook: whsec_BASE64",
		set: func(s *Settings, text string) error { s.Target.SigningSecret = text; return nil },
	},
}

var tlsFiles = []setting{
	path("to-tls-ca-cert-file", "PEM `file` of the sink's CA; default: the system's CAs",
		func(s *Settings) *string { return &s.toTLS.CACert }),
	path("to-tls-cert-file", "PEM `file` of a client certificate for the sink",
		func(s *Settings) *string { return &s.toTLS.Cert }),
	path("to-tls-key-file", "PEM `file` of its private key", func(s *Settings) *string { return &s.toTLS.Key }),
}
