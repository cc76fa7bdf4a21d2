package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/config"
)

const pingHelp = `Usage: kevy ping [flags]

Sends PING to a server, for the health checks of containers. An error reply counts as an answer, for
example if a password is missing. So a health check never restarts a server that still serves reads.

Without --addr or -p, it asks the server that the environment configures: KEVY_PORT and KEVY_BIND, else
KEVY_UNIXSOCKET, else KEVY_TLS_PORT, or the same settings in the file that KEVY_CONFIG names.
`

const pingExitCodes = `Exit codes: 0 the server answers, 1 it does not or is still loading its data, 2 a wrong flag.
`

// pingAnswer is the output of --json.
type pingAnswer struct {
	Answer string `json:"answer"`
}

func pingCommand() *command {
	return &command{
		name: "ping", summary: "ask whether a server answers, for health checks",
		help: pingHelp, exitCodes: pingExitCodes, outputs: []jsonOutput{prints[pingAnswer]("")},
		define: definePing,
	}
}

func definePing(t *tool) (check func() error, run func() int) {
	t.isProbe = true
	t.addrFlags("`server` to ask")
	t.userAlias()
	limit := t.flags.Duration("time", 5*time.Second, "how long to wait for the answer")
	t.lastWins("time")

	var server client.Endpoint
	check = func() (err error) {
		if *limit <= 0 {
			return errors.New("--time must be above 0")
		}
		if server, err = t.endpoint("addr"); err == nil && !t.flags.Changed("addr") && server.Dial == nil {
			server = followEnvironment(server)
		}
		return cmp.Or(t.noArguments(), err)
	}
	return check, func() int { return t.ping(server, *limit) }
}

// ping runs kevy ping.
func (t *tool) ping(server client.Endpoint, limit time.Duration) int {
	answer, err := sendPing(server, limit)
	if strings.HasPrefix(answer, "LOADING") {
		err = errors.New(answer)
	}
	if err != nil {
		return t.fail(err)
	}
	return t.print(pingAnswer{answer}, func() []byte { return []byte(answer + "\n") })
}

// followEnvironment points e at the server that starts with this process's environment. The health
// check of a container gets that environment, and no flags.
func followEnvironment(e client.Endpoint) client.Endpoint {
	cfg, err := config.Load(nil, os.Environ(), io.Discard)
	if err != nil {
		return e // no server starts with this environment, so it is a client's: keep the default
	}
	host := localHost(cfg.Bind)
	switch {
	case cfg.Port != 0 && host != "":
		e.Addr = net.JoinHostPort(host, fmt.Sprint(cfg.Port))
	case cfg.UnixSocket != "":
		e.Addr = cfg.UnixSocket
		e.Dial = func(ctx context.Context, path string) (net.Conn, error) { // the path may be relative
			return new(net.Dialer).DialContext(ctx, "unix", path)
		}
	default:
		// A server's certificate rarely names the loopback address, so it is not verified. For that
		// reason the password is not sent either: NOAUTH is an answer too.
		e = client.Endpoint{Addr: net.JoinHostPort(host, fmt.Sprint(cfg.TLSPort)), Spare: e.Spare}
		e.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			own, err := (&client.TLS{Cert: cfg.TLSCert, Key: cfg.TLSKey, Protocols: cfg.TLSProtocols}).Common()
			if err != nil {
				return nil, err
			}
			own.InsecureSkipVerify = true
			return (&tls.Dialer{Config: own}).DialContext(ctx, "tcp", addr)
		}
	}
	return e
}

// localHost returns an address at which this machine reaches a server with the setting bind, or ""
// if bind is empty. It prefers an address that is not marked as optional by a leading "-".
func localHost(bind []string) string {
	if len(bind) == 0 {
		return ""
	}
	required := slices.IndexFunc(bind, func(host string) bool { return !strings.HasPrefix(host, "-") })
	switch host := strings.TrimPrefix(bind[max(required, 0)], "-"); host {
	case "*", "0.0.0.0":
		return "127.0.0.1"
	case "::*", "::":
		return "::1"
	default:
		return host
	}
}

// sendPing returns the server's reply to PING. The reply may be an error.
func sendPing(e client.Endpoint, limit time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	var reply client.Error
	c, err := e.Connect(ctx)
	if errors.As(err, &reply) {
		return string(reply), nil
	}
	if err != nil {
		return "", err
	}
	defer c.Close()
	v, err := c.Do(limit, "PING")
	if errors.As(err, &reply) {
		return string(reply), nil
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", e.Addr, err)
	}
	return fmt.Sprint(v), nil
}
