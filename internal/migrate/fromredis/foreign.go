package fromredis

import (
	"fmt"
	"regexp"
)

// This file handles commands and data that kevy does not have. They are refused, or left out and
// listed.

// maxLeftOut is how many of these are listed by name. The others are only counted.
const maxLeftOut = 1000

// leaveHint tells the user what to do about something that is refused.
const leaveHint = "(kevy import --leave-out takes the rest and lists it)"

// leaveOut records that something was left out.
func (r *Result) leaveOut(what string) {
	if r.LeftOut++; len(r.LeftOutNames) < maxLeftOut {
		r.LeftOutNames = append(r.LeftOutNames, what)
	}
}

// commandName matches names that a command can have. Any other name means that the data is damaged.
var commandName = regexp.MustCompile(`^[A-Za-z][\w.-]{0,63}$`)

// foreign handles a command that kevy does not have. The command is an error, or is left out if the
// user asked for that.
func (s *stream) foreign(args [][]byte, why string) error {
	if !commandName.Match(args[0]) {
		return refused(args, why)
	}
	if s.leaveOut == nil {
		return refused(args, why+" "+leaveHint)
	}
	what := fmt.Sprintf("command %.40q", args[0])
	if len(args) > 1 {
		what += fmt.Sprintf(" %.60q", args[1])
	}
	s.leaveOut(what)
	return nil
}
