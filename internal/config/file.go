package config

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/BurntSushi/toml"
)

// given is a value and where it was given, for messages.
type given struct {
	key       *Key
	parameter *parameter // instead of key, if there is no such setting
	text      string
	users     []User // instead of text, for the setting user
	include   bool   // text is the value of the flag --include
	where     string // "flag --port", "environment variable KEVY_PORT", "kevy.toml:3: port"
}

// readFile reads the settings in a TOML file, in the file's order.
func readFile(path string) ([]given, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("configuration file: %w", err)
	}
	return parseFile(path, string(data))
}

// parseFile reads the settings in the text of a TOML file. path is for messages.
func parseFile(path, data string) ([]given, error) {
	root := make(map[string]any)
	meta, err := toml.Decode(data, &root)
	if err != nil {
		if perr, ok := errors.AsType[toml.ParseError](err); ok {
			return nil, fmt.Errorf("%s:%d: not valid TOML: %s", path, perr.Position.Line, explainSyntax(data, perr))
		}
		return nil, fmt.Errorf("%s: %w", path, err)
	}

	var out []given
	doc := newDocument(data)
	seen := make(map[*Key]string)
	for _, name := range meta.Keys() {
		full := strings.Join(name, ".")
		value, isTable := valueAt(root, name)
		if isTable {
			if len(name) != 1 || !slices.Contains(sections(), name[0]) {
				return nil, fmt.Errorf("%s: unknown table [%s]%s", path, full, explainTable(full))
			}
			continue
		}

		lines := doc.lines(full)
		where := place(path, lines, 0)
		k, ok := lookupFile(name)
		if !ok {
			return nil, fmt.Errorf("%s: unknown key %s%s", where, full, explainUnknown(name))
		}
		if other, twice := seen[k]; twice {
			return nil, fmt.Errorf("%s: %s is given twice, also as %s", where, full, other)
		}
		seen[k] = full

		g := given{key: k, where: where + ": " + full}
		if g.text, err = tomlText(k, value); err != nil {
			return nil, fmt.Errorf("%s: %w", g.where, err)
		}
		if k.Kind == Users {
			for i, line := range strings.Split(g.text, "\n") {
				g.users = append(g.users, UsersOf(place(path, lines, i+1), []string{line})...)
			}
		}
		out = append(out, g)
	}
	return out, nil
}

// place returns "path:line" with line number i of lines, or the last one if there are fewer.
func place(path string, lines []int, i int) string {
	if len(lines) == 0 {
		return path
	}
	return fmt.Sprintf("%s:%d", path, lines[min(i, len(lines)-1)])
}

// valueAt returns the value with a dotted name in root. isTable is true if the value is a table.
func valueAt(root map[string]any, name []string) (value any, isTable bool) {
	value = root
	for _, part := range name {
		m, ok := value.(map[string]any)
		if !ok {
			return value, false
		}
		value = m[part]
	}
	_, isTable = value.(map[string]any)
	return value, isTable
}

// fileNames returns the names of all settings in the file.
func fileNames() []string {
	var names []string
	for _, k := range Keys() {
		if !k.Fixed {
			names = append(names, k.TOML())
		}
	}
	return names
}

// sections returns the names of the file's tables.
func sections() (names []string) {
	for _, k := range Keys() {
		if k.Section != "" && !slices.Contains(names, k.Section) {
			names = append(names, k.Section)
		}
	}
	return names
}

// explainTable returns the hint about an unknown table.
func explainTable(name string) string {
	if name == "cluster" {
		return ": its settings stand above the first table, with a prefix: cluster_nodes, cluster_group"
	}
	return nearest(name, sections())
}

// lookupFile returns the setting for a name in the file. Dashes and underscores are equivalent
// there. A setting of a table may also be written with the name of its flag, in that table or above
// the first table.
func lookupFile(name []string) (*Key, bool) {
	if len(name) > 2 {
		return nil, false
	}
	last, section := strings.ReplaceAll(name[len(name)-1], "_", "-"), ""
	if len(name) == 2 {
		section = name[0]
	}
	for _, k := range Keys() {
		isLocal := last == strings.ReplaceAll(k.localName(), "_", "-") || section+"-"+last == k.Name
		isFlag := last == k.Name || slices.Contains(k.Aliases, last)
		if !k.Fixed && (k.Section == section && (isLocal || isFlag) || section == "" && isFlag) {
			return k, true
		}
	}
	return nil, false
}

// tomlText converts a TOML value into the text that Set parses.
func tomlText(k *Key, v any) (string, error) {
	switch v := v.(type) {
	case string:
		return v, nil
	case bool:
		if k.Kind == Bool || k.Kind == Enum {
			return formatBool(v), nil
		}
	case int64:
		if k.Kind == Octal && v <= 0o777 {
			return strconv.FormatInt(v, 8), nil // TOML reads 0o700 as a number, and Set parses octal digits
		}
		if k.Kind == Octal {
			return strconv.FormatInt(v, 10), nil // no mode is that large: 770 has the digits that are meant
		}
		if k.Kind != Bool && k.Kind != Enum && k.Kind != Text {
			return strconv.FormatInt(v, 10), nil
		}
	case float64:
		if k.Kind == Percentiles {
			return strconv.FormatFloat(v, 'g', -1, 64), nil
		}
	case []any:
		return tomlWords(k, v)
	case time.Time:
		if k.Kind != Text {
			return "", fmt.Errorf("a date is not a value for this key (%s)", k.Kind)
		}
	}
	if k.Secret || k.Kind == Text || k.Kind == Version {
		return "", errors.New("the value is text, and needs quotes")
	}
	return "", fmt.Errorf("%v is not a value for this key (%s)", v, k.Kind)
}

// tomlWords joins an array for the kinds that have several words.
func tomlWords(k *Key, values []any) (string, error) {
	switch k.Kind {
	case List, SaveRules, OutputBounds, Percentiles:
	case Users:
		return tomlLines(values)
	default:
		return "", fmt.Errorf("an array is not a value for this key (%s)", k.Kind)
	}
	words := make([]string, 0, len(values))
	for _, v := range values {
		switch v := v.(type) {
		case string:
			words = append(words, v)
		case int64:
			words = append(words, strconv.FormatInt(v, 10))
		case float64:
			words = append(words, strconv.FormatFloat(v, 'g', -1, 64))
		default:
			return "", fmt.Errorf("%v is not an element for this key (%s)", v, k.Kind)
		}
	}
	return k.join(words), nil
}

// tomlLines joins an array of lines.
func tomlLines(values []any) (string, error) {
	lines := make([]string, 0, len(values))
	for i, v := range values {
		line, ok := v.(string)
		if !ok || strings.ContainsAny(line, "\r\n") {
			return "", fmt.Errorf("element %d must be a string of one line: \"name rule ...\"", i+1)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n"), nil
}
