package cli

import (
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/daemon"
)

const followHelp = `Usage: kevy follow URL [--skip-checks] [flags of kevy serve]

Runs a server that follows a Redis or Valkey as a replica, on port 6380. That gives the Redis a history,
a change feed and kevy undo --write-to. Sentinel neither promotes nor announces this server.

  kevy follow redis://127.0.0.1:6379
  kevy follow rediss://kevy:PASSWORD@redis.internal --tls-ca-cert-file ca.pem --dir /var/lib/kevy

It first checks permissions, modules, memory and Redis's output buffer, and says how to mend what it finds.
A failed check stops only the first start of a directory. --skip-checks leaves the checks out.
The password may be in KEVY_MASTERAUTH instead of the URL. A primary that Sentinel or REPLICAOF names later
is remembered for as long as the URL's address stays the same.
`

func followCommand() *command {
	return &command{
		name: "follow", summary: "run a server beside a Redis, and record that Redis's history",
		help: followHelp, exitCodes: serveExitCodes, runRaw: follow,
	}
}

// follow runs kevy follow.
func follow(c *command, args []string, s streams) int {
	if slices.ContainsFunc(args, isHelpFlag) {
		return c.printHelp(s)
	}
	f, flags, err := parseFollow(args)
	if err != nil {
		fmt.Fprintln(s.stderr, "kevy follow:", err)
		return exitUsage
	}
	return serveWith(daemon.Options{Args: flags, Follow: f}, s)
}

// parseFollow separates the arguments of kevy follow from the flags of the server.
func parseFollow(args []string) (f *daemon.Follow, flags []string, err error) {
	flags = slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "--skip-checks" })
	f = &daemon.Follow{SkipChecks: len(flags) < len(args), Args: append([]string{"follow"}, args...)}

	// Without a scheme, only the first argument can be told from the value of a flag.
	at := max(slices.IndexFunc(flags, login.IsURL), 0)
	if len(flags) == 0 || isFlag(flags[at]) {
		return nil, nil, errors.New("name the Redis to follow, as in: kevy follow redis://127.0.0.1:6379")
	}
	if db := login.DatabaseIn(flags[at]); db != "" {
		return nil, nil, fmt.Errorf("kevy follows all databases: leave out /%s", db)
	}
	redis, err := new(login.Options).OtherEndpoint(flags[at])
	if err != nil {
		return nil, nil, err
	}
	if f.Redis.Host, f.Redis.Port, err = net.SplitHostPort(redis.Addr); err != nil {
		return nil, nil, errors.New("replication needs a host and a port, not a Unix socket")
	}
	f.User, f.Password = redis.User, redis.Password
	f.TLS = redis.Dial != nil
	return f, slices.Delete(flags, at, at+1), nil
}
