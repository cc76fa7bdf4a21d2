package clientinfo

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
)

// Filter selects clients for CLIENT KILL and CLIENT LIST.
type Filter struct {
	tests  map[string]func(*Info) bool // by filter; a client must pass all
	SkipMe bool                        // leave out the client that asks; Matches does not know that client
}

// Matches reports whether a client passes all filters.
func (f *Filter) Matches(i *Info) bool {
	for _, test := range f.tests {
		if !test(i) {
			return false
		}
	}
	return true
}

// ByAddr returns the filter for the client at an address.
func ByAddr(addr string) Filter {
	return Filter{tests: map[string]func(*Info) bool{"addr": func(i *Info) bool { return i.Addr == addr }}}
}

// Parser knows which values are valid on a server.
type Parser struct {
	Databases int
	HasUser   func(name string) bool
}

const msgSyntax = "ERR syntax error"

// Parse reads filters such as ID 7 TYPE normal. Most can begin with NOT-. bad is the error to
// reply.
func (p Parser) Parse(args [][]byte) (f Filter, bad string) {
	f.tests = make(map[string]func(*Info) bool)
	for len(args) > 0 {
		if len(args) == 1 {
			return f, msgSyntax
		}

		// SKIPME refers to the calling client, so it is stored apart from the other filters.
		name, not := strings.CutPrefix(ascii.Lower(args[0]), "not-")
		if value := string(args[1]); name == "skipme" && !not {
			if f.SkipMe = ascii.EqualFold(value, "yes"); !f.SkipMe && !ascii.EqualFold(value, "no") {
				return f, msgSyntax
			}
			args = args[2:]
			continue
		}

		// A filter is n arguments long: its name and one value, or ID and all numbers after it.
		n := 2
		for ; name == "id" && n < len(args); n++ {
			if _, ok := command.ParseInt(args[n]); !ok {
				break
			}
		}
		test, bad := p.test(name, args[1:n])
		switch {
		case not && (name == "maxage" || name == "idle"):
			bad = msgSyntax
		case not: // Valkey's errors for DB and FLAGS name the negated filter
			bad = strings.Replace(strings.Replace(bad, "ERR DB ", "ERR NOT-DB ", 1), "the provided", "the NOT-FLAGS", 1)
		}
		if bad != "" {
			return f, bad
		}

		// A repeated filter replaces the earlier one. A filter and its negation both apply.
		if not {
			f.tests["not-"+name] = func(i *Info) bool { return !test(i) }
		} else {
			f.tests[name] = test
		}
		args = args[n:]
	}
	return f, ""
}

// clientFlags are the letters that the filter FLAGS may have: those of Valkey.
const clientFlags = "NOSMPxbdcuAUtRBeTrIiE"

// test returns the test for one filter. Only the filter id has several values.
func (p Parser) test(name string, values [][]byte) (test func(*Info) bool, bad string) {
	value := string(values[0])

	// An empty value matches nobody. Otherwise CLIENT KILL NAME "" would close all unnamed clients.
	text := func(of func(*Info) string) (func(*Info) bool, string) {
		return func(i *Info) bool { return value != "" && of(i) == value }, ""
	}
	switch name {
	case "id":
		return idTest(values)
	case "type":
		t, bad := ParseType(value)
		return func(i *Info) bool { return i.Type() == t }, bad
	case "user":
		if !p.HasUser(value) {
			return nil, "ERR No such user '" + value + "'"
		}
		return text(func(i *Info) string { return i.User })
	case "addr":
		return text(func(i *Info) string { return i.Addr })
	case "laddr":
		return text(func(i *Info) string { return i.LocalAddr })
	case "ip":
		return text(func(i *Info) string { return i.Addr[:max(0, strings.LastIndexByte(i.Addr, ':'))] })
	case "name":
		return text(func(i *Info) string { return i.Name })
	case "lib-name":
		return text(func(i *Info) string { return i.LibName })
	case "lib-ver":
		return text(func(i *Info) string { return i.LibVersion })
	case "maxage", "idle", "db":
		return p.numberTest(name, values[0])
	case "flags": // the client must have all the letters, and may have more
		if unknown := strings.Trim(value, clientFlags); unknown != "" {
			return nil, "ERR Unknown flags found in the provided filter: " + value
		}
		return func(i *Info) bool {
			has := string(i.appendFlags(nil))
			return !strings.ContainsFunc(value, func(r rune) bool { return !strings.ContainsRune(has, r) })
		}, ""
	}
	return nil, msgSyntax
}

func idTest(values [][]byte) (test func(*Info) bool, bad string) {
	var ids []uint64
	for _, v := range values {
		n, ok := command.ParseInt(v)
		if !ok || n < 1 {
			return nil, "ERR client-id should be greater than 0"
		}
		ids = append(ids, uint64(n))
	}
	return func(i *Info) bool { return slices.Contains(ids, i.ID) }, ""
}

// numberTest returns the test for a filter with a number: MAXAGE and IDLE are seconds.
func (p Parser) numberTest(name string, value []byte) (test func(*Info) bool, bad string) {
	n, ok := command.ParseInt(value)
	now, last := time.Now(), p.Databases-1
	switch {
	case !ok && name == "db":
		return nil, "ERR DB is not an integer or out of range"
	case !ok:
		return nil, "ERR " + name + " is not an integer or out of range"
	case name == "db" && (n < 0 || n > int64(last)):
		return nil, fmt.Sprintf("ERR DB number should be between 0 and %d", last)
	case name == "db":
		return func(i *Info) bool { return int64(i.DB) == n }, ""
	case n < 1:
		return nil, "ERR " + name + " should be greater than 0"
	case name == "idle":
		return func(i *Info) bool { return seconds(now.Sub(i.Active)) >= n }, ""
	}
	return func(i *Info) bool { return seconds(now.Sub(i.Created)) >= n }, ""
}
