// Package undos runs the model tests of PAST.UNDO (internal/testkit/undomodel) on real processes,
// while something happens in the middle of the undo: a kill, a failover, or a move of slots. The
// same command must then finish the job. Another test repairs large accidents with little memory.
//
//	go test ./test/e2e/undos -run . -undos.rounds 100 -timeout 1h
package undos
