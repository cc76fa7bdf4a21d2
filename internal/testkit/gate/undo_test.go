package gate

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/resp"
)

// TestUndo runs the last command of every example in a group that fails. The keyspace must be as it
// was before, whether the values are small or large.
func TestUndo(t *testing.T) {
	tier.Long(t)
	changed := 0
	for name, scripts := range allExamples() {
		for i, script := range scripts {
			for _, large := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/%d/%v", name, i, large), func(t *testing.T) {
					s := Open(t, crashfs.New(), 2, &Clock{MS: start})
					defer s.Close()
					for _, line := range script[:len(script)-1] {
						s.step(line)
					}
					if large {
						s.grow("a")
						s.grow("b")
					}

					last := script[len(script)-1]
					if strings.HasPrefix(last, "MULTI ; ") {
						return
					}
					before, libraries := s.Digest(), s.Libraries()
					during := s.fail(last)
					if during != before {
						changed++
					}
					if got := s.Digest(); got != before || s.Libraries() != libraries {
						t.Errorf("%q: digest %q after the group failed, %q before", last, got, before)
					}
				})
			}
		}
	}
	if changed < 300 {
		t.Errorf("only %d examples changed something before they were undone", changed)
	}
}

// grow adds elements to a collection until it is large.
func (s *Store) grow(key string) {
	add := map[string]string{
		"+hash": "HSET %s grown%d v", "+list": "RPUSH %s grown%d", "+set": "SADD %s grown%d", "+zset": "ZADD %s 7 grown%d",
		"+stream": "XADD %s * grown%d v", "+string": "APPEND %s grown%d",
	}[strings.TrimSpace(s.Do("TYPE "+key))]
	if add == "" {
		return
	}
	for i := range 400 {
		s.Do(fmt.Sprintf(add, key, i))
	}
}

// fail runs a command in a group that then fails. It returns the digest as the group saw it.
func (s *Store) fail(line string) (digest string) {
	s.T.Helper()
	c, w := s.E.NewCtx(), resp.Writer{}
	c.W = &w
	failure := errors.New("failure")
	err := s.E.Update(c, new(engine.Ticket), func(*command.Ctx) error { return nil }, func(run func() error) error {
		for _, l := range []string{line, `PREFIX.DIGEST ""`} {
			c.Args, c.Cmd = s.parse(l)
			w.Buf = w.Buf[:0]
			if err := run(); err != nil {
				return err
			}
		}
		digest = string(w.Buf)
		return failure
	})
	if !errors.Is(err, failure) {
		s.T.Fatal(err)
	}
	return digest
}
