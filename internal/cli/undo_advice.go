package cli

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/history/activity"
	"github.com/kevydb/kevy/internal/history/undo"
)

// advice returns the commands that bring back what a report has left, or "" if there are none.
func (u *undoTool) advice(r *undoReply) string {
	if r.EarlierFlushes == nil {
		return u.conflictAdvice(r)
	}
	all := u.sameSpan().with("since", r.EarlierFlushes.Since)
	all.onConflict = mergeConflicts
	return u.conflictAdvice(r) + u.nextStep("undo the earlier flushes too", all)
}

// conflictAdvice returns the command that deals with the conflicts of a report. It advises to
// overwrite only when nothing else helps, because that loses later changes.
func (u *undoTool) conflictAdvice(r *undoReply) string {
	next := u.sameSpan()
	next.onConflict = mergeConflicts
	var goal string
	switch {
	case slices.ContainsFunc(r.FirstConflicts, func(p undo.Part) bool { return p.Cause == undo.CauseBusy }):
		next.onConflict, goal = u.request.onConflict, "undo the busy keys, once you have paused their writers"
	case r.oldServer || u.request.onConflict == overwriteConflicts:
		return ""
	case u.request.onlyFields != nil:
		return u.overwrittenAdvice(r)
	case r.Conflicts == 0 && r.LostInCopy > 0:
		next.onConflict = overwriteConflicts
		return u.byFieldAdvice(r) + u.nextStep("bring back the values from before the resync, and lose later ones", next)
	case r.Repairable > 0:
		return u.byFieldAdvice(r)
	case r.Conflicts == 0:
		return u.overwrittenAdvice(r)
	case r.Mergeable > r.Superseded:
		goal = "merge"
	case r.Sampled && !next.byField: // the sample has found nothing, but may have missed some keys
		next.byField, goal = true, "merge, and repair any keys in which others have only saved a bad value again"
	case r.KeptTransactions > 0 && !next.partial:
		next.partial, goal = true, "undo the rest of these transactions, and keep the later changes"
	default:
		next.onConflict, goal = overwriteConflicts, "write the former values, and lose the later changes"
	}
	return u.nextStep(goal, next)
}

// byFieldAdvice offers the undo by field, if that would repair more.
func (u *undoTool) byFieldAdvice(r *undoReply) string {
	if r.Repairable == 0 {
		return ""
	}
	next := u.sameSpan()
	next.onConflict, next.byField = mergeConflicts, true
	keys := estimated(r.Repairable, "key", r.Sampled)
	return u.nextStep("repair "+keys+" in which others have only saved a bad value again", next)
}

// overwrittenAdvice says how to check what others have overwritten. It offers no further undo,
// because the merge has marked these changes as undone.
func (u *undoTool) overwrittenAdvice(r *undoReply) string {
	if len(r.FirstOverwritten) == 0 {
		return ""
	}
	first := undo.Spread(r.FirstOverwritten, 1)[0]
	words := []string{first.Key}
	if strings.HasPrefix(first.Key, "-") {
		words = []string{"--", first.Key}
	}
	if first.DB != 0 {
		words = append([]string{"--db", strconv.Itoa(first.DB)}, words...)
	}
	if u.redis.named && !u.flags.Changed("addr") { // only kevy undo has that default
		words = append([]string{"--addr", defaultFollower}, words...)
	}
	return "To see who has overwritten such a key, and with what:\n  " + u.toolLine("history", u.server, words...) + "\n"
}

// nextStep returns a goal with its command. That never has --yes, so the user sees its plan first.
func (u *undoTool) nextStep(goal string, next undoRequest) string {
	words := next.flags()
	if u.dryRun {
		words, goal = next.flags("--dry-run"), "see the plan to "+goal
	}
	return fmt.Sprintf("To %s:\n  %s\n", goal, u.commandLine(words...))
}

// sameSpan returns a request that selects the same changes as this run, whenever it runs.
func (u *undoTool) sameSpan() undoRequest {
	q := u.request
	for name, point := range u.span {
		if point != "" {
			q = q.with(name, point)
		}
	}
	return q
}

// commandLine returns a kevy undo for a shell, with the server and the login of this run.
func (u *undoTool) commandLine(words ...string) string {
	return u.undoLine(u.server, append(words, u.redis.flags()...)...)
}

// undoLine returns a kevy undo with the tool's --addr and login.
func (t *tool) undoLine(server client.Endpoint, words ...string) string {
	return t.toolLine("undo", server, words...)
}

// toolLine returns a command with the tool's --addr and login. A password is replaced by a shell
// variable, so that it gets into no log.
func (t *tool) toolLine(name string, server client.Endpoint, words ...string) string {
	line, hadPassword := "kevy "+name, false
	if t.flags.Changed("addr") {
		addr, scheme := t.value("addr"), ""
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
		case !t.flags.Changed(f.Name):
			// The next run has the same default.
		case f.Kind == login.Secret:
			hadPassword = true
		default:
			line += " --" + f.Name + "=" + shellWord(t.value(f.Name))
		}
	}
	if hadPassword && server.Password != "" {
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
	if !activity.IsBinary(text) {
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
