// Package memory measures a server's memory, and keeps it within maxmemory and maxmemory-clients.
//
// # maxmemory
//
// Meter counts a fixed amount for the server itself, the keys, the cached scripts, and the
// clients' buffers. It does not count the logs with their buffers, nor garbage that the collector
// has yet to free. A command that needs memory first calls Meter.MakeRoom, which has the engine
// evict keys. Each victim is a DEL frame of cause "evicted", which is logged and folded like any
// other.
//
// # maxmemory-clients
//
// Each connection has an Account, which the server updates at the end of a turn, when the socket
// leaves output unsent, and before a large request runs. Clients follows the differences with two
// sums: that of all connections, and that of the connections that may be closed. Whoever finds the
// second sum at the limit closes the largest clients. Without a limit that check is an atomic load.
package memory
