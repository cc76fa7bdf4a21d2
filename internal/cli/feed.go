package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/relay/settings"
	"github.com/kevydb/kevy/log"
)

const feedUsage = `Usage: kevy feed tail [flags]

Prints each change of a running server as it happens, one on a line, beginning with the changes since
its own start. It waits for a server that does not answer yet. It continues where it was after a lost
connection, a FLUSHALL, a crash of the server and a failover.

Given any node of a cluster, it prints the changes of all replica groups, each after its group's name.
--shard and --from read only the node's own group, and also show the keys that a move copies or deletes.

` + loginUsage + `
Flags:
%s
Changes are missing if the server was restored from a backup or has lost writes, or if this command has
fallen behind by more than feed-buffer-size. Then it prints FEEDRESYNC on standard error and ends with
exit code 3. With --continue it skips to the server's next change instead.
`

// feedOptions are the flags of kevy feed tail.
type feedOptions struct {
	flags    serverFlags
	servers  feedclient.Servers
	prefixes []string
	json     bool
	from     string
	shard    string
	goOn     bool
	started  time.Time // the first change to print is the first one after this time
}

// feedCommand runs kevy feed.
func feedCommand(args []string, stdout, stderr io.Writer) int {
	if len(args) > 0 && args[0] == "relay" {
		return relayCommand(args[1:], stdout, stderr)
	}

	o, err := parseFeed(args)
	switch {
	case errors.Is(err, pflag.ErrHelp):
		fmt.Fprintf(stdout, feedUsage, flagHelp(feedFlags(new(feedOptions))))
		return exitOK
	case err != nil:
		fmt.Fprintln(stderr, "kevy feed:", err)
		return exitUsage
	}

	// A client that the shell starts right after this program can write before this line runs. A much
	// older process was another program before (exec).
	if age := processAge(); age > 0 && age < 2*time.Second {
		o.started = time.Now().Add(-age)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	return tailFeed(ctx, o, stdout, stderr)
}

func feedFlags(o *feedOptions) *pflag.FlagSet {
	fs := pflag.NewFlagSet("feed", pflag.ContinueOnError)
	fs.Usage = func() {}
	fs.SortFlags = false
	fs.SetOutput(io.Discard)
	o.flags.add(fs, "127.0.0.1:6379", "server to follow; of several, separated by commas, the primary")
	fs.StringArrayVar(&o.prefixes, "prefix", nil, "only changes of keys with this prefix; can be given several times")
	fs.BoolVar(&o.json, "json", false, "print JSON objects")
	fs.StringVar(&o.from, "from", "", "cursor to begin at, GENERATION:OFFSET[:SUM]; needs --shard if there are several")
	fs.StringVar(&o.shard, "shard", "all", "follow only this shard; an MSET or DEL of several keys is then one line")
	fs.BoolVar(&o.goOn, "continue", false, "if changes are missing, skip to the next change instead of ending")
	return fs
}

// parseFeed parses and checks the command line.
func parseFeed(args []string) (*feedOptions, error) {
	o := &feedOptions{started: time.Now()}
	fs := feedFlags(o)
	if err := parseFlags(fs, args); err != nil {
		return nil, err
	}
	if fs.NArg() != 1 || fs.Arg(0) != "tail" {
		return nil, errors.New("name a subcommand: kevy feed tail or kevy feed relay (--help lists its flags)")
	}

	for _, addr := range settings.SplitServers(o.flags.addr) {
		one := o.flags
		one.addr = addr
		a, err := one.server(fs)
		if err != nil {
			return nil, err
		}
		o.servers.List = append(o.servers.List, a.feedServer())
	}
	if o.shard != "all" {
		if _, err := strconv.ParseUint(o.shard, 10, 16); err != nil {
			return nil, fmt.Errorf("--shard %q: want a shard number or all", o.shard)
		}
	}

	if o.from != "" {
		if _, _, err := parseFrom(o.from); err != nil {
			return nil, fmt.Errorf("--from %q: want generation:offset or generation:offset:sum", o.from)
		}
	}
	return o, nil
}

// parseFrom parses generation:offset, with an optional :sum, the checksum of the change before the
// cursor.
func parseFrom(text string) (c log.Cursor, sum uint32, err error) {
	if i := strings.LastIndexByte(text, ':'); i > strings.IndexByte(text, ':') {
		var n uint64
		if n, err = strconv.ParseUint(text[i+1:], 10, 32); err != nil {
			return c, 0, err
		}
		sum, text = uint32(n), text[:i]
	}
	c, err = log.ParseCursor(text)
	return c, sum, err
}

// feedServer returns the server as package feedclient takes it.
func (a *serverAddr) feedServer() feedclient.Server {
	return feedclient.Server{Addr: a.addr, User: a.user, Password: a.password, Dial: a.dial}
}
