package server

import (
	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/state"
)

// limitKeys are the settings behind state.Limits. Most set from which size on OBJECT ENCODING calls
// a collection large; the others concern DUMP.
var limitKeys = map[string]bool{
	"hash-max-listpack-entries": true, "hash-max-listpack-value": true,
	"set-max-intset-entries": true, "set-max-listpack-entries": true, "set-max-listpack-value": true,
	"zset-max-listpack-entries": true, "zset-max-listpack-value": true, "list-max-listpack-size": true,
	"stream-node-max-entries": true, "stream-node-max-bytes": true, "hll-sparse-max-bytes": true,
	"stream-idmp-duration": true, "stream-idmp-maxsize": true,
	"rdbcompression": true, "dump-format": true,
}

// Limits returns the limits for OBJECT ENCODING, and the form of DUMP, that a configuration asks
// for.
func Limits(cfg *config.Config) state.Limits {
	return state.Limits{
		PlainDump:   !cfg.RDBCompression,
		ValkeyDump:  dumpForm(cfg) == rdb.Valkey,
		HashEntries: int(cfg.HashMaxEntries), HashValue: int(cfg.HashMaxValue),
		IntsetEntries: int(cfg.SetMaxIntsetEntries),
		SetEntries:    int(cfg.SetMaxEntries), SetValue: int(cfg.SetMaxValue),
		ZSetEntries: int(cfg.ZSetMaxEntries), ZSetValue: int(cfg.ZSetMaxValue),
		ListSize:      int(cfg.ListMaxSize),
		StreamEntries: int(cfg.StreamNodeMaxEntries), StreamBytes: int(cfg.StreamNodeMaxBytes),
		SparseBytes:     int(cfg.HLLSparseMaxBytes),
		ProducerSeconds: int(cfg.StreamIDMPDuration), ProducerIDs: int(cfg.StreamIDMPMaxSize),
	}
}

// dumpForm returns the form of RDB files and DUMP payloads that the setting dump-format asks for.
func dumpForm(cfg *config.Config) rdb.Form {
	if cfg.DumpFormat == "valkey" {
		return rdb.Valkey
	}
	return rdb.Redis
}
