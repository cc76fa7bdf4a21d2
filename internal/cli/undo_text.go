package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/history/undo/rules"
)

// mostListed is the number of lines at which a list ends.
const mostListed = 20

const notReplayedNote = `If your application deleted one of these keys while it was missing, delete it again:
that DEL found nothing, so it is not in the log.
`

const byFieldNote = `kevy can't know whether a client has saved a bad value on purpose, or has computed another field
from it. The first is repaired too, and the second stays.
`

const counterNote = `If such a counter numbers your records, new records have got the numbers of old ones.
No undo repairs that. Then stop the writers first.
`

const oldServerNote = `The server is an older version of kevy. It can't merge, it takes no patterns for names,
and it may undo a transaction in part.
`

// undoText is the plan or the result of an undo as text for people.
type undoText struct {
	bytes.Buffer
	*undoReply
}

func (t *undoText) printf(format string, args ...any) { fmt.Fprintf(t, format, args...) }

// planText describes a dry run. last says that the tool ends with it.
func (u *undoTool) planText(plan undoAnswer, last bool) []byte {
	t := &undoText{undoReply: plan.report()}
	t.WriteString(plan.heading(true))
	t.unknownNames()
	t.selected()
	if t.Keys == 0 {
		t.WriteString("\nNo key has to change.\n")
	} else {
		t.printf("\n%s will change:\n", counted(t.Keys, "key"))
		t.parts(t.FirstKeys, t.Keys, func(p *undoPart) string {
			if u.request.onConflict == mergeConflicts {
				return p.text(p.Found) + " -> " + p.text(p.Merged)
			}
			return p.text(p.Found) + " -> " + p.text(p.Former)
		})
	}
	t.prefixes()
	t.paths()
	t.remarks(u.request.onConflict)
	t.toEvict()
	if t.oldServer {
		t.WriteString("\n" + oldServerNote)
	} else if t.Returned > 0 {
		t.WriteString("\n" + notReplayedNote)
	}
	if u.request.mergesByField() && t.Keys > 0 {
		t.WriteString("\n" + byFieldNote)
	}
	t.overwrittenAndCollisions()
	t.conflicts()
	t.WriteString(u.leftText(t.undoReply))
	t.earlierFlushes()
	if last || !u.yes || u.redis.lacksFlag() {
		t.WriteString(u.pathAdvice(t.undoReply))
	}
	if last || u.redis.lacksFlag() {
		t.WriteString(u.advice(t.undoReply))
	} else if !u.yes {
		t.WriteString(u.byFieldAdvice(t.undoReply))
	}
	if last && u.redis.lacksFlag() && t.Keys > 0 {
		t.printf("\n%s\n", u.writeToAdvice())
	}
	return t.Bytes()
}

// resultText describes an undo that has run. It ends with what is left to do.
func (u *undoTool) resultText(result undoAnswer) []byte {
	t := &undoText{undoReply: result.report()}
	t.printf("\n%sChanged %s, with %s.\n", result.heading(false), counted(t.Keys, "key"), counted(t.Conflicts, "conflict"))
	if t.Keys > 0 {
		back := []string{"--id", t.ID}
		if u.request.mergesByField() {
			back = append(back, "--by-field") // the application will save the repaired values again too
		}
		t.printf("To take this back: %s\n", u.commandLine(back...))
	}
	if u.request.evict {
		t.evicted()
	} else if t.Evicted > 0 {
		t.printf("Redis has evicted %s meanwhile, because it is at its maxmemory.\n", counted(t.Evicted, "key"))
	}
	if t.Collisions > 0 {
		t.printf("Check %s: the application had gone on without the lost data.\n", counted(t.Collisions, "collision"))
	}
	if t.Overwritten > 0 {
		t.printf("\nNot repaired: %s.\n", counted(t.Overwritten, "change"))
		t.overwritten()
		t.WriteString(u.unrepairedAdvice(t.undoReply))
	}
	t.conflicts()
	t.earlierFlushes()
	t.WriteString(u.advice(t.undoReply))
	return t.Bytes()
}

