package history

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/summary"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Pattern is a write command as a user has typed it. It matches the frames that name a command of
// its family. Of frames without a command it matches those that the command can have logged.
// Further words match the effect: words at the end may be missing, and words may have the wildcards
// of KEYS.
type Pattern struct {
	words []string
	typed *command.Typed // nil: the words are those of an effect in the log
	keys  [][]byte       // see command.Typed.KeyPrefixes
	wants [256]bool      // the effects that may match, in frames without a command
	// family is NoCommand for a pattern that matches all frames by their effect or cause, as EVAL
	// does.
	family log.Command
	bare   bool   // the words are only the name of the command
	name   string // of the command, as frames have it
	exact  bool   // other commands of the family don't match

	viewer *Viewer // nil: all keys of all databases may match
}

// inDatabase is a part that every pattern has: a frame that matches in the viewer's database. Other
// frames of the group may be in other databases, as those of MOVE are.
const inDatabase = 1 << 31

// ParsePattern reads a pattern as a command line, with quotes as redis-cli reads them.
func ParsePattern(text string) (Pattern, error) {
	words, ok := state.SplitWords(text)
	if !ok || len(words) == 0 {
		return Pattern{}, fmt.Errorf("command %q: want a command and perhaps arguments", text)
	}
	p := Pattern{words: words}
	var err error
	ops := effect.Ops()
	if p.typed, err = command.ParseTyped(words); err == nil {
		p.nameFamily()
		p.keys = p.typed.KeyPrefixes()
		if some := p.typed.Ops(); some != nil {
			ops = some
		}
	} else {
		ops = slices.DeleteFunc(ops, func(op effect.Op) bool { return !ascii.EqualFold(words[0], op.String()) })
		if len(ops) == 0 {
			return Pattern{}, fmt.Errorf("command %q: %w", text, err)
		}
	}
	for _, op := range ops {
		p.wants[op] = true
	}
	return p, nil
}

// ParseSelection is ParsePattern for the changes that an undo takes back. It refuses words that the
// log can't confirm, because the pattern would select more than it says. With exact, the other
// commands of the family don't match.
func ParseSelection(text string, exact bool) (*Pattern, error) {
	p, err := ParsePattern(text)
	p.exact = exact
	if err != nil || p.typed == nil {
		return &p, err
	}
	ignored, rest := p.typed.Ignored()
	if len(ignored) == 0 {
		return &p, nil
	}
	for i, word := range rest {
		if word == "" || strings.ContainsAny(word, " \t\r\n\"'") {
			rest[i] = strconv.Quote(word)
		}
	}
	return nil, fmt.Errorf("command %.200q: the log can't tell which changes were typed with %.64q. Select '%s', "+
		"and narrow that by time or writer", text, strings.Join(ignored, " "), strings.Join(rest, " "))
}

// nameFamily finds the family of the command that the first one or two words name.
func (p *Pattern) nameFamily() {
	for n := 1; n <= min(len(p.words), 2) && p.family == log.NoCommand; n++ {
		typed := log.CommandNamed(strings.Join(p.words[:n], " "))
		p.family, p.name = typed.Family(), typed.String()
		p.bare = n == len(p.words)
	}
}

// Family returns the family of the command, or NoCommand if frames never name the command.
func (p *Pattern) Family() log.Command { return p.family }

// KeyPatterns returns the pattern's words for the keys that it writes, or nil if it lacks some.
func (p *Pattern) KeyPatterns() [][]byte {
	if p.typed == nil {
		return nil
	}
	return p.typed.KeyPatterns()
}

// The flushes. FLUSHDB is logged as the effect FLUSHALL if no other database has keys.
var flushAll, flushDB = log.CommandNamed("FLUSHALL"), log.CommandNamed("FLUSHDB")

// byName reports whether a frame is matched by its command, and not only by its effect.
func (p *Pattern) byName(f *log.Frame) bool {
	return p.family != log.NoCommand && f.Command != log.NoCommand
}

// mayMatch reports whether a frame can match, without decoding its effect.
func (p *Pattern) mayMatch(f *log.Frame) bool {
	if p.exact && p.family != log.NoCommand {
		return f.Command.String() == p.name
	}
	if !p.byName(f) {
		return p.wants[f.Op]
	}
	return f.Command.Family() == p.family || p.family == flushAll && f.Op == effect.FlushAll
}

// MayMatchRow reports whether a frame in a row of a summary can match. A pattern with an amount
// needs all frames of its keys: see Amounts.
func (p *Pattern) MayMatchRow(r *summary.Row) bool {
	return r.MayHave(p.keys) && (p.HasAmount() || p.mayMatch(&log.Frame{Command: r.Command, Op: r.Op}))
}

