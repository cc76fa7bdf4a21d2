// Package founding has only tests. They start and stop the nodes of a replica group as an
// administrator does: in any order, with existing data, with passwords and TLS, and with data
// directories that were replaced.
package founding
