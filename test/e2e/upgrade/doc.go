// Package upgrade tests the promise that every data directory and archive of a released version
// opens completely. The tests build the released versions from the repository's history.
package upgrade
