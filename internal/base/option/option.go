// Package option reads the options of a command by a table.
//
//	var grammar = option.New("LIMIT offset count", "ASC", "DESC")
//
//	r := grammar.Read(args)
//	for r.Next() {
//		if r.Word == "LIMIT" { ... r.Values ... }
//	}
//	descending := r.Has("DESC")
//
// Options are read from left to right, so a caller that checks their values reports the first
// mistake. Reading stops at a word that is unknown, lacks its values, or is excluded by an earlier
// one. What the rest means is up to the command: a syntax error, or the members of ZADD.
package option

import (
	"math/bits"
	"slices"
	"strings"
)

// Grammar is a table of up to 32 options. Unless it says otherwise, they may come in any order and
// any number of times.
type Grammar []row

type row struct {
	word     string
	values   int
	excluded set // by these earlier options
}

// set has a bit for each row of a grammar.
type set uint32

// New returns a grammar. Each form is a keyword of capital letters, and a name for each value.
func New(forms ...string) Grammar { return Grammar{}.With(forms...) }

// With returns a grammar with more options.
func (g Grammar) With(forms ...string) Grammar {
	g = slices.Clone(g)
	for _, form := range forms {
		words := strings.Fields(form)
		g = append(g, row{word: words[0], values: len(words) - 1})
	}
	return g
}

// Once returns a grammar that allows one of the keywords, one time.
func (g Grammar) Once(words ...string) Grammar { return g.exclusive(words, false) }

// Either returns a grammar that allows one of the keywords, which may be repeated.
func (g Grammar) Either(words ...string) Grammar { return g.exclusive(words, true) }

func (g Grammar) exclusive(words []string, repeatable bool) Grammar {
	g = slices.Clone(g)
	for _, word := range words {
		for _, other := range words {
			if other != word || !repeatable {
				g[g.index(word)].excluded |= 1 << g.index(other)
			}
		}
	}
	return g
}

func (g Grammar) index(word string) int {
	return slices.IndexFunc(g, func(r row) bool { return r.word == word })
}

// Reader goes through the options of one request. It allocates nothing.
type Reader struct {
	Word   string   // the current option, as the grammar spells it
	Values [][]byte // its values
	Rest   [][]byte // the arguments after it

	grammar Grammar
	seen    set
}

// Read returns a reader that stands before the first argument.
func (g Grammar) Read(args [][]byte) Reader { return Reader{Rest: args, grammar: g} }

// Next takes the next option, and reports whether there was one.
func (r *Reader) Next() bool {
	if len(r.Rest) == 0 || len(r.Rest[0]) == 0 || r.Rest[0][0] < 'A' { // such as a score, or the * of XADD
		return false
	}
	word := r.Rest[0]
	for i := range r.grammar {
		o := &r.grammar[i]
		if spells(word, o.word) && o.values < len(r.Rest) && r.seen&o.excluded == 0 {
			r.Word = o.word
			r.Values, r.Rest = r.Rest[1:1+o.values], r.Rest[1+o.values:]
			r.seen |= 1 << i
			return true
		}
	}
	return false
}

// Extend adds the next n arguments to the current option, for one whose first value says how long
// it is.
func (r *Reader) Extend(n int) { r.Values, r.Rest = r.Values[:len(r.Values)+n], r.Rest[n:] }

// Has reports whether an option has been read.
func (r *Reader) Has(word string) bool {
	for seen := r.seen; seen != 0; seen &= seen - 1 {
		if r.grammar[bits.TrailingZeros32(uint32(seen))].word == word {
			return true
		}
	}
	return false
}

// spells reports whether an argument is a keyword, in either case.
func spells(arg []byte, word string) bool {
	if len(arg) != len(word) {
		return false
	}
	for i, c := range arg {
		if c&^('a'-'A') != word[i] {
			return false
		}
	}
	return true
}
