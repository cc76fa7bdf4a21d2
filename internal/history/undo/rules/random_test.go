package rules

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/testkit/reach"
)

// keyTypes are the first letters of the keys: number, hash, set, sorted set, list and stream.
const keyTypes = "nhszlx"

// forms has arguments for the write commands, by key type; those of '*' fit all types. K and J are
// two keys, M is a field or member, N a small number, D a few hundred ms, T a time that far
// ahead, and S the next second. The forms with a "!" are picked more often, because most rules need
// several of them to meet on one part.
var forms = map[byte]string{
	'n': `!SET K N; !SET K N PXAT T; !INCRBY K N; !DECRBY K N; !APPEND K N; !MSET K N J N; !SET K N NX;
		!SET K N NX PXAT T; GETEX K PXAT T; GETDEL K; GETSET K N; SETNX K N; SETEX K 1 N; PSETEX K D N;
		MSETNX K N J N; MSETEX 2 K N J N PXAT T; SETRANGE K 0 N; INCR K; DECR K; INCRBYFLOAT K 0.5;
		INCREX K BYINT N PXAT T; DELEX K IFNE N; DELIFEQ K N; SETBIT K 7 1; BITOP OR K K J; BITFIELD K SET u2 6 N;
		PFADD K M; PFMERGE K J; PFDEBUG TODENSE K`,
	'h': `!HSET K M N; !HSET K M N M N; !HDEL K M; !HINCRBY K M N; !HPEXPIREAT K T FIELDS 1 M; !HSETNX K M N;
		HMSET K M N; HINCRBYFLOAT K M 0.5; HEXPIRE K 1 FIELDS 1 M; HPEXPIRE K D FIELDS 1 M; HEXPIREAT K S FIELDS 1 M;
		HPERSIST K FIELDS 1 M; HGETEX K PXAT T FIELDS 1 M; HSETEX K PXAT T FIELDS 1 M N; HGETDEL K FIELDS 1 M`,
	's': `!SADD K M; !SADD K M M; !SREM K M; !SMOVE K J M; !SPOP K 9;
		SINTERSTORE K K J; SUNIONSTORE K K J; SDIFFSTORE K K J`,
	'z': `!ZADD K N M; !ZADD K N M N M; !ZREM K M; !ZINCRBY K N M; !ZPOPMIN K; !ZADD K GT N M;
		ZREMRANGEBYRANK K 0 0; ZREMRANGEBYSCORE K 0 N; ZREMRANGEBYLEX K - +; ZPOPMAX K; ZMPOP 2 K J MIN;
		BZPOPMIN K 0; BZPOPMAX K 0; BZMPOP 0 2 K J MAX; ZRANGESTORE K J 0 1; ZUNIONSTORE K 2 K J; ZINTERSTORE K 2 K J;
		ZDIFFSTORE K 2 K J; GEOADD K N N M; GEOSEARCHSTORE K J FROMMEMBER M BYRADIUS 200 km;
		GEORADIUS J N N 200 km STORE K; GEORADIUSBYMEMBER J M 200 km STORE K`,
	'l': `!RPUSH K M; !LPUSH K M M; !LPOP K; !RPOP K; !LREM K 1 M; !LMOVE K J LEFT RIGHT; !LTRIM K 0 1;
		LPUSHX K M; RPUSHX K M; LSET K 0 M; LINSERT K BEFORE M M; LMOVEM K J LEFT RIGHT COUNT N BULK; RPOPLPUSH K J;
		LMPOP 2 K J LEFT COUNT N; BLPOP K J 0; BRPOP K J 0; BLMOVE K K LEFT RIGHT 0; BLMOVEM K J RIGHT LEFT 0;
		BRPOPLPUSH K J 0; BLMPOP 0 1 K RIGHT; SORT J ALPHA STORE K`,
	'x': `!XADD K * f N; !XADD K * g N; !XTRIM K MAXLEN 1; !XGROUP CREATE K g $;
		!XGROUP CREATE K g 0 MKSTREAM; !XREADGROUP GROUP g c STREAMS K >;
		XDEL K 1000-0; XDELEX K DELREF IDS 1 1000-0; XSETID K T; XGROUP CREATECONSUMER K g M;
		XGROUP DELCONSUMER K g c; XGROUP DESTROY K g; XGROUP SETID K g 0; XACK K g 1000-0; XACKDEL K g IDS 1 1000-0;
		XNACK K g FAIL IDS 1 1000-0 FORCE; XCLAIM K g M 0 1000-0 FORCE; XAUTOCLAIM K g M 0 0;
		XCFGSET K IDMP-MAXSIZE N; XIDMPRECORD K p M 1000-0`,
	'*': `!DEL K; !UNLINK K; !UNLINK K J; !PEXPIREAT K T; !PERSIST K; !RENAME K J; !SET K N;
		RENAMENX K J; COPY K J REPLACE; EXPIRE K 1; PEXPIRE K D; EXPIREAT K S`,
}

