package engine

import (
	"net/netip"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
)

// origin says when, why and by whom a group is made: all that its frames have beside their effects.
type origin struct {
	now        int64
	cause      log.FrameCause
	link       log.Link
	named      bool        // the frames get their command, step, link and attachments
	conditions bool        // the frames get their condition
	as         log.Command // Ticket.As
	author     log.Author
}

// originOf returns the origin of a group that a ticket's commands make.
func (e *Engine) originOf(now int64, cause log.FrameCause, t *Ticket) origin {
	by := origin{now: now, cause: cause, as: t.As, author: t.Author}
	var has dataformat.Features
	if cause == log.ByClient || cause == log.ByCopy || t.As != log.NoCommand {
		has = e.features()
	}
	by.named, by.conditions = has.Has(dataformat.Commands), has.Has(dataformat.Conditions)
	if !has.Has(dataformat.Addresses) || e.format.noAddresses.Load() {
		by.author = by.author.WithAddress(netip.AddrPort{})
	}

	// The first name raises the directory's version. If the manifest can't be replaced for now, the
	// frames name nobody: a full disk must not refuse a DEL, and a lack of file descriptors must not
	// refuse any write.
	if !has.Has(dataformat.Authors) && by.author.Size() > 0 && e.allow(dataformat.Authors) != nil {
		by.author = log.Author{}
	}
	return by
}

// SetClientAddresses says whether frames get the address of their author. At first they do.
func (e *Engine) SetClientAddresses(on bool) { e.format.noAddresses.Store(!on) }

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

// conditionOf returns the condition for the frame of an effect.
func (by *origin) conditionOf(p *command.Planned) log.Condition {
	if !by.conditions {
		return log.NoCondition
	}
	return p.Condition
}

// attachmentOf returns the record of an undo, or the note of package harm, for the frame of an
// effect.
func (by *origin) attachmentOf(p *command.Planned) []byte {
	if !by.named {
		return nil
	}
	return p.Undo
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
