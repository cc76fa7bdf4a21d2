package cli

import (
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/history/undo/rules"
)

const notJSONNote = `The value of %s is no JSON object, so it is one part: it goes back as a whole, or not at all.
To repair one field of such a value, as in a session of Django, Rails or PHP, read the former value
with PAST.AT, and let your application decode both.
`

// paths shows what the selected changes have done to each field, so that the wrong one stands out.
func (t *undoText) paths() {
	if len(t.Paths) > 0 {
		t.WriteString("\nThe selected changes, by path:\n")
		t.table(len(t.Paths), int64(len(t.Paths)), func(i int) string {
			p, values := &t.Paths[i], &undoPart{Path: t.Paths[i].Path}
			line := fmt.Sprintf("%s\t%s\t%s -> %s", p.Path, estimated(p.Keys, "key", t.PathsSampled),
				values.text(p.From), values.text(p.To))
			if !p.Same {
				line += ", and other values"
			}
			return line
		})
	}
	if t.NotJSON > 0 {
		t.printf("\n"+notJSONNote, estimated(t.NotJSON, "key", t.PathsSampled))
	}
}

// suspectPath guesses the path that a wrong line has spoiled. Such a line tends to write one value
// everywhere, often an empty one, while timestamps and stocks differ. REQUIRES: there are paths.
func suspectPath(paths []undo.PathCount) string {
	suspicion := func(p undo.PathCount) (n int) {
		if p.Same {
			n += 2
		}
		if p.To == nil || slices.Contains([]string{"", `""`, "0", "null", "undefined", "NaN", "[]", "{}"}, *p.To) {
			n++
		}
		return n
	}
	return slices.MaxFunc(paths, func(a, b undo.PathCount) int { return suspicion(a) - suspicion(b) }).Path
}

// onlyField returns the request for one path of the same changes.
func (u *undoTool) onlyField(path string) undoRequest {
	next := u.sameSpan()
	next.onlyFields = []string{path}
	return next
}

// pathAdvice offers the undo of one path of a plan.
func (u *undoTool) pathAdvice(r *undoReply) string {
	if len(r.Paths) == 0 || u.request.onlyFields != nil || u.request.options["id"] != "" {
		return ""
	}
	return u.nextStep("repair only one path, and keep the other work of these changes", u.onlyField(suspectPath(r.Paths)))
}

// guessedPath follows a command with a path, because kevy can't know which of several is wrong.
const guessedPath = "That path is a guess: name the one that went wrong.\n"

// unrepairedAdvice says how to deal with what an undo has not repaired. A dry run for a path
// ignores earlier undos, so it can list the unrepaired keys later too.
func (u *undoTool) unrepairedAdvice(r *undoReply) string {
	if r.Outlived > 0 && len(u.paths) > 0 {
		const goal = "repair one path in the keys that have outlived their former TTL"
		isOutlived := func(p undo.Part) bool { return p.Cause == rules.CauseOutlived && p.FullPath() != "" }
		if i := slices.IndexFunc(r.FirstOverwritten, isOutlived); i >= 0 {
			return u.nextStep(goal, u.onlyField(r.FirstOverwritten[i].FullPath())) + guessedPath
		}
		return u.nextStep(goal, u.onlyField(suspectPath(u.paths))) + guessedPath
	}

	list := u.sameSpan()
	if list.onlyFields == nil {
		isStillBad := func(p undo.Part) bool { return p.Cause == rules.CauseStillBad && p.FullPath() != "" }
		if i := slices.IndexFunc(r.FirstOverwritten, isStillBad); i >= 0 {
			list = u.onlyField(r.FirstOverwritten[i].FullPath())
		} else if len(u.paths) > 0 {
			list = u.onlyField(suspectPath(u.paths))
		}
	}
	if list.onlyFields == nil || r.Overwritten <= mostListed {
		return ""
	}
	return "To list all that stay at one path:\n  " + u.commandLine(list.flags("--dry-run", "--json")...) + "\n"
}
