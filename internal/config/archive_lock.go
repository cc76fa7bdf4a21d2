package config

import (
	"errors"
	"fmt"
)

var errArchiveLocked = errors.New("archive-lock-time is set, so only a restart can change this setting")

// locks reports whether archive-lock-time keeps clients from changing a setting.
func (c *Config) locks(k *Key) bool {
	return c.ArchiveLockTime > 0 && (k.Section == "archive" || k.Name == "history-max-age")
}

// checkArchiveLock refuses settings that promise both to keep a moment and to erase it.
func (c *Config) checkArchiveLock() error {
	if c.HistoryMaxAge > 0 && c.HistoryMaxAge < c.ArchiveLockTime {
		return fmt.Errorf("history-max-age: %s is shorter than archive-lock-time, %s: the archive can't erase what it "+
			"must keep", c.HistoryMaxAge, c.ArchiveLockTime)
	}
	return nil
}
