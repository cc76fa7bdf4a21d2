package command

import (
	"fmt"

	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// planPrefixStats plans PREFIX.STATS prefix.
func planPrefixStats(c *Ctx) {
	var sum state.PrefixStats
	for _, ks := range c.Shards {
		s := ks.Stats(c.Args[1], c.Now)
		sum.Keys += s.Keys
		sum.WithDeadline += s.WithDeadline
	}
	ReplyPrefixStats(c.W, sum)
}

// ReplyPrefixStats writes the reply of PREFIX.STATS.
func ReplyPrefixStats(w *resp.Writer, sum state.PrefixStats) {
	w.Map(2)
	w.BulkString("keys")
	w.Int(int64(sum.Keys))
	w.BulkString("expires")
	w.Int(int64(sum.WithDeadline))
}

// planPrefixDigest plans PREFIX.DIGEST prefix. The digest is the sum of the shards' digests.
func planPrefixDigest(c *Ctx) {
	if len(c.Args) > 2 {
		c.W.Error("ERR PREFIX.DIGEST at cursors is for connections to a server, outside of transactions and scripts")
		return
	}
	var keys int
	var digest uint64
	for _, ks := range c.Shards {
		n, d := ks.Digest(c.Args[1], c.Now)
		keys += n
		digest += d
	}
	replyDigest(c.W, keys, digest)
}

func replyDigest(w *resp.Writer, keys int, digest uint64) {
	w.Array(2)
	w.Int(int64(keys))
	w.BulkString(FormatDigest(digest))
}

// FormatDigest formats a sum of shards' digests as PREFIX.DIGEST shows it.
func FormatDigest(sum uint64) string { return fmt.Sprintf("%016x", sum) }
