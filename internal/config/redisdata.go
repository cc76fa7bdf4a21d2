package config

import (
	"cmp"
	"strings"
)

// RedisData says where in dir a Redis with the same configuration has its data.
type RedisData struct {
	RDB           string // dbfilename
	AOF, AOFDir   string // appendfilename and appenddirname
	AppendOnly    string // "yes", "no", or "" if it was not given
	LoadTruncated bool   // aof-load-truncated
}

// redisData collects the parameters of RedisData, with the defaults of Redis.
func (c *Config) redisData(all []given) RedisData {
	last := map[string]string{}
	for _, g := range all {
		if p := g.parameterOf(); p != nil {
			last[p.name] = g.text
		}
	}
	return RedisData{
		RDB:           cmp.Or(c.DBFilename, "dump.rdb"),
		AOF:           cmp.Or(last["appendfilename"], "appendonly.aof"),
		AOFDir:        cmp.Or(last["appenddirname"], "appendonlydir"),
		AppendOnly:    strings.ToLower(last["appendonly"]),
		LoadTruncated: c.compat["aof-load-truncated"] == "yes",
	}
}

// KeepsDump reports whether save rules and a stop write the RDB file, as they do in Redis.
func (c *Config) KeepsDump() bool {
	return c.AsRedis && c.DBFilename != "" && !c.InGroup() && !c.Diskless
}

// SnapshotRules returns the save rules that take snapshots. Redis's default ones only write the RDB
// file, because a snapshot each minute would shorten the history.
func (c *Config) SnapshotRules() []SavePoint {
	if c.AsRedis && !c.SaveGiven {
		return nil
	}
	return c.Save
}
