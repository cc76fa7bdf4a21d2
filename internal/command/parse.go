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
func (x expiry) resolve(c *Ctx) (int64, errorText) {
	ms, bad := intArg(x.arg)
	if bad != "" {
		return 0, bad
	}
	if ms <= 0 || (x.unit == unitSeconds && ms > math.MaxInt64/1000) {
		return 0, expireTimeError(c.Cmd)
	}
	if x.unit == unitSeconds {
		ms *= 1000
	}
	if !x.absolute {
		if ms > math.MaxInt64-c.Now {
			return 0, expireTimeError(c.Cmd)
		}
		ms += c.Now
	}
	return ms, ""
}

// resolveSigned does what resolve does, for the EXPIRE family, which accepts negative times.
func (x expiry) resolveSigned(c *Ctx) (int64, errorText) {
	ms, bad := intArg(x.arg)
	if bad != "" {
		return 0, bad
	}
	if x.unit == unitSeconds {
		if ms > math.MaxInt64/1000 || ms < math.MinInt64/1000 {
			return 0, expireTimeError(c.Cmd)
		}
		ms *= 1000
	}
	if !x.absolute {
		if ms > math.MaxInt64-c.Now {
			return 0, expireTimeError(c.Cmd)
		}
		ms += c.Now
	}
	return ms, ""
}

// endOfOptions returns the error of a request that must end with its options. bad is the mistake in
// a value at which reading has stopped, if any.
func endOfOptions(r *option.Reader, bad errorText) errorText {
	if bad == "" && len(r.Rest) > 0 {
		return msgSyntax
	}
	return bad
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
