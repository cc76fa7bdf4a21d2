package engine

import (
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
)

// origin says when, why and by whom a group is made: all that its frames have beside their effects.
type origin struct {
	now    int64
	cause  log.FrameCause
	link   log.Link
	named  bool        // the frames get their command, step, link and attachments
	as     log.Command // Ticket.As
	author log.Author
}

// originOf returns the origin of a group that a ticket's commands make.
func (e *Engine) originOf(now int64, cause log.FrameCause, t *Ticket) origin {
	named := (cause == log.ByClient || t.As != log.NoCommand) && e.RecordsCommands()
	return origin{now: now, cause: cause, named: named, as: t.As, author: e.authorOf(t)}
}

// authorOf returns the author for the frames of a ticket's commands. The first author raises the
// directory's version. If the manifest can't be replaced for now, the frames name nobody: a full
// disk must not refuse a DEL, and a lack of file descriptors must not refuse any write.
func (e *Engine) authorOf(t *Ticket) log.Author {
	if t.Author.Size() == 0 || e.Dir().HasAuthors() || e.Dir().AllowAuthors() == nil {
		return t.Author
	}
	return log.Author{}
}

// size returns the most bytes that the origin adds to one frame.
func (by *origin) size() int { return by.author.Size() + log.CommandSize }

// commandOf returns the command and the step for the frame of an effect.
func (by *origin) commandOf(p *command.Planned) (c log.Command, step uint32) {
	switch {
	case !by.named:
		return log.NoCommand, 0
	case by.as != log.NoCommand:
		return by.as, 0
	case p.Cmd == nil:
		return log.NoCommand, 0
	case p.Event == "zincr" && p.Cmd.Name == "zadd":
		return log.ZAddIncr, p.Step
	}
	return storedCommands[p.Cmd.ID], p.Step
}

// causeOf returns the cause of an effect in a group with the given cause.
func causeOf(p *command.Planned, cause log.FrameCause) log.FrameCause {
	switch {
	case p.Expired:
		return log.ByExpiry
	case p.Script:
		return log.ByScript
	}
	return cause
}
