// Package large tests that a server with huge keys stays within the manual's rule for memory, and
// that a small command on such a key copies little. The tests count bytes, not time.
package large
