package cli

import (
	"errors"
	"fmt"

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
		runRaw:   func(_ *command, args []string, s streams) int { return serve(false, args, s) },
	}
}

// serve runs the server. asRedis says that the program was called redis-server or valkey-server.
func serve(asRedis bool, args []string, s streams) int {
	return serveWith(daemon.Options{Args: args, AsRedis: asRedis}, s)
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
