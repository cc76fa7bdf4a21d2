package fromredis

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// This file finds out what a Redis has lost, when it sends a full copy.

// checkpoint says where the store's logs ended at an offset of the primary's stream.
type checkpoint struct {
	offset, ms int64
	tails      []log.Cursor
}

// checkpoints lead from the offset of a dump to the store's state of that time. The oldest is
// first, and the last one is the present position.
type checkpoints []checkpoint

const (
	checkpointMS    = 50
	mostCheckpoints = 4096
)

// add adds the present position. Older checkpoints are kept further and further apart.
func (list *checkpoints) add(c checkpoint) {
	all := *list
	if n := len(all); n >= 2 && c.ms-all[n-2].ms < checkpointMS {
		all = all[:n-1]
	}
	if len(all) >= mostCheckpoints {
		kept := all[:1]
		for i := 1; i < len(all)-1; i++ {
			if next := all[i+1].ms; next-kept[len(kept)-1].ms > (c.ms-next)/100 {
				kept = append(kept, all[i])
			}
		}
		all = append(kept, all[len(all)-1])
	}
	*list = append(all, c)
}

// around returns the checkpoints before and after an offset.
func (list checkpoints) around(offset int64) (before, after checkpoint, ok bool) {
	i := slices.IndexFunc(list, func(c checkpoint) bool { return c.offset > offset })
	switch {
	case i <= 0:
		return before, after, false
	case list[i-1].offset == offset:
		return list[i-1], list[i-1], true
	}
	return list[i-1], list[i], true
}

// askInfo returns the fields of the primary's INFO that lossOf needs. A replica's user may lack the
// permission. The result is then empty.
func askInfo(c *client.Conn) client.Info {
	reply, _ := c.Do(replyLimit, "INFO", "all")
	return client.ParseInfo(reply)
}

// lossOf says what a Redis has lost of the stream that the store has followed. replid is from its
// answer to PSYNC. reached is the store's offset, or 0 after a crash of the store.
func lossOf(info client.Info, replid string, last *linkRecord, reached int64) (lost harm.Loss, dumpOffset int64) {
	sameProcess := last.RunID != "" && info["run_id"] == last.RunID
	next, _ := info.Int("second_repl_offset")
	switch {
	case last.Replid == "":
		return harm.LostUnknown, 0
	case replid == last.Replid:
		return harm.LostNothing, 0
	case info["master_replid2"] == last.Replid && reached > 0:
		// Redis has loaded a dump, or was a replica, and has the stream up to the byte before next.
		if next > reached {
			return harm.LostNothing, 0
		}
		return harm.LostRecent, next - 1
	case info["role"] != "master" || next > 0:
		return harm.LostUnknown, 0
	case sameProcess: // after an hour without replicas, Redis drops its backlog and takes a new ID
		return harm.LostNothing, 0
	case last.RunID != "" && info["rdb_last_load_keys_loaded"] == "0" && info["aof_enabled"] == "0":
		return harm.LostEverything, 0
	}
	return harm.LostUnknown, 0
}

// explainCopy tells a loader that has a whole copy what Redis has lost. release frees the keys that
// the loader gets for that.
func (r *Replica) explainCopy(ctx context.Context, l *engine.Loader, info client.Info, replid string) (release func()) {
	lost, dumpOffset := lossOf(info, replid, r.links.read(), r.offset.Load())
	if r.hasOwnWrites() {
		lost = harm.LostUnknown
	}
	l.Origin.Lost, l.Origin.Streams = lost, &r.streams
	l.Origin.MayHaveFlushed = info["run_id"] == "" || info["cmdstat_flushall"]+info["cmdstat_flushdb"] != ""
	if lost != harm.LostRecent {
		return func() {}
	}

	dump, dumpMS, err := r.rebuildDump(ctx, l, dumpOffset)
	if err == nil {
		l.Origin.Dump, l.Origin.DumpMS = dump, dumpMS
	} else {
		l.Origin.Lost = harm.LostUnknown
		r.logger.Warn("replication: Redis has lost writes, but they can't be told from later ones", "reason", err)
	}
	return func() {
		for _, shard := range dump {
			shard.Keys.Release()
		}
	}
}

// hasOwnWrites reports whether the store was a primary since it last followed Redis. A copy then
// removes writes that Redis never had.
func (r *Replica) hasOwnWrites() bool {
	return sidefile.Cutover(r.eng.FS(), r.eng.Dir().Path(), true) != nil
}

// rebuildDump builds the keys that have changed since an offset, as they were then. The caller
// releases them, also after an error.
func (r *Replica) rebuildDump(
	ctx context.Context, l *engine.Loader, offset int64,
) (dump []engine.DumpShard, ms int64, err error) {
	before, after, ok := r.checkpoints.around(offset)
	if !ok {
		return nil, 0, errors.New("its dump is older than kevy's last start or full resync")
	}
	h, err := history.Live(ctx, r.eng)
	if err != nil {
		return nil, 0, err
	}

	for shard, from := range before.tails {
		changed := map[engine.DBKey]bool{}
		err := eachChange(h, shard, from, h.Tail(shard), func(key []byte, e *effect.Effect) {
			changed[engine.DBKey{DB: int(e.DB), Key: string(key)}] = true
		})
		if err != nil {
			return dump, 0, err
		}
		keys, err := buildKeys(h, shard, from, changed)
		if err != nil {
			return dump, 0, err
		}
		dump = append(dump, engine.DumpShard{Changed: changed, Keys: keys})

		// The dump was made somewhere between the checkpoints.
		err = eachChange(h, shard, from, after.tails[shard], func(_ []byte, e *effect.Effect) {
			l.Approach(shard, &dump[shard], e)
		})
		if err != nil {
			return dump, 0, err
		}
	}
	return dump, before.ms, nil
}

// buildKeys builds some keys of a shard as they were at a cursor. It takes their names in all
// databases, because an earlier SWAPDB may have moved them.
func buildKeys(h *history.History, shard int, at log.Cursor, keys map[engine.DBKey]bool) (*keyspaces.Shard, error) {
	names := make(map[string]bool, len(keys))
	for k := range keys {
		names[k.Key] = true
	}
	only := func(e *effect.Effect) bool {
		return e.Op.Keys() != effect.Keyless && e.Restrict(func(key []byte) bool { return names[string(key)] })
	}
	return h.BuildShard(shard, at, history.Wanted{}, only, func(int64) {})
}

// eachChange calls visit with what the frames between two cursors do to each key.
func eachChange(h *history.History, shard int, from, to log.Cursor, visit func(key []byte, e *effect.Effect)) error {
	var e effect.Effect
	_, err := h.Scan(shard, from, to, new(history.Query), func(f *log.Frame, _ uint64) error {
		if f.Op.Keys() == effect.NoKeys {
			return fmt.Errorf("the lost writes include a %s", f.Op)
		}
		if err := f.Effect(&e); err != nil {
			return err
		}
		for i := range e.NumKeys() {
			key, own := e.OnKey(i)
			visit(key, &own)
		}
		return nil
	})
	return err
}
