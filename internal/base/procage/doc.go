// Package procage tells how long a process has been running.
package procage
