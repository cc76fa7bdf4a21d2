package config

import "errors"

var errInMemory = errors.New("the server runs with in-memory: this change needs a restart")

// fixedInMemory are the settings that CONFIG SET refuses in a server without a directory.
var fixedInMemory = []string{"save", "archive-url", "history-max-age", "history-keep-time", "history-max-size"}

// lacksLog reports whether k is appendonly, in a server without a directory. Clients see it as no.
func (c *Config) lacksLog(k *Key) bool { return c.Diskless && k.Name == "appendonly" }

// NeedsDirectory returns the name of a setting that can't work with in-memory, or "".
func (c *Config) NeedsDirectory() string {
	switch {
	case c.InGroup():
		return "cluster-nodes or cluster-etcd"
	case c.ArchiveURL != "":
		return "archive-url"
	case c.HistoryMaxAge > 0:
		return "history-max-age"
	case len(c.SnapshotRules()) > 0:
		return "save"
	case c.RedisData.AppendOnly == "yes":
		return "appendonly yes"
	}
	return ""
}
