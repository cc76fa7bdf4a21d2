package fromredis

import (
	"bytes"
	"errors"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
)

// request is a command for a target.
type request struct {
	db   int // the target's database in which the command runs
	args [][]byte
}

// stream turns the commands of an append-only file or of a primary into groups.
type stream struct {
	to  target // nil: only check
	dbs *databases
	// leaveOut is called for commands that kevy does not have. nil: refuse them.
	leaveOut    func(what string)
	leftOutKeys *LeftOutKeys

	current int // the selected database
	rested  int // the selected database at the end of the last group

	multi   bool      // between MULTI and EXEC
	queue   []request // commands of the present group
	applied uint64    // number of commands applied
	groups  uint64
	skipped uint64 // commands of other databases
}

// begin sets the database that is selected before the first command.
func (s *stream) begin(db int) { s.current, s.rested = db, db }

// atRest reports whether the stream is between two groups.
func (s *stream) atRest() bool { return !s.multi }

// rewind drops the present group if it is incomplete.
func (s *stream) rewind() { s.multi, s.queue, s.current = false, nil, s.rested }

var errMulti = errors.New("EXEC without MULTI, or MULTI inside one")

// take processes the next command.
func (s *stream) take(args [][]byte) error {
	args[0] = command.OwnName(args[0])
	switch name := strings.ToUpper(string(args[0])); name {
	case "PING", "REPLCONF", "PUBLISH", "SPUBLISH", "SCRIPT": // these change no state
		return nil
	case "XCFGSET", "XIDMPRECORD": // IDs of producers are not migrated
		return nil
	case "XADD", "XTRIM":
		if args = asClientSends(args); args == nil {
			return nil
		}
		return s.takeOne(args)
	case "SELECT":
		return s.selectDB(args)
	case "SWAPDB":
		if len(args) == 3 && bytes.Equal(args[1], args[2]) { // nothing to swap, but servers pass such a command on
			return nil
		}
		return s.takeOne(args)
	case "MULTI", "EXEC":
		if s.multi == (name == "MULTI") {
			return errMulti
		}
		s.multi = !s.multi
		if s.multi {
			return nil
		}
		return s.applyGroup()
	default:
		if strings.HasPrefix(name, "#") { // an annotation such as #TS:<unix s>
			return nil
		}
		return s.takeOne(args)
	}
}

// takeOne processes a command that may change data.
func (s *stream) takeOne(args [][]byte) error {
	if err := s.admit(args); err != nil || s.multi {
		return err
	}
	return s.applyGroup()
}

// selectDB processes a SELECT.
func (s *stream) selectDB(args [][]byte) error {
	if len(args) != 2 {
		return refused(args, "wrong number of arguments")
	}
	n, err := strconv.Atoi(string(args[1]))
	if err != nil || n < 0 {
		return refused(args, "no database")
	}
	s.current = n
	if !s.multi {
		s.rested = n
	}
	return nil
}

// admit adds a command to the present group. It skips commands for databases that are left out.
func (s *stream) admit(args [][]byte) error {
	db, args, taken, err := s.dbs.route(s.current, args)
	if err != nil {
		return err
	}
	if !taken {
		s.skipped++
		return nil
	}
	if row, bad := command.ResolveForeign(args); row == nil {
		return s.foreign(args, bad)
	}
	if s.to == nil {
		s.applied++
		return nil
	}

	// The arguments lie in the reader's buffer, which the rest of a transaction overwrites.
	s.queue = append(s.queue, request{db, longcopy.CloneArgs(args)})
	return nil
}

// applyGroup applies the present group.
func (s *stream) applyGroup() (err error) {
	if len(s.queue) > 0 {
		if err = s.to.apply(log.ByClient, s.queue); err == nil {
			s.applied += uint64(len(s.queue))
			s.groups++
		}
		clear(s.queue)
		s.queue = s.queue[:0]
	}
	if err == nil { // a SELECT within a transaction counts only with that transaction
		s.rested = s.current
	}
	return err
}
