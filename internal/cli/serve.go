package cli

import (
	"errors"
	"fmt"
	"io"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/daemon"
)

// serve runs kevy serve.
func serve(args []string, stdout, stderr io.Writer) int { return serveAs(false, args, stdout, stderr) }

// serveAs runs the server. asRedis says that the program was called redis-server or valkey-server.
func serveAs(asRedis bool, args []string, stdout, stderr io.Writer) int {
	err := daemon.Serve(daemon.Options{Args: args, AsRedis: asRedis, Stdout: stdout, Stderr: stderr})
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, config.ErrHelp):
		fmt.Fprint(stdout, "\n"+commandList())
		return exitOK
	case errors.Is(err, daemon.ErrSettings):
		return exitUsage
	}
	return exitFailed
}
