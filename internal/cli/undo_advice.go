package cli

import (
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/kevydb/kevy/internal/client/login"
)

// advice returns the command that deals with the conflicts of a report, or "" if there is none.
func (u *undoTool) advice(r *undoReply) string {
	if r.Conflicts == 0 || r.oldServer || u.request.onConflict == overwriteConflicts {
		return ""
	}
	choice, goal := mergeConflicts, "merge"
	if r.Mergeable == 0 {
		choice, goal = overwriteConflicts, "write the former values, and lose the later changes"
	}
	if u.dryRun {
		goal = "see the plan to " + goal
	}
	return fmt.Sprintf("To %s:\n  %s\n", goal, u.sameChanges(choice))
}

// sameChanges returns a command line that selects the same changes as this run, whenever it runs.
// It never has --yes, so the user sees its plan first.
func (u *undoTool) sameChanges(onConflict string) string {
	var words []string
	for _, f := range undoFilters {
		name := f[0]
		if point := u.span[name]; point != "" {
			words = append(words, "--"+name, point)
		} else if value, given := u.request.options[name]; given {
			words = append(words, "--"+name, value)
		}
	}
	for _, name := range u.request.clients {
		words = append(words, "--client", name)
	}
	for _, name := range u.request.users {
		words = append(words, "--user", name)
	}
	if u.request.partial {
		words = append(words, "--partial")
	}
	if u.dryRun { // the server may be a replica
		words = append(words, "--dry-run")
	}
	return u.commandLine(append(words, "--on-conflict", onConflict)...)
}

// commandLine returns a kevy undo for a shell, with the server and the login of this run. A
// password is replaced by a shell variable, so that it gets into no log.
func (u *undoTool) commandLine(words ...string) string {
	line, hadPassword := u.name, false
	if u.flags.Changed("addr") {
		addr, scheme := u.value("addr"), ""
		if !login.IsURL(addr) {
			scheme = "redis://" // :PASSWORD@HOST is an address too
		}
		if parsed, err := url.Parse(scheme + addr); err == nil && parsed.User != nil {
			_, hadPassword = parsed.User.Password()
			if parsed.User = url.User(parsed.User.Username()); parsed.User.Username() == "" {
				parsed.User = nil
			}
			addr = strings.TrimPrefix(parsed.String(), scheme)
		}
		line += " --addr " + shellWord(addr)
	}
	for _, f := range login.Flags {
		switch {
		case !u.flags.Changed(f.Name):
			// The next run has the same default.
		case f.Kind == login.Secret:
			hadPassword = true
		default:
			line += " --" + f.Name + "=" + shellWord(u.value(f.Name))
		}
	}
	if hadPassword && u.server.Password != "" {
		line += ` --password "${PASSWORD:?}"`
	}
	for _, word := range words {
		line += " " + shellWord(word)
	}
	return line
}

var plainWord = regexp.MustCompile(`^[\w@%+:,./-]+$`)

// shellWord quotes a text for a shell. Characters that a terminal would not show are escaped within
// $'...', as bash and zsh read it.
func shellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	if utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	quoted := []byte("$'")
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' || c == '!' {
			quoted = fmt.Appendf(quoted, `\%03o`, c)
		} else {
			quoted = append(quoted, c)
		}
	}
	return string(quoted) + "'"
}
