// Package feed is the change feed: the FEED commands, and the same for the embedded store. It reads
// the logs with log.Reader. It stores no positions of consumers: a consumer keeps its own.
//
// FEED.READ and FEED.SCAN show one shard, as frames. FEED.FOLLOW merges all shards into events.
//
//	feed.go, request.go, batch.go   FEED.READ and the small commands; the filter; the reply
//	sum.go                          checksums, which tie a cursor to one history
//	scan.go, place.go               FEED.SCAN
//	follow.go                       FEED.FOLLOW: the request, waiting, gaps
//	position.go, start.go           a position as text; the position of now or of a time
//	merge.go, merge_group.go        the order of groups from several shards; a group's events
//	group.go                        positions that a node of a replica group does not know yet
//	event.go                        an event, and the reply
//	source.go                       the feed as package mirror reads it
//
// The packages in this folder:
//
//	feedclient   reads the feed of one server over the network
//	oldvalue     what a change has replaced: how it is recorded, stored and sent
//	clusterfeed  follows the feeds of all groups of a cluster, in the order of each key
//
// # Decisions
//
// The feed's client is a package of its own, so that the server's side needs no network client.
//
// FEED.READ shows markers only on request. A consumer that knows no clusters would end at a command
// that it does not know.
package feed
