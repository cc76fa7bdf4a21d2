// Package cli is the command line of kevy: it chooses the command, and has all tools. Package
// daemon runs the server.
//
// tree.go has the tree of commands. Each command is declared once, in the file of its name, with
// its help, its flags, the types of its JSON output and its function. help.go, completion.go and
// man.go walk that tree. tool.go has what tools share, flags.go parses their flags, and address.go
// gives them their servers.
//
// spf13/cobra finds the command and completes words, but parses no flags. The server reads flags as
// redis-server does, the relay keeps secrets out of its errors, and the tools must see a flag that
// is repeated.
package cli
