// Package longvalues tests that no step of a command on a huge value keeps all other goroutines
// waiting: see package longcopy. The test needs a process of its own, with an unused heap.
package longvalues
