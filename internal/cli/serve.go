package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/daemon"
)

const serveExitCodes = `Exit codes: 0 stopped cleanly, 1 could not start or stop cleanly, 2 a wrong flag, environment variable or
configuration file.
`

func serveCommand() *command {
	return &command{
		name: "serve", summary: "run the server (the default)", help: config.Usage, exitCodes: serveExitCodes,
		rawFlags: config.FlagGroups,
		runRaw:   func(_ *command, args []string, s streams) int { return serve("kevy", args, s) },
	}
}

// serve runs the server. program is the name by which it was called.
func serve(program string, args []string, s streams) int {
	asValkey := strings.Contains(program, "valkey-server")
	asRedis := asValkey || strings.Contains(program, "redis-server")
	return serveWith(daemon.Options{Args: args, AsRedis: asRedis, AsValkey: asValkey}, s)
}

// serveWith runs the server, and returns the exit code.
func serveWith(o daemon.Options, s streams) int {
	o.Stdout, o.Stderr = s.stdout, s.stderr
	err := daemon.Serve(o)
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, config.ErrHelp): // package config has printed the rest of the help
		fmt.Fprint(s.stdout, "\n"+serveExitCodes)
		return exitOK
	case errors.Is(err, daemon.ErrSettings):
		return exitUsage
	}
	return exitFailed
}
