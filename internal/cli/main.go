package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/procargs"
	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/daemon"
	"github.com/kevydb/kevy/internal/relay/settings"
)

// Exit codes.
const (
	exitOK     = 0
	exitFailed = 1 // the command failed; the server could not start or stop cleanly
	exitUsage  = 2 // a wrong flag, environment variable or configuration file
	exitResync = 3 // feed tail: the cursor cannot be continued
	exitFound  = 4 // verify: damage was found; diff: there are differences

	exitGap      = 3 // feed relay: changes are missing
	exitFenced   = 4 // feed relay: another relay has taken over
	exitRejected = 5 // feed relay: an event was rejected

	exitDegraded = 3 // cluster status: the group takes writes, but has a problem
	exitDown     = 4 // cluster status: the group takes no writes
)

// streams are the standard input and output of a command.
type streams struct {
	stdin          io.Reader
	stdout, stderr io.Writer
}

// Main runs the command line of this process, and returns its exit code.
func Main(version string) int {
	daemon.InitProcess(version)
	return runAs(os.Args[0], procargs.Hide(isSecret), streams{os.Stdin, os.Stdout, os.Stderr})
}

// runAs runs one command line of a program that was started by this name. Called redis-server or
// valkey-server, kevy is only a server. Called redis-cli or valkey-cli, it is only a client.
func runAs(program string, args []string, s streams) int {
	program = filepath.Base(program)
	if isClientName(program) {
		return dispatch(append([]string{"cli"}, args...), s)
	}
	if follows := len(args) > 0 && args[0] == "follow"; daemon.InBackground() && !follows {
		return serve(program, args, s)
	}
	if strings.Contains(program, "redis-sentinel") || strings.Contains(program, "valkey-sentinel") {
		args = []string{"--sentinel"} // which says why not
		program = "redis-server"
	}
	for _, product := range []string{"Redis", "Valkey"} {
		if !strings.Contains(program, strings.ToLower(product)+"-server") {
			continue
		}
		if len(args) > 0 && (args[0] == "--version" || args[0] == "-v") {
			fmt.Fprintln(s.stdout, daemon.RedisVersionLine(product))
			return exitOK
		}
		return serve(program, args, s)
	}
	return runKevy(args, s)
}

// runKevy runs one command line of the program kevy, and returns the exit code.
func runKevy(args []string, s streams) int {
	// A line that begins with a flag or a file is the server's, as for redis-server.
	switch {
	case len(args) == 0:
		return serve("kevy", args, s)
	case args[0] == "--version" || args[0] == "-v":
		args = append([]string{"version"}, args[1:]...)
	case isHelpFlag(args[0]):
		args = []string{"help"}
	case isFlag(args[0]) || strings.ContainsAny(args[0], "./"):
		return serve("kevy", args, s)
	}

	if err := daemon.CheckTimeZone(); err != nil && args[0] != "serve" { // the server writes it to its log
		fmt.Fprintln(s.stderr, "kevy: warning:", err)
	}
	return dispatch(args, s)
}

// isSecret reports whether the value of a flag must be hidden from other users of the machine.
func isSecret(flag string) bool {
	if flag == "a" || flag == "pass" { // of kevy cli
		return true
	}
	if len(os.Args) > 2 && os.Args[1] == "feed" && os.Args[2] == "relay" {
		return settings.IsSecret(flag)
	}
	return config.IsSecret(flag) ||
		slices.ContainsFunc(login.Flags, func(f login.Flag) bool { return f.Name == flag && f.Kind == login.Secret })
}
