package undo

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
)

// author is the user and the client name in a frame.
type author struct{ user, client string }

func authorOf(f *log.Frame) author {
	if !f.HasAuthor() {
		return author{user: "default"}
	}
	user, client := f.Author()
	return author{user, client}
}

// hasNames reports whether the request names clients or users.
func (q *Request) hasNames() bool { return len(q.Clients)+len(q.Users) > 0 }

// selects reports whether the request's names select an author.
func (q *Request) selects(a author) bool {
	return (len(q.Users) == 0 || hasName(q.Users, a.user)) && (len(q.Clients) == 0 || hasName(q.Clients, a.client))
}

func hasName(wanted []string, logged string) bool {
	return slices.ContainsFunc(wanted, func(name string) bool { return sameName(name, logged) })
}

// sameName reports whether a frame has the wanted name, or one that it matches as a glob pattern.
// Frames keep only the beginning of a long name, in whole characters.
func sameName(wanted, logged string) bool {
	shortened := len(wanted) > log.MaxName && len(logged) > log.MaxName-utf8.UTFMax
	return wanted == logged || shortened && strings.HasPrefix(wanted, logged) ||
		command.Match([]byte(wanted), []byte(logged))
}

// writers counts the changes of each author in the span of an undo.
type writers map[author]int64

// Bounds of the authors that are counted, and of those that a result lists. Some programs give each
// connection a name of its own.
const (
	mostCounted = 10_000
	mostListed  = 100
)

// add counts changes. Once there are many authors, it takes only further ones that q names.
func (w writers) add(q *Request, a author, changes int64) {
	if len(w) < mostCounted || w[a] > 0 || hasName(q.Users, a.user) || hasName(q.Clients, a.client) {
		w[a] += changes
	}
}

// explain tells in a result which of the request's names match nobody, and then who has written.
func (w writers) explain(q *Request, r *Result) {
	authors := slices.Collect(maps.Keys(w))
	for _, name := range q.Clients {
		if !slices.ContainsFunc(authors, func(a author) bool { return sameName(name, a.client) }) {
			r.UnknownNames = append(r.UnknownNames, name)
		}
	}
	for _, name := range q.Users {
		if !slices.ContainsFunc(authors, func(a author) bool { return sameName(name, a.user) }) {
			r.UnknownNames = append(r.UnknownNames, name)
		}
	}
	if len(r.UnknownNames) == 0 {
		return
	}

	slices.SortFunc(authors, func(a, b author) int {
		return cmp.Or(cmp.Compare(w[b], w[a]), strings.Compare(a.user, b.user), strings.Compare(a.client, b.client))
	})
	for _, a := range authors[:min(len(authors), mostListed)] {
		r.Writers = append(r.Writers, Writer{a.user, a.client, w[a]})
	}
}
