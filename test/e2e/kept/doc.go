// Package kept tests, on real processes, that ordinary steps and mistakes of an operator destroy no
// history, that history-max-age does, and that the server's log names who did what.
package kept
