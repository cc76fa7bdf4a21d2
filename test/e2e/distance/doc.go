// Package distance tests replicas, consumers and tools over links with a round trip and a limit.
// Those of an undo into Redis are in package beside.
package distance
