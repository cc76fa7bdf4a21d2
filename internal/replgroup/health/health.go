// Package health has the words in which nodes and tools say how a replica group or a cluster is:
// whether it takes writes, and what is wrong. Package replgroup measures a group, and package
// overview adds up the groups of a cluster.
package health

import (
	"fmt"
	"slices"
	"strings"
)

// Writes says whether a write would be acknowledged now.
type Writes string

// The values of Writes.
const (
	Yes     Writes = "yes"
	No      Writes = "no"
	Unknown Writes = "unknown" // the primary can't be asked
)

// And returns whether two sets of slots both take writes.
func (w Writes) And(other Writes) Writes {
	if w == Yes || other == No {
		return other
	}
	return w
}

// Problem is one thing that is wrong.
type Problem struct {
	Code  Code   `json:"code"`
	Text  string `json:"text"`            // what is wrong and what to do
	Node  string `json:"node,omitempty"`  // the address of the node that the problem is about
	Group string `json:"group,omitempty"` // in the problems of a cluster
	// Commands mend the problem if its cause can't be removed. They are lines for a shell that need no
	// quotes, in the order in which to run them. A command that can lose data shows a plan and asks.
	Commands []string `json:"commands,omitempty"`
}

// Problemf returns a problem with a formatted text.
func Problemf(code Code, format string, args ...any) Problem {
	return Problem{Code: code, Text: fmt.Sprintf(format, args...)}
}

// At returns p as a problem of the node at addr.
func (p Problem) At(addr string) Problem {
	p.Node = addr
	return p
}

// Mend returns p with the commands that mend it. It leaves out empty ones.
func (p Problem) Mend(commands ...string) Problem {
	p.Commands = slices.DeleteFunc(commands, func(c string) bool { return c == "" })
	return p
}

// Tool returns the line that runs kevy cluster on the node at addr. Names come from other nodes, so
// Tool returns "" if a shell would take a word for more than text.
func Tool(addr string, args ...string) string {
	words := slices.Concat([]string{"kevy", "cluster"}, args, []string{"--addr", addr})
	special := func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("-_.:[]%", r)
	}
	if slices.ContainsFunc(words, func(w string) bool { return w == "" || strings.ContainsFunc(w, special) }) {
		return ""
	}
	return strings.Join(words, " ")
}

// List has problems, the one to mend first at its head. Only Add may change a List.
type List struct {
	Problems []string  `json:"problems"`        // the texts of Details
	Details  []Problem `json:"problem_details"` // an older node sends none
}

// ListOf returns a list of problems. Its slices are not nil, for the JSON.
func ListOf(problems ...Problem) List {
	return List{Texts(problems), append([]Problem{}, problems...)}
}

// Add appends problems.
func (l *List) Add(problems ...Problem) {
	l.Problems, l.Details = append(l.Problems, Texts(problems)...), append(l.Details, problems...)
}

// Has reports whether a problem has the given code.
func (l *List) Has(code Code) bool {
	return slices.ContainsFunc(l.Details, func(p Problem) bool { return p.Code == code })
}

// Codes returns the codes of the problems, sorted and each once.
func (l *List) Codes() (codes []string) {
	for i := range l.Details {
		codes = append(codes, string(l.Details[i].Code))
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// Texts returns the text of each problem.
func Texts(problems []Problem) []string {
	texts := make([]string, len(problems))
	for i := range problems {
		texts[i] = problems[i].Text
	}
	return texts
}
