// Package groupports has only tests. They use primary-port and sentinel-port of real replica
// groups, with plain sockets. test/clients/failover does the same with client libraries.
package groupports
