// Package feed is the change feed: the FEED commands, and the same for the embedded store. It reads
// the logs with log.Reader. It stores no positions of consumers: a consumer keeps its own.
//
// FEED.READ and FEED.SCAN show one shard, as frames. FEED.FOLLOW merges all shards into events.
//
//	feed.go, request.go             the small commands; the filter
//	read.go, batch.go               FEED.READ, and its reply
//	sum.go                          checksums, which tie a cursor to one history
//	scan.go, place.go               FEED.SCAN
//	follow.go                       FEED.FOLLOW: the request, gaps
//	position.go, start.go           a position as text; the position of now or of a time
//	merge.go, merge_group.go        the order of groups from several shards; a group's events
//	group.go                        positions that a node of a replica group does not know yet
//	event.go, status.go             an event, and the reply; whether the reply has caught up
//	source.go                       the feed as package mirror reads it
//	consumer.go, call.go, client.go a request under way; on an event loop; between two requests
//	tailer.go, sleepers.go          the one reader of new frames, and whom it wakes
//	recent.go, lanes.go             new frames in memory; taking turns at the log's files
//	sieve.go                        passes recent frames of other prefixes quickly
//	behind.go                       the index for requests that are behind
//
// The packages in this folder:
//
//	search       finds the frames of a prefix in the log, once for all consumers
//	feedclient   reads the feed of one server over the network
//	oldvalue     what a change has replaced: how it is recorded, stored and sent
//	clusterfeed  follows the feeds of all groups of a cluster, in the order of each key
//
// # Many consumers
//
// A write pays only for the consumers that it concerns. The tailer reads each new frame once, keeps
// it in memory for a moment, and looks its key up among the prefixes of the requests that sleep. It
// builds no replies. It tells a request "nothing for you before this position", and the request
// then reads as any other does. So there is one path to events, with two sources of frames:
//
//   - Recent frames serve a consumer that keeps up. An event loop answers it in place (Call.Try).
//     Memory answers only what is certain. Every error and every gap comes from the log.
//   - The log's files serve all others, on a goroutine. A few read at a time, the oldest first.
//     Each searches for the prefixes of all who wait (package search), so a crowd costs one pass.
//     Those who want only names share them there, so each value is read once for all caches.
//
// A consumer changes between the two with each request, so a slow one holds nothing back.
//
// A search may pass a shard's part of a transaction that has none of the consumer's keys, and
// leave the other parts for a later reply. So a position splits no transaction as its own prefixes
// see it.
//
// # Decisions
//
// The feed's client is a package of its own, so that the server's side needs no network client.
//
// FEED.READ shows markers only on request. A consumer that knows no clusters would end at a command
// that it does not know.
package feed
