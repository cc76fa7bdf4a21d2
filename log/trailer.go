package log

import "slices"

// The trailer of a frame is what follows the payload. It says how the effect came about, and no
// fold needs it. Each part is optional, and the parts are read from the frame's end:
//
//	size
//	   u  attachments only: what an undo has taken back (Frame.Undo)
//	   o  attachments only: what the effect has replaced (Frame.Old)
//	   2  attachments only: u
//	   4  attachments only: o
//	   a  flag author only: the names of the user and the client (author.go)
//	   4  flag command only: bits 0..8 the command, bit 9 attachments, bits 10..31 the step
//	6|18  with a kind of address only: the address of the client (address.go)
//
// The log stores attachments as they are given. Whoever writes one defines its content.
const (
	commandMask       = 1<<9 - 1
	attachedBit       = 1 << 9
	stepShift         = 10
	attachmentLengths = 6
)

// CommandSize is how many bytes its command and step add to a frame.
const CommandSize = 4

// MaxStep is the greatest step. The step after it is 1 again.
const MaxStep = 1<<(32-stepShift) - 1

// MaxUndo is the most bytes that Frame.Undo can have.
const MaxUndo = 1<<16 - 1

// AttachmentSize returns how many bytes the attachments undo and old add to a frame.
func AttachmentSize(undo, old []byte) int {
	if len(undo)+len(old) == 0 {
		return 0
	}
	return len(undo) + len(old) + attachmentLengths
}

// Link says that a group is one of the two groups of a transaction or script that writes after a
// FLUSHALL. See Frame.Continues and Frame.Continued.
type Link uint8

// The links.
const (
	Unlinked  Link = 0
	Continues Link = flagContinues
	Continued Link = flagContinued
)

// SetCommand names the command and the step of the frames that follow in the open group. Frames of
// expiry and eviction get neither.
//
// REQUIRES: step <= MaxStep.
func (e *Encoder) SetCommand(c Command, step uint32) { e.command = uint32(c) | step<<stepShift }

// SetCondition names the condition of the frames that follow in the open group. Frames of expiry
// and eviction get none.
func (e *Encoder) SetCondition(c Condition) { e.condition = c }

// Attach gives the next frame of the open group, and no other, its fields Undo and Old. Either may
// be nil.
//
// REQUIRES: len(undo) <= MaxUndo.
func (e *Encoder) Attach(undo, old []byte) { e.undo, e.old = undo, old }

// SetLink links the open group to the other group of its transaction.
//
// REQUIRES: the group has no frame yet.
func (e *Encoder) SetLink(link Link) { e.link = link }

// appendTrailer appends the trailer of the next frame to b. It returns b, the flags for the
// trailer, and the byte at posCause.
func (e *Encoder) appendTrailer(b []byte) (_ []byte, flags, cause byte) {
	author, command := e.author, e.command
	cause = byte(e.cause) | byte(e.condition)<<conditionShift
	if e.cause == ByExpiry || e.cause == ByEviction { // the store makes these frames by itself
		author, command = Author{}, 0
		cause = byte(e.cause)
	}

	if len(e.undo)+len(e.old) > 0 {
		b = append(append(b, e.undo...), e.old...)
		b = le.AppendUint32(le.AppendUint16(b, uint16(len(e.undo))), uint32(len(e.old)))
		command, e.undo, e.old = command|attachedBit, nil, nil
	}
	if author.encoded != "" {
		b, flags = append(b, author.encoded...), flagAuthor
	}
	if command != 0 {
		b, flags = le.AppendUint32(b, command), flags|flagCommand
	}
	switch len(author.address) {
	case ipv4Size:
		b, cause = append(b, author.address[:ipv4Size]...), cause|withIPv4
	case ipv6Size:
		b, cause = append(b, author.address...), cause|withIPv6
	}
	return b, flags, cause
}

// decodeBody sets the payload and the fields of the trailer, from a whole frame. It
// reports false if the trailer leaves no room for a payload, which is damage.
func (f *Frame) decodeBody(b []byte) bool {
	flags, body := b[posFlags], b[frameHeader:]
	if flags&flagTxn != 0 {
		body = body[txnExtension:]
	}

	f.address = nil
	switch {
	case b[posCause]&withIPv4 != 0:
		body, f.address = cutEnd(body, ipv4Size)
	case b[posCause]&withIPv6 != 0:
		body, f.address = cutEnd(body, ipv6Size)
	}
	if len(body) < minPayload {
		return false
	}

	var command uint32
	if flags&flagCommand != 0 {
		end := len(body) - CommandSize
		command, body = le.Uint32(body[end:]), body[:end]
	}
	f.Command, f.Step = Command(command&commandMask), command>>stepShift
	f.author, f.Undo, f.Old = nil, nil, nil

	if flags&flagAuthor != 0 {
		if len(body) < authorLengths {
			return false
		}
		body, f.author = cutEnd(body, authorSize(body))
	}
	if command&attachedBit != 0 {
		var lengths []byte
		if body, lengths = cutEnd(body, attachmentLengths); lengths == nil {
			return false
		}
		body, f.Old = cutEnd(body, uint64(le.Uint32(lengths[2:])))
		body, f.Undo = cutEnd(body, uint64(le.Uint16(lengths)))
	}
	f.Payload = slices.Clip(body)
	return len(body) >= minPayload
}

// cutEnd divides b before its last n bytes. end is nil if n is 0. Both are nil if b is too short.
func cutEnd(b []byte, n uint64) (rest, end []byte) {
	switch {
	case n == 0:
		return b, nil
	case n > uint64(len(b)):
		return nil, nil
	}
	at := len(b) - int(n)
	return b[:at], b[at:len(b):len(b)]
}

// NeedsCommands reports whether only a directory for which Dir.AllowCommands has succeeded may have
// the frame.
func (f *Frame) NeedsCommands() bool {
	return f.Command != NoCommand || f.Step != 0 || f.Continues || f.Continued || f.Undo != nil || f.Old != nil
}

// SetCommand is Encoder.SetCommand for the open group.
//
// REQUIRES: Dir.AllowCommands has succeeded; Reserve has counted CommandSize for each frame.
func (l *Log) SetCommand(c Command, step uint32) { l.enc.SetCommand(c, step) }

// SetCondition is Encoder.SetCondition for the open group.
//
// REQUIRES: c is NoCondition, or the directory has format 6.
func (l *Log) SetCondition(c Condition) { l.enc.SetCondition(c) }

// Attach is Encoder.Attach for the open group.
//
// REQUIRES: as for SetCommand; Reserve has also counted AttachmentSize.
func (l *Log) Attach(undo, old []byte) { l.enc.Attach(undo, old) }

// SetLink is Encoder.SetLink for the open group.
//
// REQUIRES: Dir.AllowCommands has succeeded.
func (l *Log) SetLink(link Link) { l.enc.SetLink(link) }
