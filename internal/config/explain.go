package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"github.com/kevydb/kevy/internal/base/words"
)

// This file finds the likely cause of a mistake. No explanation repeats what may be a password.

var (
	bareValue  = regexp.MustCompile(`^\s*([\w.-]+)\s*=\s*([^\s"'\[{#][^#]*?)\s*(#.*)?$`)
	redisLine  = regexp.MustCompile(`^\s*[\w-]+[ \t]+[^=:\s]`)
	colonValue = regexp.MustCompile(`^\s*([\w-]+)\s*:`)
)

const redisFileHint = " (a redis.conf is given without --config: kevy FILE)"

// explainSyntax describes a syntax error in the text of a TOML file.
func explainSyntax(text string, err toml.ParseError) string {
	lines := strings.Split(strings.TrimPrefix(text, "\ufeff"), "\n")
	above := lines[:min(max(err.Position.Line, 1), len(lines))-1]
	line := lines[len(above)]
	k, known := lookupFile(strings.Split(err.LastKey, "."))
	harmless := known && !k.Secret

	bare, colon := bareValue.FindStringSubmatch(line), colonValue.FindStringSubmatch(line)
	switch {
	case strings.Contains(text, "\x00"):
		return "the file has null bytes, as UTF-16 has: save it as UTF-8"
	case strings.Contains(strings.TrimSuffix(line, "\r"), "\r"):
		return "a line ends with CR alone: save the file with LF or CRLF line ends"
	case words.Invisible(line) != "":
		return words.Invisible(line)
	case strings.HasPrefix(err.Message, "Key '"): // a name that is given twice
		return err.Message
	case strings.ContainsAny(line, "“”‘’"):
		return `use straight quotes: "`
	case bare != nil:
		if k, ok := keyBelow(above, bare[1]); ok && !k.Secret {
			return fmt.Sprintf("the value needs quotes: %s = %q", bare[1], bare[2])
		}
		return fmt.Sprintf("the value of %s needs quotes", bare[1])
	case colon != nil:
		return fmt.Sprintf("write %s = VALUE, with = in place of the colon", colon[1])
	case redisLine.MatchString(line) && !known:
		return "expected NAME = VALUE" + redisFileHint
	case harmless || strings.HasPrefix(strings.TrimSpace(line), "["):
		return err.Message
	case !known && !strings.Contains(line, "="):
		return "expected NAME = VALUE, a [table] or a # comment"
	}
	return fmt.Sprintf(`column %d: check the quotes and commas; between double quotes, write \\ for a backslash`,
		err.Position.Col)
}

// keyBelow returns the setting that name means in the line after these lines of a TOML file.
func keyBelow(lines []string, name string) (*Key, bool) {
	for _, line := range slices.Backward(lines) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "[") {
			name = cleanKey(tableName(line)) + "." + name
			break
		}
	}
	return lookupFile(strings.Split(name, "."))
}

// explainUnknown returns the end of the message about an unknown key in a TOML file.
func explainUnknown(name []string) string {
	full, last := strings.Join(name, "."), name[len(name)-1:]
	if k, ok := Lookup(strings.ReplaceAll(last[0], "_", "-")); ok && k.Fixed {
		return " (" + k.fixed() + ")"
	}
	if _, ok := lookupFile(last); ok {
		return fmt.Sprintf("; move %s above the first table: every line after [%s] belongs to that table", last[0], name[0])
	}
	if hint := nearest(strings.ToLower(full), fileNames()); hint != "" && len(name) > 1 {
		return hint
	}

	var tables []string
	for _, section := range sections() {
		if _, ok := lookupFile([]string{section, last[0]}); ok {
			tables = append(tables, "["+section+"]")
		}
	}
	if len(tables) > 0 {
		return "; it belongs in the table " + strings.Join(tables, " or ")
	}
	return nearest(strings.ToLower(full), fileNames())
}

// plainName matches a word that looks like the name of a parameter.
var plainName = regexp.MustCompile(`^[a-z][a-z\d_.-]*$`)

// explainParameter describes a line of a redis.conf that begins with an unknown parameter. more is
// the number of words after it.
func explainParameter(word string, more int) string {
	hint := nearest(word, parameterNames())
	if at := strings.IndexAny(word, "=:"); at > 0 && slices.Contains(parameterNames(), word[:at]) {
		return fmt.Sprintf("write %s and its value with a space between them, without %q", word[:at], word[at:at+1])
	}
	switch {
	case words.Invisible(word) != "":
		return words.Invisible(word)
	case word == "include":
		return "include takes one file or pattern (one with spaces needs quotes)"
	case word == "config" || word == "redis-cli" || word == "valkey-cli":
		return "the line is a command: write only the parameter and its value"
	case !plainName.MatchString(word) || more == 0 && hint == "":
		// It may be a password whose line was broken.
		return "the first word is no parameter; a value must be on the line of its parameter"
	case strings.Contains(word, "."):
		return word + " is a parameter of a module, and kevy loads no modules: remove the line"
	}
	return "unknown parameter " + word + hint
}

// nearest returns the end of a message about an unknown name: the known name that is most like it,
// or nothing if none is.
func nearest(name string, known []string) string {
	best, least := "", min(len(name)/2+1, 4)
	for _, k := range known {
		if d := distance(name, k, least); d < least {
			best, least = k, d
		}
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf("; did you mean %s?", best)
}

// distance returns how many characters must be inserted, removed or replaced to make b out of a. It
// returns limit if they are that many or more.
func distance(a, b string, limit int) int {
	if max(len(a)-len(b), len(b)-len(a)) >= limit {
		return limit
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, diagonal+1)
		}
	}
	return min(row[len(b)], limit)
}
