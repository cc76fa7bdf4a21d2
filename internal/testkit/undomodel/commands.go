package undomodel

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/testkit/wire"
)

// form is a kind of command. In its words, the first letter of a key's name stands for a random key
// of that type, F for a field or member, and N for a number that is new. NEW is a new member.
type form struct {
	words string
	verb  verb
}

// The forms by what they do to a history.
var (
	// commuting commands have the same effect whatever has happened before.
	commuting = []form{
		{"INCRBY n N", add},
		{"HINCRBY h F N", add},
		{"ZINCRBY z N F", add},
		{"SADD s NEW", set},
		{"LPUSH l N", pushLeft},
		{"RPUSH l N", pushRight},
	}
	pops     = []form{{"LPOP l", pop}, {"RPOP l", pop}}
	sets     = []form{{"SET n N", set}, {"HSET h F N", set}, {"ZADD z N F", set}}
	removals = []form{{"HDEL h F", remove}, {"ZREM z F", remove}}

	// Bad transactions have none of these, so the model need not know which parts a deletion finds.
	members   = []form{{"SADD s F", set}, {"SREM s F", remove}}
	deletions = []form{
		{"DEL n", deleteKey}, {"DEL h", deleteKey}, {"DEL z", deleteKey}, {"DEL s", deleteKey}, {"DEL l", deleteKey},
	}
)

// keysPerType and namesPerKey are small, so that clients meet often.
const keysPerType, namesPerKey = 3, 3

// command is a command with its deed.
type command struct {
	args []string
	deed
}

// command returns a random command of one of the forms.
func (r *run) command(forms ...[]form) command {
	all := slices.Concat(forms...)
	f := all[r.rnd.IntN(len(all))]
	c := command{args: strings.Fields(f.words), verb: f.verb}
	c.args[1] = r.key(c.args[1], r.rnd.IntN(keysPerType))
	c.key = c.args[1]
	r.number++
	for i, word := range c.args {
		switch word {
		case "F":
			c.name = "f" + strconv.Itoa(r.rnd.IntN(namesPerKey))
			c.args[i] = c.name
		case "NEW":
			c.name = "new" + strconv.Itoa(r.number)
			c.args[i] = c.name
		case "N":
			c.value = strconv.Itoa(r.number * r.number)
			c.args[i] = c.value
		}
	}
	return c
}

// key returns the name of a key. All keys of a run are in one slot of a cluster.
func (r *run) key(typ string, n int) string { return r.Prefix + typ + strconv.Itoa(n) }

// done returns the command's deed as its reply shows it. ok is false if it has changed nothing.
func (c command) done(reply string) (d deed, ok bool) {
	if c.verb == pop {
		c.value = reply
		return c.deed, reply != ""
	}
	counts := c.verb == remove || c.verb == deleteKey || c.args[0] == "SADD"
	return c.deed, !counts || reply != "0"
}

// read returns the keys of a run that a server has.
func (r *run) read(do func(args ...string) wire.Reply) keys {
	k := keys{}
	for n := range keysPerType {
		if v := do("GET", r.key("n", n)); !v.Null {
			k[r.key("n", n)+" "] = v.Text()
		}
		for pair := range slices.Chunk(do("HGETALL", r.key("h", n)).Elems, 2) {
			k[r.key("h", n)+" "+pair[0].Text()] = pair[1].Text()
		}
		for pair := range slices.Chunk(do("ZRANGE", r.key("z", n), "0", "-1", "WITHSCORES").Elems, 2) {
			k[r.key("z", n)+" "+pair[0].Text()] = pair[1].Text()
		}
		for _, member := range do("SMEMBERS", r.key("s", n)).Elems {
			k[r.key("s", n)+" "+member.Text()] = ""
		}
		for _, element := range do("LRANGE", r.key("l", n), "0", "-1").Elems {
			k.do(deed{verb: pushRight, key: r.key("l", n), value: element.Text()})
		}
	}
	return k
}