// withoutForm are the writers that a world can't run: it has one database, and its steps are text.
var withoutForm = []string{"move", "restore", "restore-asking"}

// writers returns the commands of the table that plan changes of the keys that they name.
func writers() []*command.Command {
	return slices.DeleteFunc(slices.Clone(command.All()), func(c *command.Command) bool {
		return c.Flags&command.Write == 0 || c.Plan == nil || !c.HasKeys() || slices.Contains(withoutForm, c.Name)
	})
}

// choices returns the forms of all writers by key type. A form is repeated to give it more weight.
var choices = sync.OnceValue(func() map[byte][]string {
	byType := map[byte][]string{}
	for _, writer := range writers() {
		for typ, list := range forms {
			for form := range strings.SplitSeq(list, ";") {
				form, frequent := strings.CutPrefix(strings.TrimSpace(form), "!")
				if c, _ := command.Resolve(bytes.Fields([]byte(form))); c != writer {
					continue
				}
				weight := 1
				if frequent {
					weight = 8
				}
				byType[typ] = append(byType[typ], slices.Repeat([]string{form}, weight)...)
			}
		}
	}
	return byType
})

// randomCommand returns a command on the two keys of a type.
func randomCommand(r *rand.Rand, typ byte, now int) string {
	from, k := choices()[[]byte{typ, typ, typ, '*'}[r.IntN(4)]], r.IntN(2)
	words := strings.Fields(from[r.IntN(len(from))])
	for i, word := range words {
		switch word {
		case "K":
			words[i] = fmt.Sprintf("%c%d", typ, k)
		case "J":
			words[i] = fmt.Sprintf("%c%d", typ, 1-k)
		case "M":
			words[i] = string(rune('a' + r.IntN(3)))
		case "N":
			words[i] = fmt.Sprint(1 + r.IntN(3))
		case "D":
			words[i] = fmt.Sprint(100 * (1 + r.IntN(4)))
		case "S":
			words[i] = fmt.Sprint(now/1000 + 1)
		case "T":
			words[i] = fmt.Sprint(now + 100*(1+r.IntN(4)))
		}
	}
	return strings.Join(words, " ")
}

// randomHistory returns steps in which the application and the client "bad" write a few keys.
func randomHistory(seed int) (steps []string) {
	r, now := rand.New(rand.NewPCG(uint64(seed), 1)), 1000
	types := []byte{keyTypes[r.IntN(len(keyTypes))], keyTypes[r.IntN(len(keyTypes))]}
	next := func() string { return randomCommand(r, types[r.IntN(4)/3], now) }

	for i := range 6 + r.IntN(12) {
		step := next()
		for r.IntN(4) == 0 {
			step += " & " + next()
		}
		if i >= 3 && r.IntN(2) == 0 {
			step = "bad " + step
		}
		if r.IntN(12) == 0 {
			now += 200
			step = fmt.Sprint("at ", now)
		}
		steps = append(steps, step)
	}
	return steps
}

// TestEveryWriterIsReached: random histories change keys with each write command and each effect.
func TestEveryWriterIsReached(t *testing.T) {
	w, missing := newWorld(t), writers()
	var lines []string
	for seed := 0; seed < 50_000 && len(missing) > 0; seed++ {
		w.reset()
		for _, step := range randomHistory(seed) {
			for line := range strings.SplitSeq(strings.TrimPrefix(step, "bad "), " & ") {
				groups, frames := w.groups, len(w.frames)
				w.run(line)
				wrote := w.groups > groups && len(w.frames) > frames
				if i := slices.Index(missing, w.ctx.Cmd); wrote && i >= 0 {
					missing, lines = slices.Delete(missing, i, i+1), append(lines, line)
				}
			}
		}
	}

	for _, c := range missing {
		t.Errorf("%s changes no key in random histories: give it arguments in forms", strings.ToUpper(c.Name))
	}
	reach.AllEffects(t, lines)
}
