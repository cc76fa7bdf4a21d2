// Package cli is the command line of kevy: it chooses the command, and has all tools. Package
// daemon runs the server.
package cli
