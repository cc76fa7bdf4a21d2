// Package diagnose answers the commands with which an operator looks into a server: SLOWLOG,
// COMMANDLOG, LATENCY, HOTKEYS and MEMORY, and DEBUG PROTOCOL. Their options, replies and errors
// are those of Redis and Valkey. The packages stats and memory do the measuring.
package diagnose

import (
	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/server/memory"
	"github.com/kevydb/kevy/internal/server/stats"
	"github.com/kevydb/kevy/resp"
)

// Server has the measurements of a server that the commands show.
type Server struct {
	Counters  *stats.Counters
	Outliers  *stats.Outliers
	Memory    *memory.Meter
	InCluster bool // cluster-enabled
}

// Handler runs a command whose number of arguments has been checked, and appends its reply to w.
// It never waits, so it can run on an event loop.
type Handler func(s *Server, w *resp.Writer, args [][]byte)

// Handlers returns the handlers by the names that their commands have in the command table.
func Handlers() map[string]Handler {
	r := map[string]Handler{}
	registerCommandLogs(r)
	registerLatency(r)
	registerHotKeys(r)
	registerMemory(r)
	return r
}

const msgSyntax = "ERR syntax error"

// isName reports whether an argument is a keyword, in any case.
func isName(arg []byte, name string) bool {
	return len(arg) == len(name) && ascii.EqualFold(arg, name)
}

func bit(on bool) int {
	if on {
		return 1
	}
	return 0
}
