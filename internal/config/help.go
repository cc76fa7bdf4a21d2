package config

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Usage begins the text of kevy serve --help.
const Usage = `Usage: kevy [serve] [flags]
       kevy FILE [flags]

Runs the server. A setting can be given as a flag, as an environment variable (KEVY_TCP_KEEPALIVE=60), or
in the file that --config names (tcp_keepalive = 60). The first of these wins. Of a repeated flag the last
value counts, but --save and --user add up. Values of several words need no quotes: --save 900 1 300 10.
FILE is a redis.conf, which takes the place of the other file. Most parameters of Redis that are not
listed are accepted and reported, but have no effect.
`

// subject is a heading of the help and of docs/reference/configuration.md, with its settings.
type subject struct {
	title string
	rows  []Key
}

// subjects returns all settings by their headings.
func subjects() []subject {
	return []subject{
		{"Network", networkKeys()},
		{"TLS", tlsKeys()},
		{"Access", accessKeys()},
		{"Clients", clientKeys()},
		{"Process", processKeys()},
		{"Data and memory", storageKeys()},
		{"History", historyKeys()},
		{"Snapshots", snapshotKeys()},
		{"Log and change feed", feedKeys()},
		{"Archive", archiveKeys()},
		{"Replication", redisReplicationKeys()},
		{"Replica group and failover", groupKeys()},
		{"Monitoring, scripts and signals", redisServerKeys()},
		{"Eviction, encodings and client-side caching", redisStructureKeys()},
		{"DUMP and copies for Redis", redisPersistenceKeys()},
		{"Others", append(redisTLSKeys(), redisClusterKeys()...)},
	}
}

// FlagGroup is a heading in the help of a command, with the flags below it.
type FlagGroup struct {
	Title string
	Flags *pflag.FlagSet
}

// Help returns the heading and the flags. A switch stands alone, without the values true and false.
func (g FlagGroup) Help() string {
	const columns, values = 110, "[=true|false]"
	flags := g.Flags.FlagUsagesWrapped(columns)
	return g.Title + ":\n" + strings.ReplaceAll(flags, values, strings.Repeat(" ", len(values)))
}

// FlagGroups returns the flags of the server that have an effect, for the help and for completion.
func FlagGroups() (groups []FlagGroup) {
	all := newFlagSet(new([]given), new(string))
	for _, s := range slices.Insert(subjects(), 0, subject{"Configuration file", []Key{{Name: "config"}}}) {
		g := FlagGroup{s.title, pflag.NewFlagSet(s.title, pflag.ContinueOnError)}
		g.Flags.SortFlags = false
		for i := range s.rows {
			if f := all.Lookup(s.rows[i].Name); f != nil && !f.Hidden {
				g.Flags.AddFlag(f)
			}
		}
		if g.Flags.HasFlags() {
			groups = append(groups, g)
		}
	}
	return groups
}

// helpText returns the text of kevy serve --help.
func helpText() string {
	paragraphs := []string{Usage}
	for _, g := range FlagGroups() {
		paragraphs = append(paragraphs, g.Help())
	}
	return strings.Join(paragraphs, "\n")
}
