package state

import (
	"bytes"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/log/effect"
)

// Library is a library of functions (FUNCTION LOAD). Code is its whole code, including the header
// line.
type Library struct{ Name, Code string }

// Libraries is an immutable set of libraries, by name. A fold makes a new set. So comparing
// pointers shows whether something changed, and a view keeps the set of its time.
type Libraries struct{ list []Library }

// List returns the libraries in the order of their names. The slice is read-only.
func (l *Libraries) List() []Library {
	if l == nil {
		return nil
	}
	return l.list
}

// find returns the position of the library with this name, or where it would be inserted.
func (l *Libraries) find(name string) (at int, ok bool) {
	return slices.BinarySearchFunc(l.List(), name, func(x Library, n string) int { return strings.Compare(x.Name, n) })
}

// Libraries returns the present set of libraries. Only shard 0 has any. Libraries are not keys:
// they are not in the digest, have no deadline, and FLUSHALL keeps them.
func (ks *Keyspace) Libraries() *Libraries { return ks.libs }

// RebuildLibraries calls f with the effects that create the libraries on an empty keyspace, until f
// returns false.
func (l *Libraries) RebuildLibraries(f func(*effect.Effect) bool) bool {
	for _, x := range l.List() {
		e := effect.Effect{Op: effect.Function, Args: [][]byte{[]byte("LOAD"), []byte("REPLACE"), []byte(x.Code)}}
		if !f(&e) {
			return false
		}
	}
	return true
}

// foldFunction folds FUNCTION LOAD REPLACE code, FUNCTION DELETE name and FUNCTION FLUSH.
func (ks *Keyspace) foldFunction(e *effect.Effect) (Change, error) {
	a := e.Args
	switch {
	case len(a) == 3 && isWord(a[0], "LOAD") && isWord(a[1], "REPLACE"):
		name, ok := LibraryName(a[2])
		if !ok || len(a[2]) > MaxValue {
			return Change{}, fail(e, "library")
		}
		ks.libs = ks.libs.with(Library{Name: name, Code: string(a[2])})
	case len(a) == 2 && isWord(a[0], "DELETE"):
		ks.libs = ks.libs.without(string(a[1]))
	case len(a) == 1 && isWord(a[0], "FLUSH"):
		ks.libs = nil
	default:
		return Change{}, fail(e, "subcommand")
	}
	return Change{}, nil
}

func isWord(b []byte, word string) bool { return strings.EqualFold(string(b), word) }

func (l *Libraries) with(x Library) *Libraries {
	list := slices.Clone(l.List())
	at, ok := l.find(x.Name)
	if ok {
		list[at] = x
	} else {
		list = slices.Insert(list, at, x)
	}
	return &Libraries{list}
}

func (l *Libraries) without(name string) *Libraries {
	at, ok := l.find(name)
	if !ok {
		return l
	}
	return &Libraries{slices.Delete(slices.Clone(l.list), at, at+1)}
}

// LibraryName finds the name in a library's header line, such as "#!lua name=mylib". Words of the
// line may be quoted.
func LibraryName(code []byte) (name string, ok bool) {
	end := bytes.IndexByte(code, '\n')
	if end < 0 || !bytes.HasPrefix(code, []byte("#!")) {
		return "", false
	}
	header, ok := SplitWords(string(code[:end]))
	if !ok {
		return "", false
	}
	for _, w := range header[1:] {
		if len(w) > 5 && strings.EqualFold(w[:5], "name=") {
			return w[5:], true
		}
	}
	return "", false
}

// SplitWords splits a line at spaces, as Redis splits inline requests. Words may be in single
// quotes, or in double quotes with escapes. ok is false if quotes are unbalanced.
func SplitWords(line string) (list []string, ok bool) { return words.Split(line) }
