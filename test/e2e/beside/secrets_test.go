package beside

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

func TestFollowerShowsNoSecrets(t *testing.T) {
	p := startRedis(t, "redis88")
	p.Lines("CONFIG SET requirepass secret")
	p.follow("redis://:secret@" + p.redis.Addr)
	p.Lines(`VADD v VALUES 2 1 0 "secret\x1b[2J"`)
	wait.Match(t, "the refusal", "repl_error:.*VADD", func() string { return ask(t, p.kevy.Addr, "INFO") })

	_, err := p.tryUndo("--since", "-1m", "--write-to", "redis://:secret@"+p.redis.Addr)
	for what, text := range map[string]string{
		"INFO": ask(t, p.kevy.Addr, "INFO"), "CONFIG GET": ask(t, p.kevy.Addr, "CONFIG", "GET", "*"),
		"the log": p.kevy.Log(), "kevy undo": fmt.Sprint(err),
	} {
		if strings.Contains(text, "secret") || strings.Contains(text, "\x1b") {
			t.Errorf("%s shows a secret or a control code", what)
		}
	}
}
