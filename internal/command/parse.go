package command

import (
	"math"

	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/internal/base/option"
)

// ParseInt parses a decimal integer as strictly as Redis does. It accepts no plus sign, no leading
// zeros, no "-0" and no spaces.
func ParseInt(b []byte) (int64, bool) { return decimal.Int(b) }

// isWord reports whether an argument is the given word, in upper or lower case. lower is the word
// in lower case.
func isWord(b []byte, lower string) bool { return equalFold(b, lower) }

// intArg parses an integer, or returns Redis's error text.
func intArg(b []byte) (int64, errorText) {
	n, ok := ParseInt(b)
	if !ok {
		return 0, msgNotInteger
	}
	return n, ""
}

// int32Arg parses an integer that Redis stores in a C int.
func int32Arg(b []byte) (int64, errorText) {
	n, ok := ParseInt(b)
	switch {
	case !ok:
		return 0, msgNotInteger
	case n < math.MinInt32 || n > math.MaxInt32:
		return 0, MsgIntRange
	}
	return n, ""
}

// database parses the number of a database that clients may select.
func (c *Ctx) database(b []byte) (db int, bad errorText) {
	count := 1
	if c.Databases != nil {
		count = c.Databases.Count()
	}
	return ParseDatabase(b, count)
}

// timeUnit is the unit in which a client gives a time.
type timeUnit uint8

const (
	unitSeconds timeUnit = iota
	unitMillis
)

// expiry is a deadline as a client gave it: relative to now or absolute, in seconds or
// milliseconds.
type expiry struct {
	set      bool
	absolute bool
	unit     timeUnit
	arg      []byte // the number as sent
}

// resolve returns the deadline in unix milliseconds, for the SET family and GETEX. These refuse
// times that are not positive.
func (x expiry) resolve(c *Ctx) (int64, errorText) { return x.resolveFrom(c, 1) }

// resolveSigned does what resolve does, for the EXPIRE family, which accepts negative times.
func (x expiry) resolveSigned(c *Ctx) (int64, errorText) { return x.resolveFrom(c, math.MinInt64) }

// resolveFrom accepts the times from least on whose deadline fits an int64.
func (x expiry) resolveFrom(c *Ctx, least int64) (int64, errorText) {
	origin := c.Now
	if x.absolute {
		origin = 0
	}
	tick, most := int64(1), math.MaxInt64-origin
	if x.unit == unitSeconds {
		tick = 1000
		least, most = max(least, math.MinInt64/1000), most/1000
	}

	n, bad := intArg(x.arg)
	switch {
	case bad != "":
		return 0, bad
	case n < least || n > most:
		return 0, expireTimeError(c.Cmd)
	}
	return origin + n*tick, ""
}

// endOfOptions returns the error of a request that must end with its options. bad is the mistake in
// a value at which reading has stopped, if any.
func endOfOptions(r *option.Reader, bad errorText) errorText {
	if bad == "" && len(r.Rest) > 0 {
		return msgSyntax
	}
	return bad
}

// seekOption advances to the next option with a keyword, and reports whether there is one. It skips
// unknown words, and other options together with their values.
func seekOption(r *option.Reader, word string) bool {
	for len(r.Rest) > 0 {
		if !r.Next() {
			r.Rest = r.Rest[1:]
		} else if r.Word == word {
			return true
		}
	}
	return false
}

// intAtLeast parses an integer. tooSmall is the error for one below least.
func intAtLeast(b []byte, least int64, tooSmall errorText) (int64, errorText) {
	n, bad := intArg(b)
	if bad == "" && n < least {
		return 0, tooSmall
	}
	return n, bad
}

// limitArgs parses the values of LIMIT offset count.
func limitArgs(values [][]byte) (offset, count int64, bad errorText) {
	if offset, bad = intArg(values[0]); bad == "" {
		count, bad = intArg(values[1])
	}
	return offset, count, bad
}

// multiPop has the arguments of LMPOP, ZMPOP and their blocking forms.
type multiPop struct {
	keys    [][]byte
	fromEnd bool
	count   int64
}

// parseMultiPop parses numkeys key... start|end [COUNT n], with the command's words for the two
// ends. As in Redis, a wrong number is reported before surplus arguments.
func parseMultiPop(args [][]byte, start, end string) (p multiPop, bad errorText) {
	n, ok := ParseInt(args[0])
	if !ok || n < 1 {
		return p, msgNumKeys
	}
	rest := args[1:]
	if n >= int64(len(rest)) || (!isWord(rest[n], start) && !isWord(rest[n], end)) {
		return p, msgSyntax
	}
	p = multiPop{keys: rest[:n], fromEnd: isWord(rest[n], end), count: 1}
	rest = rest[n+1:]

	if len(rest) >= 2 && isWord(rest[0], "count") {
		if p.count, ok = ParseInt(rest[1]); !ok || p.count < 1 {
			return p, msgCountPositive
		}
		rest = rest[2:]
	}
	if len(rest) > 0 {
		return p, msgSyntax
	}
	return p, ""
}
