package cli

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/relay"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestFeedTailWithOld(t *testing.T) {
	t.Parallel()
	s := proc.ForTest(t, "--shards", "1", "--feed-old-values", "k", "--feed-old-values-max-size", "5")
	c := wire.DialT(t, s.Addr)
	text, json := startTail(t, s, "--with-old"), startTail(t, s, "--with-old", "--json")
	wait.For(t, "both follow", func() bool {
		sendLines(t, c, "SET probe 1")
		return strings.Contains(text.out.String(), "probe") && strings.Contains(json.out.String(), "probe")
	})
	sendLines(t, c, "SET k a", "SET k longer", "DEL k")

	text.await(t, `DEL "k" (old: 6 bytes, omitted)`+"\n")
	text.await(t, `SET "k" "a" (old: null)`+"\n")
	text.await(t, `SET "k" "longer" (old: {"type":"string","value":"a"})`+"\n")
	json.await(t, `"argv":["DEL","k"],"old_omitted":6}`)
	json.await(t, `"argv":["SET","k","a"],"old":null}`)
	json.await(t, `"argv":["SET","k","longer"],"old":{"type":"string","value":"a"}}`)
	json.await(t, `"argv":["SET","probe","1"]}`)
	if strings.Count(text.err.String(), relay.NoOldValue) != 1 {
		t.Errorf("want one note about the probe: %s", &text.err)
	}

	if code, _, errs := kevy("feed", "tail", "--with-old", "--shard", "0"); code != exitUsage {
		t.Errorf("with --shard: exit code %d, %s", code, errs)
	}
	checkRelay(t, []string{"--from", s.Addr, "--to", "-", "--with-old", "--emit", "documents"}, exitUsage, "--with-old")
}

// TestOldValuesThatAreNotRecorded checks the server's warnings, and the relay's --check.
func TestOldValuesThatAreNotRecorded(t *testing.T) {
	s := proc.ForTest(t, "--feed-old-values", "job:,session:")
	c := wire.DialT(t, s.Addr)
	sendLines(t, c, "ACL SETUSER relay on >x ~* +@all -config -info")
	for _, tc := range []struct {
		setting, login string
		code           int
		want           string
	}{
		{"none", "", exitFailed, "records no old values"},
		{"yes", "", exitFailed, "covers none of"},
		{"job:1", "", exitOK, "does not cover all keys"},
		{"job:", "relay:x@", exitOK, "may not read feed-old-values"},
	} {
		sendLines(t, c, "CONFIG SET feed-old-values "+tc.setting)
		line := "feed relay --check --with-old --prefix job: --to - --from redis://" + tc.login + s.Addr
		if code, out, errs := proc.Run(t, strings.Fields(line)...); code != tc.code || !strings.Contains(out+errs, tc.want) {
			t.Errorf("%s: exit code %d: %s%s", tc.setting, code, out, errs)
		}
	}
	if log := s.Log(); !strings.Contains(log, "prefix=job:,session:") || !strings.Contains(log, "prefix=yes") {
		t.Errorf("a warning is missing:\n%s", log)
	}
}
