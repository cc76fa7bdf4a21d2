package command

import (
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

// parseWord parses EX, PX, EXAT or PXAT at args[i], with the number after it. As in Redis, a second
// such option is accepted only if it is the same word.
func (x *expiry) parseWord(args [][]byte, i int) bool {
	var y expiry
	switch word := args[i]; {
	case isWord(word, "ex"):
		y = expiry{unit: unitSeconds}
	case isWord(word, "px"):
		y = expiry{unit: unitMillis}
	case isWord(word, "exat"):
		y = expiry{unit: unitSeconds, absolute: true}
	case isWord(word, "pxat"):
		y = expiry{unit: unitMillis, absolute: true}
	default:
		return false
	}
	if i+1 >= len(args) || (x.set && (x.unit != y.unit || x.absolute != y.absolute)) {
		return false
	}
	y.set, y.arg = true, args[i+1]
	*x = y
	return true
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

// parseSetOptions parses the options of SET or, if set is false, those of MSETEX, which has fewer.
func parseSetOptions(args [][]byte, set bool) (o setOptions, bad errorText) {
	for i := 0; i < len(args); i++ {
		switch word := args[i]; {
		case isWord(word, "nx") && !o.onlyOld:
			o.onlyNew = true
		case isWord(word, "xx") && !o.onlyNew:
			o.onlyOld = true
		case set && isWord(word, "get"):
			o.get = true
		case set && o.parseCondition(args, i):
			i++
		case isWord(word, "keepttl") && !o.expiry.set:
			o.keepTTL = true
		case !o.keepTTL && o.expiry.parseWord(args, i):
			i++
		default:
			return o, msgSyntax
		}
	}
	return o, ""
}

// parseCondition parses the condition at args[i], with the operand after it.
func (o *setOptions) parseCondition(args [][]byte, i int) bool {
	x, ok := conditionWord(args[i])
	if !ok || i+1 >= len(args) || o.onlyNew || o.onlyOld ||
		o.cond.set && (x.digest != o.cond.digest || x.differ != o.cond.differ) {
		return false
	}
	x.arg = args[i+1]
	o.cond = x
	return true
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
