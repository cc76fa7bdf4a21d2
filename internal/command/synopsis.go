package command

import (
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
)

// binder reads a command line with the arguments of the command's documentation. It finds out which
// words are the values of which argument.
type binder struct {
	words []string
	// partial allows that words at the end are missing. An argument without a word then has the
	// value *, which stands for anything.
	partial bool
	bound   []boundWord
}

// boundWord is the value of an argument. For an argument that is only a word, such as NX, that word
// is the value.
type boundWord struct {
	name, value string
	at          int  // the word's position
	isToken     bool // the argument is only a word
}

// bind returns the values of the arguments in words, by their names and in their order. ok is false
// if the words don't fit the arguments.
func bind(args []argDoc, words []string) (values map[string][][]byte, bound []boundWord, ok bool) {
	b := binder{words: words}
	end := func(at int) bool { return at == len(words) }
	if ok = b.list(args, 0, end); !ok {
		b = binder{words: words, partial: true}
		ok = b.list(args, 0, end)
	}
	values = map[string][][]byte{}
	for _, w := range b.bound {
		values[w.name] = append(values[w.name], []byte(w.value))
	}
	return values, b.bound, ok
}

// list reads arguments from the word number at on, and calls then with the number of the word after
// them. If then returns false, list tries another reading. It returns false if there is none. The
// other methods do the same.
func (b *binder) list(args []argDoc, at int, then func(at int) bool) bool {
	if len(args) == 0 {
		return then(at)
	}
	if !args[0].Optional {
		return b.repeated(&args[0], at, func(at int) bool { return b.list(args[1:], at, then) })
	}

	// People write options in any order.
	n := 1
	for n < len(args) && args[n].Optional {
		n++
	}
	for i := 0; i < n && at < len(b.words); i++ {
		others := make([]argDoc, 0, len(args)-1)
		others = append(append(others, args[:i]...), args[i+1:]...)
		if b.repeated(&args[i], at, func(next int) bool { return next > at && b.list(others, next, then) }) {
			return true
		}
	}
	return b.list(args[n:], at, then)
}

// repeated reads an argument as often as the line has it. A number before it, such as numkeys, says
// how often that is.
func (b *binder) repeated(a *argDoc, at int, then func(at int) bool) bool {
	if !a.Multiple {
		return b.one(a, at, then)
	}
	if a.Token != "" && !a.MultipleToken { // KEYS key key
		once, each := *a, *a
		once.Multiple, once.Type, once.Arguments = false, "block", []argDoc{each}
		once.Arguments[0].Token = ""
		return b.one(&once, at, then)
	}
	first := a
	if a.Type == "block" {
		first = &a.Arguments[0]
	}
	if n := len(b.bound); n > 0 && b.bound[n-1].name == "num"+first.Name+"s" {
		if count, err := strconv.Atoi(b.bound[n-1].value); err == nil {
			return count > 0 && b.times(a, count, at, then)
		}
	}
	return b.times(a, -1, at, then)
}

// times reads an argument n times, or with n = -1 as often as possible.
func (b *binder) times(a *argDoc, n, at int, then func(at int) bool) bool {
	return b.one(a, at, func(next int) bool {
		more := n != 1 && next > at && next < len(b.words)
		if more && b.times(a, max(n-1, -1), next, then) {
			return true
		}
		return (n <= 1 || b.partial && next == len(b.words)) && then(next)
	})
}

// one reads an argument once.
func (b *binder) one(a *argDoc, at int, then func(at int) bool) bool {
	missing := at == len(b.words)
	if missing && !b.partial {
		return false
	}

	if a.Type == "pure-token" {
		if missing {
			return then(at)
		}
		return ascii.EqualFold(b.words[at], a.Token) && b.keep(a, at, then)
	}
	if a.Token != "" && !missing {
		if !ascii.EqualFold(b.words[at], a.Token) {
			return false
		}
		if at++; at == len(b.words) && !b.partial {
			return false
		}
		missing = at == len(b.words)
	}

	switch a.Type {
	case "block":
		return b.list(a.Arguments, at, then)
	case "oneof":
		for i := range a.Arguments {
			if !missing && b.repeated(&a.Arguments[i], at, then) {
				return true
			}
		}
		return missing && then(at)
	}
	if a.Name == "timeout" && !missing { // BLPOP key key timeout: a key is no timeout
		if _, err := strconv.ParseFloat(b.words[at], 64); err != nil && !strings.ContainsAny(b.words[at], "*?[") {
			return false
		}
	}
	return b.keep(a, at, then)
}

// keep takes the word number at as the value of an argument.
func (b *binder) keep(a *argDoc, at int, then func(at int) bool) bool {
	n, value, next := len(b.bound), "*", at
	if at < len(b.words) {
		value, next = b.words[at], at+1
	}
	b.bound = append(b.bound, boundWord{a.Name, value, at, a.Type == "pure-token"})
	if then(next) {
		return true
	}
	b.bound = b.bound[:n]
	return false
}
