package command

import (
	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// setOptions are the arguments of SET and similar commands.
type setOptions struct {
	key, value []byte
	onlyNew    bool // NX
	onlyOld    bool // XX
	get        bool
	keepTTL    bool
	expiry     expiry
	cond       condition
}

// parseSet parses the arguments of SET:
//
//	SET key value [NX|XX|IFEQ value|IFNE value|IFDEQ digest|IFDNE digest] [GET]
//	    [EX|PX|EXAT|PXAT n | KEEPTTL]
func parseSet(args [][]byte) (o setOptions, bad errorText) {
	o, bad = parseSetOptions(args[3:], true)
	o.key, o.value = args[1], args[2]
	return o, bad
}

var (
	msetexGrammar = withExpiry(option.New("NX", "XX").Either("NX", "XX"), "KEEPTTL")
	setGrammar    = withExpiry(option.New("NX", "XX", "IFEQ value", "IFNE value", "IFDEQ digest", "IFDNE digest", "GET"),
		"KEEPTTL").Either("NX", "XX").Either("IFEQ", "IFNE", "IFDEQ", "IFDNE")
)

// withExpiry adds EX, PX, EXAT, PXAT and one other keyword to a grammar. They exclude each other.
func withExpiry(g option.Grammar, other string) option.Grammar {
	return g.With("EX seconds", "PX ms", "EXAT unix-seconds", "PXAT unix-ms", other).
		Either("EX", "PX", "EXAT", "PXAT", other)
}

// expiryOption returns the expiry that EX, PX, EXAT or PXAT gives. It does not check the value.
func expiryOption(word string, value []byte) expiry {
	x := expiry{set: true, absolute: word == "EXAT" || word == "PXAT", unit: unitSeconds, arg: value}
	if word == "PX" || word == "PXAT" {
		x.unit = unitMillis
	}
	return x
}

// parseSetOptions parses the options of SET or, if set is false, those of MSETEX, which has fewer.
func parseSetOptions(args [][]byte, set bool) (o setOptions, bad errorText) {
	grammar := msetexGrammar
	if set {
		grammar = setGrammar
	}
	r := grammar.Read(args)
	for r.Next() {
		switch r.Word {
		case "NX":
			o.onlyNew = true
		case "XX":
			o.onlyOld = true
		case "IFEQ", "IFNE", "IFDEQ", "IFDNE":
			// The grammar cannot express this exclusion, because NX or XX may follow a condition.
			if o.onlyNew || o.onlyOld {
				return o, msgSyntax
			}
			o.cond, _ = conditionWord([]byte(r.Word))
			o.cond.arg = r.Values[0]
		case "GET":
			o.get = true
		case "KEEPTTL":
			o.keepTTL = true
		default:
			o.expiry = expiryOption(r.Word, r.Values[0])
		}
	}
	return o, endOfOptions(&r, "")
}

// setKeyFlags returns the flags of SET's key. SET reads the key only with GET or a condition.
func setKeyFlags(args [][]byte) []string {
	flags := []string{"OW", "update"}
	for _, a := range args[min(3, len(args)):] {
		if isWord(a, "get") { // GET may stand anywhere
			return []string{"RW", "access", "update"}
		}
		if _, ok := conditionWord(a); ok {
			flags = []string{"RW", "update"}
		}
	}
	return flags
}

func planSet(c *Ctx) {
	if len(c.Args) == 3 {
		c.Emit(effect.Set, c.Args[1], c.Args[2])
		c.W.OK()
		return
	}
	o, bad := parseSet(c.Args)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	switch runSet(c, &o) {
	case setDone:
		c.W.OK()
	case setSkipped:
		c.W.Null()
	}
}

func planSetNX(c *Ctx) {
	o := setOptions{key: c.Args[1], value: c.Args[2], onlyNew: true}
	switch runSet(c, &o) {
	case setDone:
		c.W.Int(1)
	case setSkipped:
		c.W.Int(0)
	}
}

func planSetEx(c *Ctx) { planSetUnit(c, unitSeconds) }

func planPSetEx(c *Ctx) { planSetUnit(c, unitMillis) }

func planSetUnit(c *Ctx, unit timeUnit) {
	x := expiry{set: true, unit: unit, arg: c.Args[2]}
	ms, bad := x.resolve(c)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	emitSet(c, c.Args[1], c.Args[3], ms)
	c.W.OK()
}

func planGetSet(c *Ctx) {
	e, ok := c.Lookup(c.Args[1])
	if !replyString(c, e, ok) {
		return
	}
	c.Emit(effect.Set, c.Args[1], c.Args[2])
}

// setOutcome says what a SET did, and so what remains to be replied.
type setOutcome uint8

const (
	setReplied setOutcome = iota // runSet has written the reply: an error or the old value
	setDone                      // the value is set
	setSkipped                   // a condition was not met
)

// runSet plans a SET with options.
func runSet(c *Ctx, o *setOptions) setOutcome {
	deadline := state.NoDeadline
	if o.expiry.set {
		ms, bad := o.expiry.resolve(c)
		if bad != "" {
			c.W.Error(bad)
			return setReplied
		}
		deadline = ms
	}

	outcome := setDone
	if o.get || o.onlyNew || o.onlyOld || o.keepTTL || o.cond.set {
		e, ok := c.Lookup(o.key)
		met, replied := o.allows(c, e, ok)
		if replied || o.get && !replyString(c, e, ok) {
			return setReplied
		}
		if o.get {
			outcome = setReplied
		}
		switch {
		case !met:
			if o.get {
				return setReplied
			}
			return setSkipped
		case o.keepTTL && ok:
			deadline, _ = e.Deadline()
		}
	}

	emitSet(c, o.key, o.value, deadline)
	if o.onlyNew {
		c.nameCondition(log.IfAbsent)
	}
	if o.keepTTL {
		c.nameEvent("set")
	}
	return outcome
}

// allows reports whether an entry meets the conditions of a SET. there says that the key exists.
// replied says that allows has replied an error.
func (o *setOptions) allows(c *Ctx, e state.Entry, there bool) (met, replied bool) {
	if o.onlyNew && there || o.onlyOld && !there {
		return false, false
	}
	if !o.cond.set {
		return true, false
	}
	if !there {
		return o.cond.differ, false
	}
	if !isString(c, e) {
		return false, true
	}
	met, bad := o.cond.holds(e.Value())
	if bad != "" {
		c.W.Error(bad)
	}
	return met, bad != ""
}

// emitSet plans a SET with a deadline, or without one if deadline is state.NoDeadline. If the
// deadline has passed, it plans the key's removal instead.
func emitSet(c *Ctx, key, value []byte, deadline int64) {
	switch {
	case deadline == state.NoDeadline:
		c.Emit(effect.Set, key, value)
	case deadline > c.Now || c.KeepExpired:
		c.Emit(effect.Set, key, value, wordPXAT, c.Int(deadline))
	default:
		if _, ok := c.Peek(key); ok {
			c.Emit(effect.Del, key)
		}
	}
}

// emitUpdate plans a new value for a key that keeps its deadline. ok says that the key exists, and
// e is its entry.
func emitUpdate(c *Ctx, key, value []byte, e state.Entry, ok bool) {
	deadline := state.NoDeadline
	if ok {
		deadline, _ = e.Deadline()
	}
	emitSet(c, key, value, deadline)
}

var wordPXAT = []byte("PXAT")

func planMSet(c *Ctx) {
	if len(c.Args)%2 == 0 {
		c.W.Error(ArityError(c.Cmd))
		return
	}
	emitPairs(c, c.Args[1:])
	c.W.OK()
}

func planMSetNX(c *Ctx) {
	if len(c.Args)%2 == 0 {
		c.W.Error(ArityError(c.Cmd))
		return
	}
	for i := 1; i < len(c.Args); i += 2 {
		if _, ok := c.Lookup(c.Args[i]); ok {
			c.W.Int(0)
			return
		}
	}
	emitPairs(c, c.Args[1:])
	c.nameCondition(log.IfAbsent)
	c.W.Int(1)
}

// emitPairs plans one MSET for every shard that has at least one of the keys.
func emitPairs(c *Ctx, pairs [][]byte) {
	if len(c.Shards) == 1 {
		c.EmitOn(0, effect.MSet, pairs...)
		return
	}
	c.homes = c.homes[:0]
	for i := 0; i < len(pairs); i += 2 {
		c.homes = append(c.homes, c.ShardOf(pairs[i]))
	}
	c.eachHome(func(shard int) {
		c.beginEffect()
		for i, home := range c.homes {
			if home == shard {
				c.addArg(pairs[2*i])
				c.addArg(pairs[2*i+1])
			}
		}
		c.emitOpen(shard, effect.MSet)
	})
}
