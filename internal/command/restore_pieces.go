package command

import (
	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Pieces restores one large value of an RDB file with a command for each piece, so that the whole
// value is never in memory twice. Others can see the incomplete key, so the store must have no
// clients. The zero value is ready for the first piece.
//
// Each command takes the arguments of a RESTORE with ABSTTL and an empty payload. REQUIRES:
// Ctx.KeepExpired.
type Pieces struct {
	begun    bool
	elements int // of all pieces so far
}

// restoreRow returns the row of RESTORE with another planner.
func restoreRow(plan func(*Ctx)) *Command {
	row := *Lookup([]byte("restore"))
	row.Plan = plan
	return &row
}

// Add returns the command that adds a piece to the key.
func (p *Pieces) Add(piece *rdb.Piece) *Command {
	return restoreRow(func(c *Ctx) { p.plan(c, piece) })
}

func (p *Pieces) plan(c *Ctx, piece *rdb.Piece) {
	r := restore{c: c, key: c.Args[1], continues: p.begun}
	o, bad := parseRestore(c.Args[4:])
	_, there := c.Peek(r.key)
	replaces := there && !p.begun
	if piece.Valkey {
		capDeadlines(&piece.Value)
	}
	switch {
	case replaces && !o.replace:
		bad = msgBusyKey
	case !restorable(&piece.Value) || piece.Size > state.MaxValue:
		bad = msgDumpFormat
	}
	if bad != "" {
		c.W.Error(bad)
		return
	}

	if replaces {
		c.Emit(effect.Del, r.key)
	}
	switch {
	case piece.Size > 0:
		for _, e := range stringPiece(r.key, piece.Text, piece.Place) {
			c.Emit(e.Op, e.Args...)
		}
	case piece.Kind == rdb.Stream && !piece.Last:
		r.entries(piece.Stream.Entries)
	default:
		r.value(&piece.Value, 0)
	}
	c.noteAccess(o)
	p.begun = true
	if piece.Offset == 0 { // a string counts once
		p.elements += piece.Len()
	}
	c.W.OK()
}

// End returns the command that follows the last piece. It sets the key's deadline. It fails if the
// key has fewer elements than the pieces, which then have repeated a member or a field.
func (p *Pieces) End() *Command {
	return restoreRow(func(c *Ctx) {
		key, deadline := c.Args[1], c.Args[2]
		if c.elementsOf(key) != p.elements {
			c.W.Error(msgDumpFormat)
			return
		}
		if string(deadline) != "0" {
			c.Emit(effect.PExpireAt, key, deadline)
		}
		c.W.OK()
	})
}
