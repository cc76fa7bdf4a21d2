package command

import (
	"errors"
	"math"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

const (
	msgBusyKey     = "BUSYKEY Target key name already exists."
	msgRestoreTTL  = "ERR Invalid TTL value, must be >= 0"
	msgRestoreIdle = "ERR Invalid IDLETIME value, must be >= 0"
	msgRestoreFreq = "ERR Invalid FREQ value, must be >= 0 and <= 255"
	msgDumpVersion = "ERR DUMP payload version or checksum are wrong"
	msgDumpFormat  = "ERR Bad data format"
)

// restoreOptions are the options of RESTORE. idle and freq are -1 if not given.
type restoreOptions struct {
	replace, absolute bool
	idle, freq        int64
}

var restoreGrammar = option.New("REPLACE", "ABSTTL", "IDLETIME seconds", "FREQ frequency").Either("IDLETIME", "FREQ")

func parseRestore(args [][]byte) (o restoreOptions, bad errorText) {
	o.idle, o.freq = -1, -1
	r := restoreGrammar.Read(args)
	for bad == "" && r.Next() {
		switch r.Word {
		case "IDLETIME":
			o.idle, bad = intAtLeast(r.Values[0], 0, msgRestoreIdle)
		case "FREQ":
			if o.freq, bad = intAtLeast(r.Values[0], 0, msgRestoreFreq); o.freq > math.MaxUint8 {
				bad = msgRestoreFreq
			}
		}
	}
	o.replace, o.absolute = r.Has("REPLACE"), r.Has("ABSTTL")
	return o, endOfOptions(&r, bad)
}

// planRestore plans RESTORE and RESTORE-ASKING: the effects that create the value in a payload of
// DUMP. Errors are found in the same order as in Redis.
func planRestore(c *Ctx) {
	key := c.Args[1]
	o, bad := parseRestore(c.Args[4:])
	if bad == "" && !o.replace {
		if _, there := c.Peek(key); there {
			bad = msgBusyKey
		}
	}

	var ttl int64
	if bad == "" {
		if ttl, bad = intArg(c.Args[2]); bad == "" && ttl < 0 {
			bad = msgRestoreTTL
		}
	}
	if bad == "" && ttl > 0 && !o.absolute {
		if ttl > math.MaxInt64-c.Now {
			bad = expireTimeError(c.Cmd)
		}
		ttl += c.Now
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}

	if c.defersRestore(c.Args[3]) {
		return
	}

	v, err := rdb.Decode(c.Args[3])
	if err == nil && rdb.IsValkey(c.Args[3]) {
		capDeadlines(&v)
	}
	if err == nil && !restorable(&v) {
		err = rdb.ErrFormat
	}
	if err != nil {
		c.W.Error(restoreError(err))
		return
	}

	// A deadline that has passed removes the old value and creates nothing.
	stays := ttl == 0 || ttl > c.Now || c.KeepExpired
	if !(v.Kind == rdb.String && stays) { // SET replaces any value by itself
		if _, _, there := c.find(key); there {
			c.Emit(effect.Del, key)
		}
	}

	if stays {
		r := restore{c: c, key: key}
		r.value(&v, ttl)
		c.noteAccess(o)
	}
	c.W.OK()
}

// capDeadlines adapts a value of Valkey, which accepts later deadlines of fields than Redis.
func capDeadlines(v *rdb.Value) {
	for i, ms := range v.Deadlines {
		v.Deadlines[i] = min(ms, maxFieldDeadline)
	}
}

// noteAccess sets the access clock or the access counter of the restored key. maxmemory-policy
// decides which of the two.
func (c *Ctx) noteAccess(o restoreOptions) {
	now := c.Now / 1000
	a := &Access{Seconds: uint32(now)}
	switch {
	case len(c.planned) == 0:
		return
	case c.LFU && o.freq >= 0:
		a.Freq = uint8(o.freq)
	case !c.LFU && o.idle >= 0:
		a.Seconds = uint32(max(1, now-min(o.idle, now)))
	default:
		return
	}
	c.mark(a)
}

func restoreError(err error) errorText {
	var foreign *rdb.TypeError
	switch {
	case errors.Is(err, rdb.ErrVersion):
		return msgDumpVersion
	case errors.As(err, &foreign):
		return msgDumpFormat + ": " + foreign.What
	}
	return msgDumpFormat
}

// restorable reports whether a fold accepts a value: no part may be too long and no deadline too
// late.
func restorable(v *rdb.Value) bool {
	if len(v.Text) > state.MaxValue {
		return false
	}
	for _, b := range v.Items {
		if len(b) > state.MaxValue {
			return false
		}
	}
	for _, ms := range v.Deadlines {
		if ms > maxFieldDeadline {
			return false
		}
	}
	return v.Stream == nil || restorableStream(v.Stream)
}

// restorableStream reports whether a fold accepts a stream.
func restorableStream(s *rdb.StreamValue) bool {
	for i := range s.Entries {
		size := 0
		for _, b := range s.Entries[i].Fields {
			size += len(b)
		}
		if size > state.MaxValue {
			return false
		}
	}
	for i := range s.Groups {
		g := &s.Groups[i]
		if len(g.Name) > state.MaxValue {
			return false
		}
		for _, k := range g.Consumers {
			if len(k.Name) > state.MaxValue {
				return false
			}
		}
	}
	return true
}

// These are the bounds of one effect that creates a part of a value.
const (
	restoreElements = 512
	restoreBytes    = 1 << 20
)

// restore plans the effects that create a key.
type restore struct {
	c         *Ctx
	key       []byte
	continues bool // the key has earlier pieces of the value: see Pieces
}

// value plans the effects that create a value, then its deadline. If ttl is 0 the key gets no
// deadline.
func (r *restore) value(v *rdb.Value, ttl int64) {
	c := r.c
	//exhaustive:enforce
	switch v.Kind {
	case rdb.String:
		if ttl > 0 {
			c.Emit(effect.Set, r.key, v.Text, []byte("PXAT"), c.Int(ttl))
		} else {
			c.Emit(effect.Set, r.key, v.Text)
		}
		return
	case rdb.List:
		r.pieces(effect.RPush, v.Items, 1)
	case rdb.Set:
		r.pieces(effect.SAdd, v.Items, 1)
	case rdb.Hash:
		if !r.hash(v) {
			return
		}
	case rdb.ZSet:
		r.zset(v)
	case rdb.Stream:
		r.stream(v.Stream)
	}
	if ttl > 0 {
		c.Emit(effect.PExpireAt, r.key, c.Int(ttl))
	}
}

// pieces plans effects of bounded size for all items. An element of the collection has width items.
func (r *restore) pieces(op effect.Op, items [][]byte, width int) {
	for len(items) > 0 {
		n, size := 0, 0
		for n < len(items) && n < restoreElements*width && size < restoreBytes {
			for _, b := range items[n : n+width] {
				size += len(b)
			}
			n += width
		}
		r.c.spill()
		r.c.beginEffect()
		r.c.addArg(r.key)
		r.c.args = append(r.c.args, items[:n]...)
		r.c.emitOpen(r.c.ShardOf(r.key), op)
		items = items[n:]
	}
}

func (r *restore) zset(v *rdb.Value) {
	pairs := make([][]byte, 0, 2*len(v.Items))
	text := make([]byte, 0, 8*len(v.Items))
	for i, m := range v.Items {
		start := len(text)
		text = state.AppendScore(text, v.Scores[i])
		pairs = append(pairs, text[start:len(text):len(text)], m)
	}
	r.pieces(effect.ZAdd, pairs, 2)
}

// hash plans the fields whose deadline has not passed, then the deadlines. It returns false if no
// field is left.
func (r *restore) hash(v *rdb.Value) bool {
	if !r.c.KeepExpired {
		dropDue(v, r.c.Now)
	}
	if len(v.Items) == 0 {
		return false
	}
	r.pieces(effect.HSet, v.Items, 2)

	due := map[int64][][]byte{}
	for i, ms := range v.Deadlines {
		if ms > 0 {
			due[ms] = append(due[ms], v.Items[2*i])
		}
	}
	for _, ms := range sortedKeys(due) {
		for names := due[ms]; len(names) > 0; {
			n := min(len(names), restoreElements)
			args := append([][]byte{r.key, r.c.Int(ms), []byte("FIELDS"), r.c.Int(int64(n))}, names[:n]...)
			r.c.spill()
			r.c.Emit(effect.HPExpireAt, args...)
			names = names[n:]
		}
	}
	return true
}

// dropDue removes the fields of a hash whose deadline has passed.
func dropDue(v *rdb.Value, now int64) {
	n := 0
	for i, ms := range v.Deadlines {
		if ms > 0 && ms <= now {
			continue
		}
		v.Deadlines[n] = ms
		v.Items[2*n], v.Items[2*n+1] = v.Items[2*i], v.Items[2*i+1]
		n++
	}
	if v.Deadlines != nil {
		v.Deadlines, v.Items = v.Deadlines[:n], v.Items[:2*n]
	}
}
