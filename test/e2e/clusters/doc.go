// Package clusters has the tests that run a cluster of real kevy processes, with a file for each
// topic. They share one package, because each package that starts processes links the binary again.
// Package group starts the clusters.
package clusters
