// Package beside tests kevy beside a running Redis: kevy follow, kevy undo --write-to, and that
// kevy does no harm there. BenchmarkWriteTo measures large undos.
package beside
