package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/kevydb/kevy/internal/base/procage"
	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/log"
)

const feedHelp = `Usage: kevy feed tail|relay [flags]

Follows the change feed of a running server or cluster.
`

const tailHelp = `Usage: kevy feed tail [flags]

Prints each change of a running server as it happens, one on a line, beginning with the changes since
its own start. It waits for a server that does not answer yet. It continues where it was after a lost
connection, a FLUSHALL, a crash of the server and a failover.

Given any node of a cluster, it prints the changes of all replica groups, each after its group's name.
--shard and --from read only the node's own group, and also show the keys that a move copies or deletes.
`

const tailExitCodes = `Changes are missing if the server was restored from a backup or has lost writes, or if this command has
fallen behind by more than the server's history (with --shard or --from: feed-buffer-size). Then it prints
FEEDRESYNC on standard error and ends with exit code 3. With --continue it skips to the server's next
change instead.
`

// feedOptions are the flags of kevy feed tail.
type feedOptions struct {
	servers  feedclient.Servers
	prefixes []string
	json     bool
	from     string
	shard    string
	goOn     bool
	withOld  bool
	started  time.Time // the first change to print is the first one after this time
}

func feedCommand() *command {
	tail := &command{
		name: "tail", summary: "print the changes of a running server as they happen",
		help: tailHelp, exitCodes: tailExitCodes, outputs: []jsonOutput{prints[change]("one line for each change")},
		define: func(t *tool) (func() error, func() int) {
			o := tailFlags(t)
			return func() error { return o.check(t) }, func() int { return t.tail(o) }
		},
	}
	return &command{
		name: "feed", summary: "print the change feed, or send it elsewhere", help: feedHelp,
		verbs: []*command{tail, relayCommand()}, verbAfterFlags: true,
	}
}

// tail runs kevy feed tail.
func (t *tool) tail(o *feedOptions) int {
	// A client that the shell starts right after this program can write before this line runs. A much
	// older process was another program before (exec).
	if age := procage.Of(os.Getpid()); age > 0 && age < 2*time.Second {
		o.started = time.Now().Add(-age)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	return tailFeed(ctx, o, t.stdout, t.stderr)
}

func tailFlags(t *tool) *feedOptions {
	o, fs := &feedOptions{started: time.Now()}, t.flags
	t.emptyIsDefault = true
	t.addrFlags("`server` to follow; of several, separated by commas, the primary")
	t.userAlias()
	fs.StringArrayVar(&o.prefixes, "prefix", nil, "only changes of keys with this prefix; can be given several times")
	fs.StringVar(&o.from, "from", "", "cursor to begin at, GENERATION:OFFSET[:SUM]; needs --shard if there are several")
	fs.StringVar(&o.shard, "shard", "all", "follow only this shard; an MSET or DEL of several keys is then one line")
	fs.BoolVar(&o.withOld, "with-old", false, "add the old value to each change; the server needs feed-old-values")
	fs.BoolVar(&o.goOn, "continue", false, "if changes are missing, skip to the next change instead of ending")
	return o
}

// check checks the flags and completes the options.
func (o *feedOptions) check(t *tool) error {
	if err := t.noArguments(); err != nil {
		return err
	}
	o.json = t.json
	servers, err := t.endpoints("addr", login.Split(t.value("addr")), t.login().Endpoint)
	if err != nil {
		return err
	}
	o.servers.List = servers

	if o.withOld && (o.shard != "all" || o.from != "") {
		return errors.New("--with-old needs the feed of all shards: leave out --shard and --from")
	}
	if o.shard != "all" {
		if _, err := strconv.ParseUint(o.shard, 10, 16); err != nil {
			return fmt.Errorf("--shard %q: want a shard number or all", o.shard)
		}
	}

	if o.from != "" {
		if _, _, err := parseFrom(o.from); err != nil {
			return fmt.Errorf("--from %q: want generation:offset or generation:offset:sum", o.from)
		}
	}
	return nil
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