// selected says whose changes the undo takes back.
func (t *undoText) selected() {
	if len(t.Selected) == 0 {
		return
	}
	t.WriteString("\nSelected:\n")
	t.table(len(t.Selected), int64(len(t.Selected)), func(i int) string {
		s := &t.Selected[i]
		line := fmt.Sprintf("%s %s\t%s", withCommas(s.Changes), cmp.Or(s.Command, "changed"),
			writerText(s.Address, s.User, s.Client))
		if s.Connections > 1 {
			line += ", " + withCommas(s.Connections) + " connections"
		}
		if s.WroteMore {
			line += ", which also made other changes"
		}
		return line
	})
}

// earlierFlushes warns that the newest flush is not the only one.
func (t *undoText) earlierFlushes() {
	if f := t.EarlierFlushes; f != nil {
		t.printf("\nThis is only the newest flush. With the earlier flushes since %s, the undo changes %s.\n",
			f.Since, counted(f.Keys, "key"))
	}
	if t.flushesUnknown != nil {
		t.printf("\nThis is only the newest flush, and the search for earlier flushes has failed: %v\n", t.flushesUnknown)
	}
}

// unknownNames names the clients and users that wrote nothing, and those that did write.
func (t *undoText) unknownNames() {
	if len(t.UnknownNames) == 0 {
		return
	}
	t.WriteString("\n")
	for _, name := range t.UnknownNames {
		t.printf("%q wrote nothing in this span.\n", name)
	}
	if len(t.Writers) > 0 {
		t.WriteString("These did write:\n")
	}
	t.table(len(t.Writers), int64(len(t.Writers)), func(i int) string {
		w, client := t.Writers[i], "no client name"
		if w.Client != "" {
			client = "client " + strconv.Quote(w.Client)
		}
		return fmt.Sprintf("%s\tuser %q\t%s\t%s", client, cmp.Or(w.User, "default"), counted(w.Changes, "change"), w.Address)
	})
}

// prefixes counts the keys and conflicts of each prefix, the largest first.
func (t *undoText) prefixes() {
	if len(t.Prefixes) == 0 {
		return
	}
	list := slices.SortedStableFunc(slices.Values(t.Prefixes), func(a, b undo.PrefixCount) int {
		return cmp.Compare(b.Keys+b.Conflicts, a.Keys+a.Conflicts)
	})
	t.WriteString("\nBy prefix:\n")
	t.table(len(list), int64(len(list)), func(i int) string {
		name := strconv.Quote(list[i].Prefix)
		switch list[i].Prefix {
		case "":
			name = "(none)"
		case "*":
			name = "(others)"
		}
		return fmt.Sprintf("%s\t%s\t%s", name, counted(list[i].Keys, "key"), counted(list[i].Conflicts, "conflict"))
	})
}

// remarks has a line for each number of the report that is not 0.
func (t *undoText) remarks(onConflict string) {
	gap := "\n"
	remark := func(n int64, noun, format string) {
		if n > 0 {
			t.printf(gap+format+"\n", counted(n, noun))
			gap = ""
		}
	}
	remark(t.Resolved, "conflict", "--on-conflict "+onConflict+" resolves %s.")
	remark(t.Expired, "key", "The former TTL of %s has passed. The undo deletes such keys.")
	remark(t.KeptTransactions, "transaction",
		"The undo leaves %s whole, because later changes have touched a part. --partial undoes the other parts.")
	remark(t.CutTransactions, "transaction", "The selection cuts through %s. Only the selected changes are undone.")
}

