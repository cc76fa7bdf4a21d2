package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/client/slotclient"
)

// defaultServer is the default of --addr.
const defaultServer = "127.0.0.1:6379"

// replyLimit is how long a server may take to answer a tool.
const replyLimit = 30 * time.Second

// serverFlag declares a flag that names a server. The first such flag of a tool brings the flags
// for login and TLS.
func (t *tool) serverFlag(name, byDefault, usage string) {
	t.flags.String(name, byDefault, usage)
	if name == "addr" {
		t.lastWins(name)
	}
	t.loginFlags()
}

// loginFlags declares the flags for login and TLS, unless the tool has them.
func (t *tool) loginFlags() {
	for _, f := range login.Flags {
		switch {
		case t.flags.Lookup(f.Name) != nil:
			return
		case f.Kind == login.Toggle:
			t.flags.Bool(f.Name, false, f.Help)
		default:
			t.flags.StringP(f.Name, t.shorthands[f.Name], "", f.Help)
		}
		t.lastWins(f.Name)
	}
	t.flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		for flag, alias := range login.Aliases {
			if name == alias {
				return pflag.NormalizedName(flag)
			}
		}
		return pflag.NormalizedName(name)
	})
}

// value returns the text of a flag.
func (t *tool) value(flag string) string { return t.flags.Lookup(flag).Value.String() }

// login returns the values of the flags for login and TLS.
func (t *tool) login() *login.Options {
	t.usedLogin = true
	o := &login.Options{OtherUsesTLS: t.otherUsesTLS}
	for _, f := range login.Flags {
		if t.flags.Changed(f.Name) {
			f.Set(o, t.value(f.Name))
		}
	}
	return o
}

// warnOfUnusedLogin names the flags for login and TLS on a command line that names no server.
func (t *tool) warnOfUnusedLogin() {
	for _, f := range login.Flags {
		if t.flags.Changed(f.Name) && !t.usedLogin {
			fmt.Fprintf(t.stderr, "%s: warning: --%s has no effect, because no server is named\n", t.name, f.Name)
		}
	}
}

// endpoint returns the server that a flag names. Of a list, the flag keeps the chosen server.
func (t *tool) endpoint(flag string) (client.Endpoint, error) {
	text, e, err := t.choose(flag, t.value(flag), t.login().Endpoint)
	if err != nil {
		return e, err
	}
	return e, t.flags.Lookup(flag).Value.Set(text)
}

// endpoints returns the servers of a list in a flag. parse reads one address.
func (t *tool) endpoints(flag string, list []string, parse addressParser) (all []client.Endpoint, err error) {
	for _, text := range list {
		if err := t.checkAddress(flag, text); err != nil {
			return nil, err
		}
		e, err := parse(text)
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", flag, err)
		}
		if t.isProbe {
			e.IfAsked = ""
		}
		e = unexposed(e, t.otherUsesTLS)
		e.Spare = !slices.Contains([]string{"kevy bench", "kevy import"}, t.name) // these two are ordinary clients
		all = append(all, e)
	}
	t.servers = append(t.servers, all...)
	return all, nil
}

// unexposed takes the password of redis-cli from a server that would get it over a network without
// TLS, if the tool's other server has TLS. The password may be that of the other server.
func unexposed(e client.Endpoint, otherUsesTLS bool) client.Endpoint {
	if otherUsesTLS && e.Dial == nil && !isLocal(e.Addr) {
		e.IfAsked = ""
	}
	return e
}

// checkAddress returns an error unless text is the address of one server.
func (t *tool) checkAddress(flag, text string) error {
	if db := login.DatabaseIn(text); db != "" {
		advice := ""
		if t.name == "kevy undo" || t.name == "kevy import" && flag == "from" {
			advice = ", and use --db " + db
		}
		return fmt.Errorf("--%s: the URL can't name a database: leave out /%s%s", flag, db, advice)
	}
	if err := login.Check(text); err != nil {
		return fmt.Errorf("--%s: %w", flag, err)
	}
	return nil
}

// twoServers returns the servers that two flags name. See login.Options.Endpoints.
func (t *tool) twoServers(first, second string) (a, b client.Endpoint, err error) {
	// Each side is read together with an address of the other side.
	one, other := login.Split(t.value(first))[0], login.Split(t.value(second))[0]
	if err := cmp.Or(t.checkAddress(first, one), t.checkAddress(second, other)); err != nil {
		return a, b, err
	}
	o := t.login()
	if _, a, err = t.choose(first, t.value(first), func(text string) (client.Endpoint, error) {
		e, peer, err := o.Endpoints(text, other)
		return unexposed(e, peer.Dial != nil), err
	}); err != nil {
		return a, b, err
	}
	_, b, err = t.choose(second, t.value(second), func(text string) (client.Endpoint, error) {
		peer, e, err := o.Endpoints(one, text)
		return unexposed(e, peer.Dial != nil), err
	})
	return a, b, err
}

// noteOneGroup warns that a tool sees only a part of the keys, if the server is a node of a cluster
// with several primaries. advice says what to do for all keys.
func (t *tool) noteOneGroup(ctx context.Context, server client.Endpoint, advice string) {
	c := slotclient.New(server.Addr, server.ConnectTo)
	defer c.Close()
	if n, err := c.CountOwners(ctx); err == nil && n > 1 { // the tool itself reports a server that fails
		fmt.Fprintf(t.stderr, "%s: warning: %s has only a part of the keys of a cluster with %d primaries. %s\n",
			t.name, server.Addr, n, advice)
	}
}
