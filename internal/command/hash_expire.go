package command

import (
	"math"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// maxFieldDeadline is the latest deadline that Redis accepts for a field, in unix milliseconds.
const maxFieldDeadline = 1<<46 - 1

// These are the replies of the HEXPIRE family for a field.
const (
	fieldMissing = -2 // the field or the key does not exist
	fieldNoTTL   = -1 // the field has no deadline
	fieldRefused = 0  // the condition NX, XX, GT or LT is not met
	fieldDone    = 1
	fieldDeleted = 2 // deleted, because the deadline has passed
)

// resolveField returns the deadline of a field. It is that of a key, in a narrower range.
func (x expiry) resolveField(c *Ctx) (ms int64, bad errorText) {
	if _, bad = intAtLeast(x.arg, 0, msgExpireSign); bad != "" {
		return 0, bad
	}
	ms, bad = x.resolveSigned(c)
	fromPrimary := c.Propagated && x.absolute && x.unit == unitMillis // Valkey accepts later deadlines than Redis
	if ms > maxFieldDeadline && !fromPrimary {
		return 0, expireTimeError(c.Cmd)
	}
	return min(ms, maxFieldDeadline), bad
}

func planHExpire(c *Ctx) { runHExpire(c, expiry{unit: unitSeconds}) }

func planHPExpire(c *Ctx) { runHExpire(c, expiry{unit: unitMillis}) }

func planHExpireAt(c *Ctx) { runHExpire(c, expiry{unit: unitSeconds, absolute: true}) }

func planHPExpireAt(c *Ctx) { runHExpire(c, expiry{unit: unitMillis, absolute: true}) }

// runHExpire plans HEXPIRE key time [NX|XX|GT|LT] FIELDS n field... and the similar commands.
func runHExpire(c *Ctx, x expiry) {
	key := c.Args[1]
	h, found, ok := writeHash(c, key)
	if !ok {
		return
	}
	x.arg = c.Args[2]
	ms, bad := x.resolveField(c)
	if bad != "" {
		c.W.Error(bad)
		return
	}

	rest := fieldsLast(c.Args[3:], 1)
	var when expireWhen
	one := when.add(rest[0])
	if one {
		rest = rest[1:]
	}
	names, bad := parseFields(rest, msgFieldsZero)
	if bad != "" {
		c.W.Error(bad)
		return
	}

	c.W.Array(len(names))
	if !found {
		for range names {
			c.W.Int(fieldMissing)
		}
		return
	}

	d := fieldDeadlines{c: c, h: &h, ms: ms, when: when, names: names, r: newRepeats(names, 1)}
	c.beginEffect()
	for i := range names {
		c.W.Int(d.decide(i))
	}
	d.emit(key)
}

// fieldDeadlines decides which fields of a request get a deadline. It adds them to the effect under
// construction, an HPEXPIREAT. If the deadline has passed, the effect is an HDEL. If a field is
// repeated, the reply takes into account what its first mention did.
type fieldDeadlines struct {
	c     *Ctx
	h     *hash
	ms    int64
	when  expireWhen
	names [][]byte
	r     repeats
	n     int // number of fields that get the deadline
}

// past reports whether the new deadline has already passed.
func (d *fieldDeadlines) past() bool { return d.ms <= d.c.Now && (d.ms <= 0 || !d.c.KeepExpired) }

// decide returns the reply for field i, and adds the field to the effect if it gets the deadline.
func (d *fieldDeadlines) decide(i int) int64 {
	f, there := d.h.get(d.names[i])
	switch first := d.r.first(i); {
	case !there:
		return fieldMissing
	case !first:
		return d.again(&f)
	case !d.when.allows(d.ms, f.Deadline, f.Deadline != state.NoDeadline):
		return fieldRefused
	}
	if d.n++; d.n == 1 {
		d.open()
	}
	d.c.addArg(d.names[i])
	if d.past() {
		return fieldDeleted
	}
	return fieldDone
}

// again returns the reply for a field that the request has named before. At its first mention it
// got the deadline, was deleted, or was refused.
func (d *fieldDeadlines) again(f *state.Field) int64 {
	switch had := f.Deadline != state.NoDeadline; {
	case !d.when.allows(d.ms, f.Deadline, had):
		return fieldRefused
	case d.past():
		return fieldMissing
	case !d.when.allows(d.ms, d.ms, true):
		return fieldRefused
	}
	return fieldDone
}

// open adds the first arguments of the effect.
func (d *fieldDeadlines) open() {
	d.c.addArg(d.c.Args[1])
	if !d.past() {
		d.c.addArg(d.c.Int(d.ms))
		d.c.addArg(wordFields)
		d.c.addArg(nil) // number of fields; emit sets it
	}
}

// emit ends the effect. Without a field it plans nothing.
func (d *fieldDeadlines) emit(key []byte) {
	op := effect.HDel
	if d.n > 0 && !d.past() {
		op = effect.HPExpireAt
		d.c.args[d.c.open+3] = d.c.Int(int64(d.n))
	}
	d.c.emitOpen(d.c.ShardOf(key), op)
}

func planHTTL(c *Ctx) { fieldClock{c.Now, 1000}.plan(c) }

func planHPTTL(c *Ctx) { fieldClock{c.Now, 1}.plan(c) }

func planHExpireTime(c *Ctx) { fieldClock{0, 1000}.plan(c) }

func planHPExpireTime(c *Ctx) { fieldClock{0, 1}.plan(c) }

// fieldClock shows deadlines as the number of ticks that begin between an origin and them.
type fieldClock struct{ origin, tick int64 } // in milliseconds

// read returns the reply for a field.
func (k fieldClock) read(h *hash, name []byte) int64 {
	switch f, there := h.get(name); {
	case there && f.Deadline == state.NoDeadline:
		return fieldNoTTL
	case there:
		return int64(math.Ceil(float64(f.Deadline-k.origin) / float64(k.tick)))
	}
	return fieldMissing
}

// plan plans HTTL key FIELDS n field... and the similar commands.
func (k fieldClock) plan(c *Ctx) {
	h, names, found, ok := namedFields(c, readHash)
	if !ok {
		return
	}
	for _, name := range names {
		reply := int64(fieldMissing)
		if found {
			reply = k.read(&h, name)
		}
		c.W.Int(reply)
	}
}

// planHPersist plans HPERSIST key FIELDS n field...
func planHPersist(c *Ctx) {
	h, names, found, ok := namedFields(c, writeHash)
	if !ok {
		return
	}
	p := persistFields{c: c, h: &h, r: newRepeats(names, 1)}
	c.beginEffect()
	for i, name := range names {
		if !found {
			c.W.Int(fieldMissing)
			continue
		}
		c.W.Int(p.add(i, name))
	}
	p.emit()
}

// persistFields collects the fields that lose their deadline.
type persistFields struct {
	c *Ctx
	h *hash
	r repeats
	n int
}

// add returns the reply for the field, and adds the field to the effect if it has a deadline.
func (p *persistFields) add(i int, name []byte) int64 {
	f, there := p.h.get(name)
	switch first := p.r.first(i); {
	case !there:
		return fieldMissing
	case f.Deadline == state.NoDeadline || !first:
		return fieldNoTTL
	}
	if p.n++; p.n == 1 {
		p.c.addArg(p.c.Args[1])
		p.c.addArg(wordFields)
		p.c.addArg(nil) // number of fields; emit sets it
	}
	p.c.addArg(name)
	return fieldDone
}

func (p *persistFields) emit() {
	if p.n > 0 {
		p.c.args[p.c.open+2] = p.c.Int(int64(p.n))
	}
	p.c.emitOpen(p.c.ShardOf(p.c.Args[1]), effect.HPersist)
}
