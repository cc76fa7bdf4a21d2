package writeback

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history/undo"
)

// script compares streams with their digests, checks guards, and then runs a transaction.
//
//go:embed script.lua
var script []byte

// mostScriptArgs is the most arguments of a command in the script. Lua's stack holds 8,000 values.
const mostScriptArgs = 7000

// watchedStream is a stream with the digest of all that WATCH does not cover.
type watchedStream struct {
	undo.RemoteKey
	digest string
}

// queueScript queues a call of the script.
func (c *conn) queueScript(streams []watchedStream, guards []guard, commands []command) {
	args := [][]byte{script, number(0), number(int64(len(streams)))}
	for _, s := range streams {
		args = append(args, number(int64(s.DB)), s.Key, []byte(s.digest))
	}
	args = append(args, number(int64(len(guards))))
	for _, g := range guards {
		args = g.read.appendTo(append(args, number(int64(g.db)), []byte(g.test), []byte(g.value)))
	}
	for _, cmd := range commands {
		args = cmd.appendTo(args)
	}
	c.queue("EVAL", args...)
}

// appendTo appends a command as the script takes it.
func (cmd command) appendTo(args [][]byte) [][]byte {
	return append(append(args, number(int64(1+len(cmd.args))), []byte(cmd.verb)), cmd.args...)
}

// WatchStreams implements undo.Remote.
func (r *redis) WatchStreams(keys []undo.RemoteKey) error {
	for _, k := range keys {
		r.streams = append(r.streams, watchedStream{RemoteKey: k})
	}
	r.conn.queueScript(r.streams, nil, nil)
	r.conn.queue("INFO", []byte("replication"))
	replies, err := r.conn.flush()
	if errors.As(err, new(client.Error)) {
		return fmt.Errorf("%w, for which the user needs +eval +type +xinfo: %w", undo.ErrUnwatched, err)
	}
	if err != nil {
		return err
	}

	digests, _ := replies[0].([]any)
	if len(digests) != len(keys) {
		return fmt.Errorf("the reply of Redis to EVAL is %.100v", replies[0])
	}
	for i := range digests {
		r.streams[i].digest, _ = digests[i].(string)
	}
	return r.await(client.ParseInfo(replies[1]))
}

// execScript is exec for a transaction that must run only while the streams have their digests.
func (tx *transaction) execScript(streams []watchedStream) error {
	tx.unmark()

	// A full Redis takes a SET from a script that has written before. The DEL counts as such a write,
	// although it finds no key. So an undo that only deletes can set its marks.
	commands := append([]command{
		{"SELECT", [][]byte{number(int64(tx.firstDB))}}, {"DEL", [][]byte{tx.redis.marker}},
	}, tx.commands...)
	if err := tx.rehearse(commands); err != nil {
		return err
	}

	tx.conn.queue("MULTI")
	tx.conn.queueScript(streams, tx.guards, commands)
	tx.conn.queue("EXEC")
	replies, err := tx.conn.flush()
	if err != nil {
		return err
	}
	results, ran := replies[len(replies)-1].([]any)
	if !ran {
		return undo.ErrChanged
	}
	if err := firstRefusal([]string{"EVAL"}, results); err != nil {
		return err
	}
	_, err = resultsOf(commands, results[0])
	return err
}

// rehearse is redis.rehearse for the commands of a script, and for what its guards need.
func (tx *transaction) rehearse(commands []command) error {
	if len(tx.guards) == 0 {
		return tx.redis.rehearse(commands)
	}
	if len(tx.guards) > mostGuards {
		return fmt.Errorf("%w, because more than %d fields or members would block Redis", undo.ErrUncounted, mostGuards)
	}
	needed := []command{{"EVAL", [][]byte{[]byte("return 0"), number(0)}}}
	for _, g := range tx.guards {
		needed = append(needed, g.read)
	}
	err := tx.redis.rehearse(append(needed, commands...))
	if errors.As(err, new(client.Error)) && !isOOM(err) {
		return fmt.Errorf("%w, for which the user needs +eval +@read +@write: %w", undo.ErrUncounted, err)
	}
	return err
}

// rehearse asks Redis whether it would take the commands, and runs none. A script learns too late
// that its user lacks XADD: it has deleted the stream by then.
func (r *redis) rehearse(commands []command) error {
	if err := r.stage.connect(); err != nil {
		return err
	}
	c := r.stage.conn // DISCARD would end the WATCH of the group's connection
	c.queue("MULTI")
	for _, cmd := range commands {
		c.queue(cmd.verb, cmd.args...)
	}
	c.queue("DISCARD")
	verbs := c.verbs
	replies, err := c.flush()
	if !isOOM(err) {
		return err
	}

	// The marks need no room, because the script deletes them. All other refusals count.
	for i, cmd := range commands {
		if refusal, _ := replies[1+i].(client.Error); isOOM(refusal) && bytes.Equal(cmd.args[0], r.marker) {
			replies[1+i] = nil
		}
	}
	return firstRefusal(verbs, replies)
}
