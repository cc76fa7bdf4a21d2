package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestPrefixes(t *testing.T) {
	for text, want := range map[string]Prefixes{
		"none": nil, "": {""}, `""`: {""}, "a: b:": {"a:", "b:"}, `"a b" "\x00" none`: {"a b", "\x00", "none"},
	} {
		c, _, err := Default().Change([]Pair{{"feed-old-values", text}})
		if err != nil || !slices.Equal(c.FeedOldValues, want) {
			t.Fatalf("%q: %v, %+v", text, err, c)
		}
		if again, err := parsePrefixes(want.String()); err != nil || !slices.Equal(again, want) {
			t.Errorf("%s is read as %q: %v", want, again, err)
		}
	}

	for want, pairs := range map[string][]Pair{
		`write "user:"`: {{"feed-old-values", "user:*"}},
		"quotes":        {{"feed-old-values", `"a`}},
		"no room":       {{"feed-old-values", "a"}, {"data-format", "4"}},
	} {
		if _, _, err := Default().Change(pairs); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", pairs, err, want)
		}
	}
}

func TestPrefixesInFiles(t *testing.T) {
	for _, tc := range []struct {
		file, content string
		want          Prefixes
	}{
		{"kevy.toml", "feed.old_values = []", nil},
		{"kevy.toml", `feed.old_values = [""]`, Prefixes{""}},
		{"kevy.toml", `feed.old_values = ["a b", "c"]`, Prefixes{"a b", "c"}},
		{"redis.conf", `feed-old-values ""`, Prefixes{""}},
		{"redis.conf", `feed-old-values none`, nil},
		{"redis.conf", `feed-old-values "a b" c`, Prefixes{"a b", "c"}},
	} {
		path := filepath.Join(t.TempDir(), tc.file)
		if err := os.WriteFile(path, []byte(tc.content+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		args := []string{path}
		if tc.file == "kevy.toml" {
			args = []string{"--config", path}
		}
		if got := load(t, args, nil).FeedOldValues; !slices.Equal(got, tc.want) {
			t.Errorf("%s: %q", tc.content, got)
		}
	}
}

func TestEmptyOldValuesVariable(t *testing.T) {
	for value, warnings := range map[string]int{"": 1, `""`: 0, "none": 0} {
		if c := load(t, nil, []string{"KEVY_FEED_OLD_VALUES=" + value}); len(c.Warnings) != warnings {
			t.Errorf("%q: %q", value, c.Warnings)
		}
	}
}
