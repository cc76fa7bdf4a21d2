package command

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// A stop is a place at which a SCAN can end with a short cursor, without its low bits, which are 0.

// StopBits is the number of bits of a stop within its shard.
const StopBits = positionBits - zeroBits

// StopOf returns the last stop before the key with a hash, if there are so many shards.
func StopOf(hash uint64, shards int) uint64 {
	return uint64(ShardOfHash(hash, shards))<<StopBits | hash>>(64-StopBits)
}

// Tally answers KEYS, SCAN, DBSIZE, PREFIX.STATS or PREFIX.DIGEST for a database that is too large
// to be in memory at once. It gets the keys between one stop and another at a time, in order.
type Tally struct {
	name   string
	scan   scanOptions // cursor and count say what is left to do
	stats  state.PrefixStats
	digest uint64
	found  []foundKey
	bytes  int64
}

type foundKey struct {
	shard int
	name  []byte
}

// NewTally begins a tally, and returns the stop at which its keys begin. REQUIRES: the command
// accepts the arguments.
func NewTally(cmd *Command, args [][]byte) (t *Tally, from uint64) {
	t = &Tally{name: cmd.Name}
	if t.name == "scan" {
		t.scan, _ = parseScan(args)
	}
	return t, placeOf(t.scan.cursor) >> zeroBits
}

// Add adds the keys of c, which end before a stop. It reports whether it needs those after them.
func (t *Tally) Add(c *Ctx, to uint64) (more bool) {
	if t.name == "scan" {
		return t.addToScan(c, to)
	}
	for shard, ks := range c.Shards {
		switch t.name {
		case "dbsize":
			t.stats.Keys += ks.Len() - ks.Hidden()
		case "prefix.stats":
			s := ks.Stats(c.Args[1], c.Now)
			t.stats.Keys, t.stats.WithDeadline = t.stats.Keys+s.Keys, t.stats.WithDeadline+s.WithDeadline
		case "prefix.digest":
			n, digest := ks.Digest(c.Args[1], c.Now)
			t.stats.Keys, t.digest = t.stats.Keys+n, t.digest+digest
		case "keys":
			prefix, match := keysLike(c.Args[1])
			if match == nil {
				match = func(key []byte) bool { return bytes.Equal(key, c.Args[1]) }
			}
			ks.AscendPrefix(prefix, func(e state.Entry) bool {
				if key := e.Key(); match(key) && !c.due(e) && !ks.Hides(key) {
					t.addKey(shard, key)
				}
				return true
			})
		}
	}
	return true
}

func (t *Tally) addToScan(c *Ctx, to uint64) (more bool) {
	t.scan.cursor = runScan(c, &t.scan, func(key []byte) { t.addKey(0, key) })
	if t.scan.cursor != 0 && placeOf(t.scan.cursor)>>zeroBits < to {
		return false
	}

	// The scan has run past the last of these keys.
	if t.scan.cursor = cursorOf(to << zeroBits); to>>StopBits == uint64(len(c.Shards)) {
		t.scan.cursor = 0
	}
	t.scan.count -= int64(keyCount(c))
	return t.scan.count > 0
}

func (t *Tally) addKey(shard int, key []byte) {
	t.found = append(t.found, foundKey{shard, bytes.Clone(key)})
	t.bytes += int64(len(key)) + 16
}

// ReplyBytes returns about the size of the reply so far.
func (t *Tally) ReplyBytes() int64 { return t.bytes }

// Reply appends the command's reply.
func (t *Tally) Reply(w *resp.Writer) {
	switch t.name {
	case "dbsize":
		w.Int(int64(t.stats.Keys))
	case "prefix.stats":
		ReplyPrefixStats(w, t.stats)
	case "prefix.digest":
		replyDigest(w, t.stats.Keys, t.digest)
	case "keys":
		slices.SortFunc(t.found, func(a, b foundKey) int { return cmp.Or(a.shard-b.shard, bytes.Compare(a.name, b.name)) })
		w.Array(len(t.found))
		for _, k := range t.found {
			w.Bulk(k.name)
		}
	case "scan":
		writeScan(&Ctx{W: w}, func(write func([]byte)) uint64 {
			for _, k := range t.found {
				write(k.name)
			}
			return t.scan.cursor
		})
	}
}
