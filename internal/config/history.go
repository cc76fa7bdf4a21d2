package config

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

// historyKeys are the settings that say how far back every state can be restored.
func historyKeys() []Key {
	return []Key{
		{
			Name: "history-keep-time", Section: "history", Kind: Duration, Default: "24h",
			Help: "retention of history: how far back any state can be restored, within history-max-size; 0: none, " +
				"and the log is not compressed",
			Apply: ToSnapshots, field: func(c *Config) any { return &c.HistoryKeepTime },
		},
		{
			Name: "history-client-addresses", Section: "history", Kind: Bool, Default: "yes",
			Help:  "record the IP address and port of the client with each change",
			Apply: ToClientAddresses, field: func(c *Config) any { return &c.ClientAddresses },
		},
		{
			Name: "history-max-size", Section: "history", Kind: Size, Default: "0",
			Help:  "disk space limit for history; 0: the larger of 10gb and 50 snapshots, within a fifth of the disk",
			Apply: ToSnapshots, field: func(c *Config) any { return &c.HistoryMaxSize },
		},
		{
			Name: "history-max-age", Section: "history", Kind: Duration, Default: "0", Again: true,
			Help: "upper limit for history: a value that was deleted or replaced this long ago is erased from the " +
				"directory, kevy replicas and the archive, at most a quarter of this time later; 0: no limit",
			Apply: ToMaxAge, field: func(c *Config) any { return &c.HistoryMaxAge },
		},
	}
}

// namesSetting reports whether one of the values is for the setting with a name.
func namesSetting(all []given, name string) bool {
	return slices.ContainsFunc(all, func(g given) bool { return g.key != nil && g.key.Name == name })
}

// checkMaxAge refuses a history-max-age without a unit. Somebody who writes 30 means days, and 30
// seconds would erase all history at once.
func checkMaxAge(text string) error {
	if n, err := strconv.ParseFloat(strings.TrimSpace(text), 64); err == nil && n != 0 {
		return errors.New("write a unit, as in 30d: this setting erases history for good")
	}
	return nil
}
