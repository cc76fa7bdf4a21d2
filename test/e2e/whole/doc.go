// Package whole tests that the keys of a server agree with its log, and the way back if they don't.
package whole