// HasAmount reports whether the pattern is an increment by some amount.
func (p *Pattern) HasAmount() (has bool) {
	if p.typed != nil {
		_, _, has = p.typed.Amount()
	}
	return has
}

// Key returns a text that only equal patterns share, apart from their viewers.
func (p *Pattern) Key() string { return fmt.Sprintf("%q %t", p.words, p.exact) }

// String returns the pattern's words.
func (p Pattern) String() string { return strings.Join(p.words, " ") }

// SeenBy returns the pattern as a client means it.
func (p Pattern) SeenBy(v Viewer) Pattern {
	p.viewer = &v
	return p
}

// Match returns the parts of the command that a frame with the effect e can be, with one bit for
// each. It may remove keys from e.
func (p *Pattern) Match(f *log.Frame, e *effect.Effect) uint {
	if !p.mayMatch(f) {
		return 0
	}
	return p.match(f, e, false)
}

// HasSeveralParts reports whether the command logs several effects, which may be in different
// shards. RENAME is such a command.
func (p *Pattern) HasSeveralParts() bool { return p.typed != nil && p.typed.Parts > 1 }

// Parts returns the parts that a group must have to match, with one bit for each.
func (p *Pattern) Parts() uint {
	if p.typed == nil {
		return 1 | inDatabase
	}
	return (1<<p.typed.Parts - 1) | inDatabase
}

// match returns the parts that a frame can be. With rare, it may also be a rare outcome of the
// command, or have another cause, such as a deadline. match may remove keys from e.
//
// REQUIRES: p.mayMatch(f).
func (p *Pattern) match(f *log.Frame, e *effect.Effect, rare bool) uint {
	if f.Cause == log.ByMove || f.Op.Traits().IsMark() { // no client has sent them
		return 0
	}
	if v := p.viewer; v != nil && v.Wrote != nil && !v.Wrote(f) {
		return 0
	}
	// The words after the verb and the key may be values.
	if !p.viewer.restrict(e, len(p.words) > 2) {
		return 0
	}
	parts := p.matchWords(f, e, rare)
	if parts != 0 && p.viewer.concerns(e) {
		parts |= inDatabase
	}
	return parts
}

// matchWords is match without regard to the viewer.
func (p *Pattern) matchWords(f *log.Frame, e *effect.Effect, rare bool) uint {
	if p.typed == nil {
		if p.begins(e) {
			return 1
		}
		return 0
	}
	if p.byName(f) {
		if p.bare {
			return p.Parts() &^ inDatabase
		}
		return p.typed.Match(e, f.TimeMS, rare)
	}
	if cause := p.typed.Cause; cause != "" {
		if f.Cause.String() != cause {
			return 0
		}
	} else if !rare && f.Cause != log.ByClient && f.Cause != log.ByScript {
		return 0
	}
	return p.typed.Match(e, f.TimeMS, rare)
}

// begins reports whether the words are the first ones of an effect.
func (p *Pattern) begins(e *effect.Effect) bool {
	args := p.words[1:]
	for i, a := range args {
		if i >= len(e.Args) || a != string(e.Args[i]) && !command.Match([]byte(a), e.Args[i]) {
			return false
		}
	}
	return true
}

// onlyFlushAll reports whether nothing but a FLUSHALL matches.
func (p *Pattern) onlyFlushAll() bool {
	return p.typed != nil && slices.Equal(p.typed.Ops(), []effect.Op{effect.FlushAll})
}

// flushes reports whether the pattern is FLUSHALL or FLUSHDB.
func (p *Pattern) flushes() bool {
	return p.typed != nil && slices.Contains(p.typed.Ops(), effect.FlushAll)
}

// describe returns an effect as a command line. Long values and long lines are cut.
func describe(e *effect.Effect) string { return commandLine(e.Op.String(), e.Args) }

// commandLine is describe for a verb and its arguments.
func commandLine(verb string, args [][]byte) string {
	const mostWord, mostLine = 40, 120
	var b strings.Builder
	b.WriteString(verb)
	for _, a := range args {
		if b.Len() > mostLine {
			return b.String() + " ..."
		}
		word, more := string(a), ""
		if len(word) > mostWord {
			word, more = word[:mostWord], "..."
		}
		if q := strconv.Quote(word); word == "" || q != `"`+word+`"` || strings.Contains(word, " ") {
			word = q
		}
		b.WriteString(" " + word + more)
	}
	return b.String()
}
