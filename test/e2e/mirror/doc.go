// Package mirror tests kevy's package of this name with running servers: writes during a copy,
// restarts, SIGKILL, other data at the same address.
package mirror
