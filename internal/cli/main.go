package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/procargs"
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

const usage = `kevy is a Redis-compatible server that keeps its history.

Usage: kevy [command] [flags]
       kevy FILE [flags]       run the server with a redis.conf

%s
Exit codes:
  0  done, or the server stopped cleanly
  1  not done, or the server could not start or stop cleanly
  2  a wrong flag, environment variable or configuration file
  3  feed tail can't continue after the last change (FEEDRESYNC); feed relay has found a gap;
     cluster status has found a problem
  4  verify has found damage, or diff has found differences; another feed relay has taken over;
     cluster status has found that the group takes no writes
  5  feed relay has stopped at a rejected event
`

const versionUsage = `Usage: kevy version

Prints the version of kevy, the commit and the Go version it was built with, and the platform.
`

// subcommand is a row in the list of commands.
type subcommand struct {
	name    string // the first word chooses run, which gets all other words
	summary string
	run     func(args []string, stdout, stderr io.Writer) int
}

// subcommands returns the commands in the order of the help and of docs/cli.md.
func subcommands() []subcommand {
	return []subcommand{
		{"serve", "run the server (the default)", serve},
		{"feed tail", "print the changes of a running server as they happen", feedCommand},
		{"feed relay", "send the changes to PostgreSQL, Kafka, NATS, a search index, a webhook or a file", feedCommand},
		{"undo", "undo some changes on a running server, and keep all others", undoCommand},
		{"restore", "make a data directory with the state at a point in time", restore},
		{"diff", "list the keys that differ between two points in time", diff},
		{"import", "copy the data of Redis or Valkey, from files or a running server", importCommand},
		{"log list", "show which points in time can be restored", logCommand},
		{"log dump", "print the changes in the log", logCommand},
		{"verify", "look for damage, or compare a replica with its primary", verify},
		{"snapshot", "list, create and delete snapshots", snapshotCommand},
		{"cluster status", "show the state and the problems of a replica group or a cluster", clusterCommand},
		{"cluster forget", "remove a node that is gone from its replica group", clusterCommand},
		{"cluster recover", "give a primary to a replica group that can't choose one", clusterCommand},
		{"bench", "measure a server, or compare servers", benchCommand},
		{"ping", "ask whether a server answers, for health checks", ping},
		{"version", "print the version", versionCommand},
		{"help", "print this text, or the help of a command", help},
	}
}

// commandList returns the list of commands. The help of the server ends with it too.
func commandList() string {
	var b strings.Builder
	b.WriteString("Commands:\n")
	for _, c := range subcommands() {
		fmt.Fprintf(&b, "  %-15s %s\n", c.name, c.summary)
	}
	return b.String() + "\nkevy help COMMAND describes a command and lists its flags.\n"
}

// Main runs the command line of this process, and returns its exit code.
func Main(version string) int {
	daemon.InitProcess(version)
	return runAs(os.Args[0], procargs.Hide(isSecret), os.Stdout, os.Stderr)
}

// runAs runs one command line of a program that was started by this name. Called redis-server or
// valkey-server, kevy is only a server.
func runAs(program string, args []string, stdout, stderr io.Writer) int {
	program = filepath.Base(program)
	if daemon.InBackground() {
		asRedis := strings.Contains(program, "redis-server") || strings.Contains(program, "valkey-server")
		return serveAs(asRedis, args, stdout, stderr)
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
			fmt.Fprintln(stdout, daemon.RedisVersionLine(product))
			return exitOK
		}
		return serveAs(true, args, stdout, stderr)
	}
	return run(args, stdout, stderr)
}

// isSecret reports whether the value of a flag must be hidden from other users of the machine.
func isSecret(flag string) bool {
	if len(os.Args) > 2 && os.Args[1] == "feed" && os.Args[2] == "relay" {
		return settings.IsSecret(flag)
	}
	return flag == "password" || config.IsSecret(flag)
}

// run runs one command line and returns the exit code.
func run(args []string, stdout, stderr io.Writer) int {
	name := "serve"
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") && !strings.ContainsAny(args[0], "./") { // else it is a file
		name, args = args[0], args[1:]
	} else if len(args) > 0 && (args[0] == "--version" || args[0] == "-v") {
		name = "version"
	}
	if err := daemon.CheckTimeZone(); err != nil && name != "serve" { // the server writes it to its log
		fmt.Fprintln(stderr, "kevy: warning:", err)
	}
	return runSubcommand(name, args, stdout, stderr)
}

// runSubcommand runs the command whose name begins with word.
func runSubcommand(word string, args []string, stdout, stderr io.Writer) int {
	for _, c := range subcommands() {
		if first, _, _ := strings.Cut(c.name, " "); first == word {
			return c.run(args, stdout, stderr)
		}
	}
	fmt.Fprintf(stderr, "kevy: unknown command %q\n\n"+usage, word, commandList())
	return exitUsage
}

// help runs kevy help.
func help(args []string, stdout, stderr io.Writer) int {
	// Flags are dropped: one could take --help as its value, and then the command would run.
	if i := slices.IndexFunc(args, func(a string) bool { return strings.HasPrefix(a, "-") }); i >= 0 {
		args = args[:i]
	}
	if len(args) == 0 {
		fmt.Fprintf(stdout, usage, commandList())
		return exitOK
	}
	return runSubcommand(args[0], slices.Concat(args[1:], []string{"--help"}), stdout, stderr)
}

// versionCommand runs kevy version.
func versionCommand(args []string, stdout, _ io.Writer) int {
	if slices.Contains(args, "--help") || slices.Contains(args, "-h") {
		fmt.Fprint(stdout, versionUsage)
	} else {
		fmt.Fprintln(stdout, daemon.VersionLine())
	}
	return exitOK
}
