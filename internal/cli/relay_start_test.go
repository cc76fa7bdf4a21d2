package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// fileText is the content of a file.
type fileText string

func (f fileText) String() string {
	text, _ := os.ReadFile(string(f)) // the file may not exist yet
	return string(text)
}

// TestRelayPrefixMistakes makes the usual mistakes, and follows the advice in each message.
func TestRelayPrefixMistakes(t *testing.T) {
	t.Parallel()
	s := proc.ForTest(t, "--shards", "2")
	sendLines(t, wire.DialT(t, s.Addr), "SET user:1 v")
	file := fileText(t.TempDir() + "/events")
	flags := func(more string) []string {
		return append([]string{"--from", s.Addr, "--to", "file:" + string(file)}, strings.Fields(more)...)
	}

	refused := launchRelay(t, flags("--prefix user:*")...)
	wait.For(t, "the relay ends or runs", func() bool { return refused.ended.Load() || file.String() != "" })
	if file.String() != "" {
		t.Fatal("the relay has begun with a pattern")
	}
	refused.wantExit(exitUsage, `the * stands for itself. Try "user:"`)
	if code, _, errs := kevy("feed", "tail", "--addr", s.Addr, "--prefix", "user:*"); code != exitUsage ||
		!strings.Contains(errs, `Try "user:"`) {
		t.Errorf("feed tail: exit code %d: %s", code, errs)
	}
	r := startRelay(t, flags("--prefix user:,order:")...)
	r.awaitText(&r.errs, "a comma does not separate prefixes")
	r.stop()

	launchRelay(t, flags("--prefix user:")...).wantExit(exitFailed, `--prefix "user:". Use those options`)
	launchRelay(t, flags("--prefix user: --start-over")...).wantExit(exitOK, "without --start-over")
	r = startRelay(t, flags("--prefix user: --copy")...)
	r.awaitText(&r.errs, "--copy is ignored")
	r.stop()

	launchRelay(t, flags("--prefix user: --copy --start-over")...).wantExit(exitOK, "")
	startRelay(t, flags("--prefix user: --copy")...).awaitText(file, `["SET","user:1","v"]`)
}

// TestRelayOutboxPublishesOnlyXADD moves a stream around between two messages.
func TestRelayOutboxPublishesOnlyXADD(t *testing.T) {
	t.Parallel()
	s := proc.ForTest(t, "--shards", "3")
	c := wire.DialT(t, s.Addr)
	r := startRelay(t, "--from", s.Addr, "--to", "-", "--emit", "outbox", "--prefix", "outbox")
	sendLines(t, c, "XADD outbox MAXLEN 0 * value first", "COPY outbox outbox:copy", "RENAME outbox outbox:old",
		"XADD outbox * value second", "MOVE outbox 1", "SELECT 1")
	dump, err := c.Must("DUMP", "outbox")
	if err == nil {
		_, err = c.Must("RESTORE", "outbox:restored", "0", dump.Text())
	}
	if err == nil {
		_, err = c.Must("EVAL", "return redis.call('XADD', KEYS[1], '*', 'value', 'third')", "1", "outbox")
	}
	if err != nil {
		t.Fatal(err)
	}

	// A flush comes after the changes of all shards.
	sendLines(t, c, "FLUSHALL", "XADD outbox * value last")
	r.awaitText(&r.out, `"value":"last"`)
	if lines := strings.Count(r.out.String(), "\n"); lines != 4 {
		t.Errorf("%d messages, want 4", lines)
	}
}
