package undo

import (
	"cmp"
	"slices"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// share is what one shard has of a group of the log, as far as the request may select it. The
// frames of an earlier undo have a share for each bundle.
type share struct {
	owner *selection
	groupID
	start  log.Cursor // of the first frame
	shards int        // how many have a share of the group
	byUndo bool       // an undo has written the group

	// order is the number of the leg, the id of the last group over several shards, and the number
	// of the frame within the shard. The last is 0 for a group over several shards.
	order [3]uint64

	commands []commandShare
	cut      bool // the request leaves out some of the changes
}

// groupID is the same for the shares that belong together.
type groupID struct{ txn, bundle uint64 }

// commandShare is what one shard has of a command. Frames of the old format don't say where a
// command ends, so their group counts as one command.
type commandShare struct {
	step    uint32   // as in log.Frame
	clauses uint     // those of the request's pattern that frames have met; see history.Pattern.Match
	frames  []uint64 // those that match
	extent
	conn  *connection  // that has sent the command
	count commandCount // of the frames that match

	// See passes.noteKeys.
	hashes  []uint64
	keyless bool

	// These are needed until the command's last frame is read.
	keys   map[dbKey]bool // of the frames that match
	others []otherFrame
}

type dbKey struct {
	db  uint16
	key string
}

// otherFrame is a frame with one key that meets no clause of the request's pattern.
type otherFrame struct {
	dbKey
	n  uint64
	op effect.Op
}

// extent says whether some changes have to be undone together.
type extent struct {
	key     dbKey // the first one
	keys    int   // 0, 1, or more than 1 for any greater number
	creates bool  // they do more than delete
}

func (x *extent) add(y extent) {
	x.creates = x.creates || y.creates
	if x.keys == 0 {
		x.key, x.keys = y.key, y.keys
	} else if y.keys > 1 || y.keys == 1 && y.key != x.key {
		x.keys = 2
	}
}

func (x *extent) addEffect(e *effect.Effect) {
	x.creates = x.creates || !e.Op.OnlyDeletes()
	if e.Op.Keys() == effect.NoKeys {
		x.keys = 2
	}
	e.EachKey(func(key []byte) {
		if x.keys < 2 {
			x.add(extent{key: dbKey{e.DB, string(key)}, keys: 1})
		}
	})
}

// beginShare begins the share whose first frame is f, with the number n.
func (s *selection) beginShare(f *log.Frame, n, bundle uint64) {
	s.share = share{
		owner: s, groupID: groupID{f.Txn, bundle}, shards: log.ShardSet(f.Mask).Len(), byUndo: undoOf(f) != "",
		start: f.Cursor, order: [3]uint64{s.leg, s.lastTxn, n + 1},
	}
	if f.Txn != 0 {
		s.lastTxn, s.share.order = f.Txn, [3]uint64{s.leg, f.Txn, 0}
	}
}

// command returns the share of the command that has logged a frame.
func (g *share) command(f *log.Frame) *commandShare {
	if n := len(g.commands); n == 0 || g.commands[n-1].step != f.Step {
		g.endCommand()
		g.commands = append(g.commands, commandShare{step: f.Step})
	}
	return &g.commands[len(g.commands)-1]
}

// endCommand completes the last command. A command such as RENAME logs several frames for a key,
// and its pattern knows only some of them. So all of the command's frames on that key match.
func (g *share) endCommand() {
	if len(g.commands) == 0 {
		return
	}
	c := &g.commands[len(g.commands)-1]
	for _, f := range c.others {
		if c.keys[f.dbKey] {
			c.frames, c.creates = append(c.frames, f.n), c.creates || !f.op.OnlyDeletes()
		} else {
			g.cut = true
		}
	}
	c.keys, c.others = nil, nil
	if c.clauses == 0 && len(c.frames) == 0 {
		g.commands = g.commands[:len(g.commands)-1]
	}
}

// About the memory of a share that waits for joinShares, and that of a transaction in one shard.
const (
	shareBytes = 400
	spanBytes  = 100
)

// mostDivided is the number of shares from which a search in passes has them joined.
const mostDivided = 1024

// endShare decides about the share that has been read, or leaves that to joinShares.
func (s *selection) endShare() error {
	g := &s.share
	g.endCommand()
	switch {
	case len(g.commands) == 0:
		// Nothing of it matches.
	case g.txn == 0:
		s.selectGroup([]*share{g})
	default:
		if s.divided = append(s.divided, new(*g)); s.pause == nil {
			s.take(nil, shareBytes*int64(len(g.commands)))
		}
	}
	s.share = share{}

	if s.short == nil && s.pause != nil && len(s.divided) >= mostDivided {
		return s.pause()
	}
	return s.short
}

// joinShares decides about the groups over several shards whose ids are less than before. REQUIRES:
// the selections have all shares of these groups.
func joinShares(selections []*selection, before uint64) {
	var ids []groupID
	groups := map[groupID][]*share{}
	for _, s := range selections {
		s.divided = slices.DeleteFunc(s.divided, func(g *share) bool {
			if g.txn >= before {
				return false
			}
			if groups[g.groupID] == nil {
				ids = append(ids, g.groupID)
			}
			groups[g.groupID] = append(groups[g.groupID], g)
			return true
		})
	}
	for _, id := range ids {
		groups[id][0].owner.selectGroup(groups[id])
	}
}

// addTransactions numbers the transactions of some selections, and counts those that are cut.
func (r *run) addTransactions(selections []*selection) {
	for _, s := range selections {
		slices.SortFunc(s.spans, func(a, b transactionSpan) int { return cmp.Compare(a.last, b.last) })
		for _, span := range s.spans {
			// All spans of a transaction point to it, so it is numbered only once.
			if span.number == 0 {
				r.transactions = append(r.transactions, span.transaction)
				span.number = len(r.transactions)
			}
		}
		r.cutTransactions += s.cutGroups
		r.cutFlush = r.cutFlush || s.cutsFlush()
		s.divided = nil
	}
}

// transactionSpan has the numbers of a transaction's first and last matching frame in one shard.
type transactionSpan struct {
	first, last uint64
	*transaction
}

// selectGroup selects the commands of a group that meet all clauses of the request's pattern. If
// their changes have to be undone together, it makes them a transaction.
func (s *selection) selectGroup(shares []*share) {
	met := map[uint32]uint{}
	for _, g := range shares {
		for i := range g.commands {
			met[g.commands[i].step] |= g.commands[i].clauses
		}
	}

	var all extent
	var selected []*commandShare // only for passes
	steps := map[uint32]bool{}
	first := shares[0]
	takesAll := s.only != nil && len(s.req.Except) == 0 // a shard without a share has only expiries
	cut := !first.byUndo && len(shares) < first.shards && !takesAll
	frames := make([][]uint64, len(shares))
	for i, g := range shares {
		cut = cut || g.cut
		for k := range g.commands {
			c := &g.commands[k]
			if len(c.frames) == 0 || s.pattern != nil && met[c.step] != s.pattern.Parts() {
				cut = true
				continue
			}
			if all.add(c.extent); s.passes != nil {
				selected = append(selected, c)
			}
			c.conn.addSelected(c.count, len(c.frames))
			steps[c.step], frames[i] = true, append(frames[i], c.frames...)
		}
		g.owner.matching.add(frames[i]...)
	}

	// The keys that an undo has put into one group have nothing to do with each other, unless they
	// are a bundle. By field, "MULTI, HSET h ..., EXPIRE h 60, EXEC" is one save of one object.
	whole := all.creates && (all.keys > 1 || (len(steps) > 1 && !s.req.ByField))
	if first.byUndo {
		whole, cut = first.bundle != 0, cut && first.bundle != 0
	}
	if len(steps) > 0 {
		s.noteGroup(first.start, first.txn)
	}
	if cut && len(steps) > 0 {
		s.cutGroups++
	}
	if !whole || s.req.Partial || !s.passes.takes(s, selected) {
		return
	}
	s.take([]byte(all.key.key), spanBytes*int64(len(shares)))
	tx := &transaction{order: first.order}
	for i, g := range shares {
		if len(frames[i]) > 0 {
			g.owner.spans = append(g.owner.spans, transactionSpan{slices.Min(frames[i]), slices.Max(frames[i]), tx})
		}
	}
}