// overwrittenAndCollisions lists what a person has to check after a merge.
func (t *undoText) overwrittenAndCollisions() {
	if t.Overwritten > 0 {
		t.printf("\n%s that the undo can't repair:\n", counted(t.Overwritten, "change"))
		t.overwritten()
	}
	if t.Collisions > 0 {
		t.printf("\n%s to check, where the application has gone on without the lost data:\n",
			counted(t.Collisions, "collision"))
		t.parts(t.FirstCollisions, t.Collisions, func(p *undoPart) string { return p.nowAndBefore() + p.reason() })
	}
	if slices.ContainsFunc(t.FirstCollisions, func(p undo.Part) bool { return p.Cause == rules.CauseCounter }) {
		t.WriteString(counterNote)
	}
}

// overwritten lists what a merge does not repair, each with the value that the merge leaves.
func (t *undoText) overwritten() {
	t.parts(undo.Spread(t.FirstOverwritten, mostListed), t.Overwritten, func(p *undoPart) string {
		if p.Cause == rules.CauseNotJSON {
			return p.text(p.Merged) + p.reason()
		}
		return p.text(p.Merged) + ", was " + p.text(p.Former) + cmp.Or(p.reason(), "; somebody else has changed it since")
	})
}

// conflicts lists the conflicts, each with what a merge would give or why it stays.
func (t *undoText) conflicts() {
	if t.Conflicts == 0 {
		return
	}
	t.printf("\n%s, where later changes stay:\n", counted(t.Conflicts, "conflict"))
	t.parts(t.FirstConflicts, t.Conflicts, func(p *undoPart) string {
		if p.Mergeable {
			return p.nowAndBefore() + "; a merge gives " + p.text(p.Merged)
		}
		return p.nowAndBefore() + p.reason()
	})
	if t.Conflicts > mostListed && !t.oldServer {
		t.WriteString("--json --dry-run lists every conflict.\n")
	}
	if t.Mergeable > t.Superseded {
		t.printf("A merge resolves %d of %s.\n", t.Mergeable-t.Superseded, counted(t.Conflicts, "conflict"))
	}
	if t.Superseded > 0 {
		t.printf("A merge leaves %s that others have overwritten.\n", counted(t.Superseded, "value"))
	}
}

// parts writes a line for each part, which ends with its values. The whole list has at least total
// parts.
func (t *undoText) parts(parts []undo.Part, total int64, values func(*undoPart) string) {
	t.table(len(parts), total, func(i int) string {
		p := (*undoPart)(&parts[i])
		what := p.Kind
		if p.Kind == "field" || p.Kind == "member" {
			what += " " + strconv.Quote(p.Name)
		}
		return fmt.Sprintf("db %d\t%q\t%s\t%s", p.DB, p.Key, strings.TrimSpace(what+" "+p.Path), values(p))
	})
}

// table writes the first of n known rows, whose columns are separated by tabs. total is the least
// number of all rows.
func (t *undoText) table(n int, total int64, row func(i int) string) {
	shown := min(n, mostListed)
	for _, line := range aligned(shown, row) {
		t.printf("  %s\n", line)
	}
	if shown == mostListed || total > int64(shown) {
		t.printf("  (the first %d)\n", shown)
	}
}

// undoPart is a part of a key that can be printed.
type undoPart undo.Part

// text returns one of the part's values as it is shown.
func (p *undoPart) text(value *string) string {
	switch {
	case value == nil:
		return "(none)"
	case p.Kind == "member" && *value == "":
		return "(present)"
	case p.Path != "" && *value != "":
		return printable(*value) // JSON has its own quotes
	}
	return strconv.Quote(*value)
}

func (p *undoPart) nowAndBefore() string { return p.text(p.Found) + ", was " + p.text(p.Former) }

// reason returns the server's explanation, to be appended to the values.
func (p *undoPart) reason() string {
	if p.Detail == "" {
		return ""
	}
	return "; " + strings.Map(func(r rune) rune { // it may name a key
		if !strconv.IsPrint(r) {
			return '?'
		}
		return r
	}, p.Detail)
}

// estimated is counted for a number that may come from a sample.
func estimated(n int64, noun string, sampled bool) string {
	if sampled {
		return "about " + counted(n, noun)
	}
	return counted(n, noun)
}

// counted returns a number with a noun in the singular or plural.
func counted(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
