package cli

import (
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

const pingUsage = `Usage: kevy ping [flags]

Sends PING to a server, for the health checks of containers. An error reply counts as an answer, for
example if a password is missing. So a health check never restarts a server that still serves reads.

Without --addr, it asks the server that the environment configures: KEVY_PORT and KEVY_BIND, else
KEVY_UNIXSOCKET, else KEVY_TLS_PORT, or the same settings in the file that KEVY_CONFIG names.

` + loginUsage + `
Flags:
%s
Exit codes: 0 the server answers, 1 it does not or is still loading its data, 2 a wrong flag.
`

// pingAnswer is the output of --json.
type pingAnswer struct {
	Answer string `json:"answer"`
}

// ping runs kevy ping.
func ping(args []string, stdout, stderr io.Writer) int {
	var (
		t      = &tool{name: "kevy ping", usage: pingUsage, stdout: stdout, stderr: stderr}
		fs     = newFlags("ping")
		flags  serverFlags
		server serverAddr
		limit  time.Duration
	)
	flags.add(fs, "127.0.0.1:6379", "server to ask")
	fs.DurationVar(&limit, "time", 5*time.Second, "how long to wait for the answer")
	done, code := t.parse(fs, args, func() (err error) {
		if fs.NArg() > 0 {
			return fmt.Errorf("unexpected argument %q", fs.Arg(0))
		}
		if limit <= 0 {
			return errors.New("--time must be above 0")
		}
		if server, err = flags.server(fs); err == nil && !fs.Changed("addr") {
			server.followEnvironment()
		}
		return err
	})
	if done {
		return code
	}

	answer, err := server.ping(limit)
	if strings.HasPrefix(answer, "LOADING") {
		err = errors.New(answer)
	}
	if err != nil {
		return t.fail(err)
	}
	return t.print(pingAnswer{answer}, func() []byte { return []byte(answer + "\n") })
}

// followEnvironment points a at the server that starts with this process's environment. The health
// check of a container gets that environment, and no flags.
func (a *serverAddr) followEnvironment() {
	cfg, err := config.Load(nil, os.Environ(), io.Discard)
	if err != nil {
		return // no server starts with this environment, so it is a client's: keep the default
	}
	host := localHost(cfg.Bind)
	switch {
	case cfg.Port != 0 && host != "":
		a.addr = net.JoinHostPort(host, fmt.Sprint(cfg.Port))
	case cfg.UnixSocket != "":
		a.addr = cfg.UnixSocket
		a.dial = func(ctx context.Context, path string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		}
	default:
		// A server's certificate rarely names the loopback address, so it is not verified. For that
		// reason the password is not sent either: NOAUTH is an answer too.
		*a = serverAddr{addr: net.JoinHostPort(host, fmt.Sprint(cfg.TLSPort))}
		a.dial = func(ctx context.Context, addr string) (net.Conn, error) {
			own, err := (&client.TLS{Cert: cfg.TLSCert, Key: cfg.TLSKey, Protocols: cfg.TLSProtocols}).Common()
			if err != nil {
				return nil, err
			}
			own.InsecureSkipVerify = true
			return (&tls.Dialer{Config: own}).DialContext(ctx, "tcp", addr)
		}
	}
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

// ping returns the server's reply to PING. The reply may be an error.
func (a *serverAddr) ping(limit time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	var reply client.Error
	c, err := a.connect(ctx)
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
		return "", fmt.Errorf("%s: %w", a.addr, err)
	}
	return fmt.Sprint(v), nil
}
