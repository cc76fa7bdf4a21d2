package listen

import (
	"bytes"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/resp"
)

// spareClients is how many connections of nodes and tools a node serves beyond maxclients.
const spareClients = 32

// Spare returns which connections a server lets in beyond maxclients. On a node of a replica group
// these are the other nodes and the tools. Clients that have leaked all connections would otherwise
// stop the group, and keep its administrator out. The login is the same as for any client.
func Spare(cfg *config.Config) resp.SpareOptions {
	if !cfg.InGroup() {
		return resp.SpareOptions{}
	}
	return resp.SpareOptions{Clients: spareClients, Admits: isNodeOrTool}
}

// isNodeOrTool reports whether a connection that begins with these bytes belongs to a node or a
// tool. Older versions send no greeting. Without a password their first command tells.
func isNodeOrTool(first []byte) bool {
	if bytes.HasPrefix(first, []byte(client.SpareGreeting)) {
		return true
	}
	lines := bytes.SplitN(first, []byte("\r\n"), 4) // the count of arguments, a length, the command
	if len(lines) < 4 || !bytes.HasPrefix(first, []byte("*")) {
		return false
	}
	name := ascii.Upper(lines[2])
	return name == "REPLCONF" || strings.HasPrefix(name, "REPL.") || strings.HasPrefix(name, "CLUSTER.")
}
