// Package continuity tests, on real processes, what continues over the failovers of a replica group
// besides the keys: the feed's clients, published messages, scripts, the archive, PAST and undo.
package continuity
