// Package pause makes requests wait without blocking their event loop. There are six reasons
// to wait:
//
//   - Clients is CLIENT PAUSE, and the pause of writes during a failover or a stop.
//   - Scripts keeps the loops away from the shard locks while a long script holds them.
//   - Outage is the time in which a replica group can't serve commands.
//   - Slots is the time in which a node of a cluster can neither serve a slot nor name its owner.
//   - Disk is the time in which a slow disk reserves space for writes.
//   - Memory is the time in which writes wait for a snapshot, because memory is short.
//
// The first three report through a callback when a pause begins or ends. The server keeps that in
// one atomic word, so requests cost nothing here while there is no pause. During a pause the server
// decides which requests must wait, and passes them to Postpone. They are tried again in the order
// of their arrival, and may then be postponed again.
//
// Loops is for waits that are too short to park a request: it lets one loop run alone.
package pause
