package undomodel

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// client is a named connection that is made again after a failure.
type client struct {
	*Options
	name string
	conn *wire.Conn
}

// patience is how long a command is repeated after failures.
const patience = 2 * time.Minute

// try sends commands in a pipeline, and returns the last reply. After an error it disconnects.
func (c *client) try(commands ...[]string) (reply wire.Reply, err error) {
	if c.conn == nil {
		if c.conn, err = c.Dial(); err != nil {
			return reply, err
		}
		commands = append([][]string{{"CLIENT", "SETNAME", c.name}}, commands...)
	}
	var requests [][][]byte
	for _, args := range commands {
		requests = append(requests, wire.Bytes(args...))
	}
	replies, err := c.conn.Pipeline(requests)
	for _, reply = range replies {
		err = errors.Join(err, reply.Err())
	}
	if err != nil {
		c.close()
		return reply, fmt.Errorf("%q: %w", commands, err)
	}
	return reply, nil
}

// repeat sends a command that does no harm if it runs twice. If the run is disturbed, it sends the
// command until it works.
func (c *client) repeat(args ...string) (reply wire.Reply, err error) {
	if c.Disturb == nil {
		return c.try(args)
	}
	err = wait.Poll(patience, func() (err error) {
		reply, err = c.try(args)
		return err
	})
	return reply, err
}

func (c *client) close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// script runs the commands in ARGV, each after its number of words, and returns their replies as
// one text. It notes that text under its own number, so that it runs once however often it is sent.
const script = `
local noted = redis.call('HGET', KEYS[1], ARGV[1])
if noted then return noted end
local replies, i = '', 2
while i <= #ARGV do
	local last = i + ARGV[i]
	local reply = redis.call(unpack(ARGV, i + 1, last))
	replies = replies .. (type(reply) == 'table' and 'OK' or reply or '') .. ','
	i = last + 1
end
if ARGV[1] ~= '' then redis.call('HSET', KEYS[1], ARGV[1], replies) end
return replies`

// send runs commands as one unit, and returns their replies. With once, a failure can't lose them
// or make them run twice.
func (r *run) send(c *client, commands []command, once bool) (replies []string) {
	r.t.Helper()
	switch {
	case once || len(commands) > 1 && r.rnd.IntN(2) == 0:
		args := []string{"EVAL", script, "1", r.Prefix + "replies", ""}
		if once {
			r.number++
			args[4] = strconv.Itoa(r.number)
		}
		for _, cmd := range commands {
			args = append(append(args, strconv.Itoa(len(cmd.args))), cmd.args...)
		}
		if once {
			return strings.Split(new(r.must(c.repeat(args...))).Text(), ",")
		}
		return strings.Split(new(r.must(c.try(args))).Text(), ",")
	case len(commands) == 1:
		return []string{new(r.must(c.try(commands[0].args))).Text()}
	}

	lines := [][]string{{"MULTI"}}
	for _, cmd := range commands {
		lines = append(lines, cmd.args)
	}
	for _, reply := range r.must(c.try(append(lines, []string{"EXEC"})...)).Elems {
		replies = append(replies, reply.Text())
	}
	return replies
}

func (r *run) must(reply wire.Reply, err error) wire.Reply {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("seed %d: %v", r.Seed, err)
	}
	return reply
}
