package acl

import (
	"log/slog"
	"strings"
	"sync"

	"github.com/kevydb/kevy/internal/base/ascii"
)

// gain is a command of kevy that does much of what a command of Redis does. A ban on the latter
// does not ban it, because setups rely on the categories.
type gain struct{ banned, allowed, does string }

var gains = []gain{
	{"scan", "feed.scan", "list their keys"},
	{"scan", "past.diff", "list their keys"},
	{"flushall", "past.restore", "delete all their keys"},
	{"flushall", "past.undo", "take back all writes to their keys"},
	{"flushall", "past.forget", "erase the history"},
	{"psync", "repl.hello", "copy the store"},
}

const (
	namesInLine = 10
	mostTold    = 100_000 // some systems make a user for each connection
)

// Gains tells the operator what users may do despite a ban. It is safe for concurrent use.
type Gains struct {
	mu   sync.Mutex
	told map[[2]string]bool // by user and command
}

// Tell logs the gains of these users that it has not logged before.
func (g *Gains) Tell(logger *slog.Logger, users []*User) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.told == nil || len(g.told) > mostTold {
		g.told = map[[2]string]bool{}
	}
	for _, x := range gains {
		var names []string
		banned, row := find(x.banned), find(x.allowed)
		for _, u := range users {
			key := [2]string{u.Name, x.allowed}
			if u.Enabled && !g.told[key] && !u.has(banned) && u.has(row) && !u.HasByName(row) && u.MayDoJob(row, nil) {
				g.told[key] = true
				names = append(names, u.Name)
			}
		}
		if len(names) > 0 {
			logger.Info("users without "+ascii.Upper(x.banned)+" can still "+x.does+" with "+ascii.Upper(x.allowed),
				"users", strings.Join(names[:min(len(names), namesInLine)], " "), "count", len(names),
				"rule_that_forbids_it", "-"+x.allowed)
		}
	}
}
