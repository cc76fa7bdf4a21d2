// Package units reads times, durations and sizes as people type them. It has the one grammar of
// each that all flags, files and commands use. docs/reference/configuration.md describes the
// grammars for users.
//
// Three rules hold for each:
//
//   - An ordinary spelling works: "Friday 9am", "1d12h", "1.5 GiB".
//   - A spelling with two meanings is refused, and the error names the cause: "01/02/2026", "1M".
//   - No word is dropped. A weekday or a second time zone must agree with the rest.
//
// Errors don't repeat the text. The caller knows where the text came from, and whether to show it.
package units
