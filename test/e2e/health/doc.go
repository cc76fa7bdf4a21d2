// Package health tests that the status of a group or a cluster says what a write would get, and
// that its advice works. The faults that need network namespaces or etcd are in test/failover.
package health
