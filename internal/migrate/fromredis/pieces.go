package fromredis

import (
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/log"
)

// pieceTarget is a target that takes a large value in pieces: see command.Pieces. A running server
// is none, because its clients must not see half of a key.
type pieceTarget interface {
	// applyPiece runs a request with the given row, and waits as settle does.
	applyPiece(row *command.Command, q *request) error
}

func (d *store) applyPiece(row *command.Command, q *request) error {
	one := func(run func() error) error { return runRow(d.c, &d.w, row, q, run) }
	if err := d.e.UpdateAs(log.ByRestore, d.c, &d.ticket, d.local, one); err != nil {
		return err
	}
	return d.settle()
}

func (b *nextState) applyPiece(row *command.Command, q *request) error {
	return runRow(b.c, &b.w, row, q, func() error { return b.l.Run(b.c) })
}

// piece applies a piece of a record's value.
func (p *reading) piece(rec *rdb.Record, piece *rdb.Piece) error {
	db, taken, err := p.dbs.target(rec.DB)
	if err == nil {
		err = p.ctx.Err()
	}
	to, imports := p.to.(pieceTarget)
	if err != nil || !taken || !imports {
		return err
	}

	// The keys before this one come first.
	if err := p.flush(); err != nil {
		return err
	}
	q := &request{db, p.restoreArgs(rec)}
	if err := to.applyPiece(p.pieces.Add(piece), q); err != nil || !piece.Last {
		return err
	}
	err = to.applyPiece(p.pieces.End(), q)
	p.pieces = command.Pieces{}
	return err
}
