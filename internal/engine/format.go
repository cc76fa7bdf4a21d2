package engine

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
)

// AutoFormat is the setting with which a store begins to write log.Format as soon as everybody who
// copies its log can read that format.
const AutoFormat = 0

// askAgainMS is for how many milliseconds the old format is written before the next write asks
// again whether that is still needed.
const askAgainMS = 100

// format decides when the directory changes from log.OldFormat to log.Format. That happens at a
// write, and is never taken back.
type format struct {
	askAtMS atomic.Int64 // before this time, writes use the old format without asking

	mu      sync.Mutex // held while the format changes; taken after shard locks
	setting int
	waitFor func() string // may be nil
	failure error         // of the last attempt to change the manifest
}

// SetFormat puts the setting data-format into force: AutoFormat, log.OldFormat or log.Format. It
// refuses log.OldFormat if the directory has the new format already.
func (e *Engine) SetFormat(setting int) error {
	f := &e.format
	f.mu.Lock()
	defer f.mu.Unlock()
	if setting != AutoFormat && setting != log.OldFormat && setting != log.Format {
		return fmt.Errorf("there is no data format %d: want %d or %d", setting, log.OldFormat, log.Format)
	}
	if setting == log.OldFormat && e.Dir().HasCommands() {
		return fmt.Errorf("%s has format %d already, and can't go back: set data-format to auto",
			e.Dir().Path(), log.Format)
	}
	f.setting = setting
	f.askAtMS.Store(0)
	return nil
}

// KeepsOldFormat reports whether the setting is log.OldFormat.
func (e *Engine) KeepsOldFormat() bool {
	e.format.mu.Lock()
	defer e.format.mu.Unlock()
	return e.format.setting == log.OldFormat
}

// DelayFormat sets the function that AutoFormat asks. waitFor returns why the old format is still
// needed, or "". It is called with shard locks held, so it must not wait for the engine.
func (e *Engine) DelayFormat(waitFor func() string) {
	e.format.mu.Lock()
	defer e.format.mu.Unlock()
	e.format.waitFor = waitFor
}

// Format returns the format in which the next write is logged. For log.OldFormat it also says why.
func (e *Engine) Format() (version int, why string) {
	if e.Dir().HasCommands() {
		return log.Format, ""
	}
	f := &e.format
	f.mu.Lock()
	defer f.mu.Unlock()
	switch why = f.whyOld(); {
	case f.setting != log.OldFormat && e.IsReplica():
		why = "the primary has sent no write in a newer format yet"
	case why == "" && f.failure != nil:
		why = "the manifest can't be written: " + f.failure.Error()
	case why == "":
		f.askAtMS.Store(0) // the next write must do what this answer says
		return log.Format, ""
	}
	return log.OldFormat, why
}

// whyOld returns why the directory must keep the old format, or "". REQUIRES: f.mu.
func (f *format) whyOld() string {
	switch {
	case f.setting == log.OldFormat:
		return fmt.Sprintf("data-format is %d", log.OldFormat)
	case f.setting == AutoFormat && f.waitFor != nil:
		return f.waitFor()
	}
	return ""
}

// RecordsCommands reports whether frames get their command, step, link and attachments. It changes
// the directory's format if the time for that has come. If the manifest can't be replaced for now,
// the answer is no: a full disk must not refuse a DEL.
func (e *Engine) RecordsCommands() bool { return e.Dir().HasCommands() || e.raiseFormat() }

// raiseFormat changes the directory to the new format if it may, and reports whether it did.
func (e *Engine) raiseFormat() bool {
	f, now := &e.format, e.now()
	if wait := f.askAtMS.Load() - now; wait > 0 && wait <= askAgainMS { // the clock may have been set back
		return false
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	if f.whyOld() != "" {
		f.askAtMS.Store(now + askAgainMS)
		return false
	}
	if e.Dir().HasCommands() { // another shard's write was first
		return true
	}
	if f.failure = e.Dir().AllowCommands(); f.failure != nil {
		return false
	}
	e.logger.Info("the log has a new format from now on: older versions of kevy can't read it", "format", log.Format)
	return true
}

// followFormat changes a replica's directory to the new format, for frames of its primary.
func (e *Engine) followFormat() error {
	if e.Dir().HasCommands() {
		return nil
	}
	e.format.mu.Lock()
	defer e.format.mu.Unlock()
	if e.format.setting == log.OldFormat {
		return fmt.Errorf("the primary writes format %d, and data-format is %d here: set data-format to auto",
			log.Format, log.OldFormat)
	}
	return e.Dir().AllowCommands()
}

// storedCommands has the number that frames get for each row of the command table, by the row's ID.
// rename-command does not change the rows, so a renamed command is logged with its real name.
var storedCommands = func() []log.Command {
	numbers := make([]log.Command, len(command.All()))
	for _, c := range command.All() {
		numbers[c.ID] = log.CommandNamed(c.Name)
	}
	return numbers
}()
