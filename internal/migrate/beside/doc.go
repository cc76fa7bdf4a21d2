// Package beside has what kevy follow adds to an ordinary replica of a Redis or Valkey: checks
// before the first copy (check.go), and the progress of copies and the current primary afterwards
// (watch.go). Package fromredis does the replication, and package writeback the undo.
package beside
