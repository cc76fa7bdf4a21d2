package config

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/safefile"
)

// Rewrite updates the file from which c was read, for CONFIG REWRITE. It replaces changed values in
// place. It adds settings that are not in the file and do not have their default. Comments, order
// and everything else stay. The file is replaced atomically.
func (c *Config) Rewrite() error {
	old, err := os.ReadFile(c.File)
	if err != nil {
		return err
	}
	stored, err := c.withoutFilePassword()
	if err != nil {
		return err
	}
	rewritten := stored.rewritten
	if c.RedisFile {
		rewritten = stored.rewrittenRedis
	}
	text, err := rewritten(string(old))
	if err != nil {
		return err
	}
	if stored.addsSecret(string(old), text) {
		return safefile.ReplaceSecret(c.File, []byte(text))
	}
	return safefile.Replace(c.File, []byte(text))
}

// rewritten returns the updated text for a file with the text old.
func (c *Config) rewritten(old string) (string, error) {
	current, err := parseFile(c.File, old)
	if err != nil {
		return "", err
	}
	d := newDocument(old)
	inFile := make(map[*Key]bool)
	for _, g := range current {
		inFile[g.key] = true
		was := Default()
		if err := was.Set(g.key, g.text); err != nil || was.text(g.key) != c.text(g.key) {
			d.replace(g.key, c.tomlValue(g.key))
		}
	}

	for _, k := range Keys() {
		if !k.Fixed && !inFile[k] && c.differs(Default(), k) {
			d.add(k, c.tomlValue(k))
		}
	}
	text := d.String()
	return text, c.agrees(text)
}

// agrees checks that a file with this text gives exactly the values of c. If a setting cannot be
// rewritten correctly, the file must not be changed.
func (c *Config) agrees(text string) error {
	values, err := parseFile(c.File, text)
	if err != nil {
		return fmt.Errorf("rewritten file does not parse: %w", err)
	}
	got := Default()
	for _, g := range values {
		if err := got.Set(g.key, g.text); err != nil {
			return fmt.Errorf("%s: %w", g.where, err)
		}
	}
	for _, k := range Keys() {
		if got.text(k) != c.text(k) {
			return fmt.Errorf("cannot rewrite %s in place; change it by hand to %s", k.TOML(), c.tomlValue(k))
		}
	}
	return nil
}

// tomlValue returns the value of k in TOML syntax.
func (c *Config) tomlValue(k *Key) string {
	v := c.text(k)
	switch k.Kind {
	case Bool:
		return strconv.FormatBool(v == "yes")
	case Int, Size:
		return v
	case Octal:
		return "0o" + v
	case Users:
		return tomlArray(userLines(c.Users))
	default:
		return quoteTOML(v)
	}
}

// tomlArray returns a TOML array with one string on each line.
func tomlArray(lines []string) string {
	if len(lines) == 0 {
		return "[]"
	}
	var b strings.Builder
	b.WriteString("[\n")
	for _, line := range lines {
		b.WriteString("  " + quoteTOML(line) + ",\n")
	}
	b.WriteByte(']')
	return b.String()
}

// quoteTOML returns s as a quoted TOML string. TOML allows only UTF-8.
func quoteTOML(s string) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b.WriteByte('\\')
			b.WriteRune(r)
		case r < ' ' || r == 0x7f:
			fmt.Fprintf(&b, `\u%04X`, r)
		default:
			b.WriteRune(r)
		}
	}
	b.WriteByte('"')
	return b.String()
}
