package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kevydb/kevy/internal/client/rediscli"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/daemon"
)

const clientHelp = `Usage: kevy cli [flags] [COMMAND [ARGUMENT...]]

Sends a command to a server, and prints the reply as redis-cli does. Without a command it reads one from
each line of standard input, with a prompt on a terminal. Called redis-cli or valkey-cli, kevy is this tool.

Unlike redis-cli, it stops if the database of -n can't be selected, or if a pipe's commands can't be sent.
`

const clientExitCodes = `Exit codes: 0 the server has replied, even with an error (but see -e), 1 it has not, or a wrong flag.
`

func clientCommand() *command {
	return &command{
		name: "cli", summary: "send commands to a server, as redis-cli does",
		help: clientHelp, exitCodes: clientExitCodes, runRaw: runClient,
		rawFlags: func() []config.FlagGroup { return []config.FlagGroup{{Title: "Flags", Flags: rediscli.Flags()}} },
	}
}

// isClientName reports whether a program of this name is kevy cli.
func isClientName(program string) bool {
	program = filepath.Base(program)
	return strings.Contains(program, "redis-cli") || strings.Contains(program, "valkey-cli")
}

// runClient runs kevy cli.
func runClient(c *command, args []string, s streams) int {
	in, _ := s.stdin.(*os.File)
	out, _ := s.stdout.(*os.File)
	o, err := rediscli.Parse(args, hasWindow(out))
	switch {
	case err != nil:
		err = fmt.Errorf("%s: %w", c.path(), err)
	case o.Help:
		return c.printHelp(s)
	case o.Version:
		fmt.Fprintf(s.stdout, "redis-cli %s (%s)\n", config.Default().RedisVersion, daemon.VersionLine())
	default:
		err = rediscli.Run(o, rediscli.Streams{
			Stdin: s.stdin, Stdout: s.stdout, Stderr: s.stderr, Interactive: hasWindow(in),
		})
	}
	if err != nil {
		if !errors.Is(err, rediscli.ErrReported) {
			fmt.Fprintln(s.stderr, err)
		}
		return exitFailed
	}
	return exitOK
}

// hasWindow reports whether f is a terminal, which the device /dev/null is not. f may be nil.
func hasWindow(f *os.File) bool {
	_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return err == nil
}
