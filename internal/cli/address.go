package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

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
			t.flags.String(f.Name, "", f.Help)
		}
		t.lastWins(f.Name)
	}
}

// value returns the text of a flag.
func (t *tool) value(flag string) string { return t.flags.Lookup(flag).Value.String() }

// login returns the values of the flags for login and TLS.
func (t *tool) login() *login.Options {
	t.usedLogin = true
	o := new(login.Options)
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

// endpoint returns the server that a flag names.
func (t *tool) endpoint(flag string) (client.Endpoint, error) {
	return t.endpointAt(flag, t.value(flag))
}

// endpointAt does the same as endpoint, for one of several addresses in the flag.
func (t *tool) endpointAt(flag, text string) (client.Endpoint, error) {
	e, err := t.login().Endpoint(text)
	if err != nil {
		return e, fmt.Errorf("--%s: %w", flag, err)
	}
	e.Spare = !slices.Contains([]string{"kevy bench", "kevy import"}, t.name) // these two are ordinary clients
	return e, nil
}

// twoServers returns the servers that two flags name. See login.Options.Endpoints.
func (t *tool) twoServers(first, second string) (a, b client.Endpoint, err error) {
	for _, flag := range []string{first, second} {
		if err := login.Check(t.value(flag)); err != nil {
			return a, b, fmt.Errorf("--%s: %w", flag, err)
		}
	}
	return t.login().Endpoints(t.value(first), t.value(second))
}

// loginHint adds where to give the password, if a server has asked for one.
func loginHint(err error) error {
	if strings.Contains(err.Error(), "NOAUTH ") {
		return fmt.Errorf("%w The password goes into the URL, into --password, or into the environment variable "+
			"KEVY_REQUIREPASS", err)
	}
	return err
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
