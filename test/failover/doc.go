// Package failover tests replica groups as a whole: real processes of kevy, each in a network
// namespace of its own, under kills, pauses, partitions, stuck disks and wrong clocks. It is a
// module of its own, so the checker for linearizability stays out of kevy's go.mod.
//
//	linearizable_test.go   histories of clients, checked by porcupine
//	shown_test.go          nothing leaves a node before it is committed
//	members_test.go        only a node that has all committed frames becomes the primary
//	progress_test.go       a failover happens when it should, and only then
//	random_test.go         random failovers, with a consumer of the feed and a relay
//	storm_test.go          random faults that overlap, with all kinds of clients and an operator
//	gone_test.go           nothing runs for a client of the primary port that has gone
//	queue_test.go          a job queue on all primary ports, under random faults
//	subscribers_test.go    handovers neither lose nor repeat a published message
//	network_test.go        an outage of DNS; links that lose large packets
//	procedures*_test.go    the procedures of the guides, each in a drill with go-redis
//	bench_test.go          the time until writes resume; a long run of full load
//
// The gate runs the core of these tests. The others, such as the storms, need TESTS=all.
//
// The storm has these parts:
//
//	probe           writes all the time
//	judge           compares the status of each node with the probe
//	operator        does what the status says
//	storm_faults    which faults are active, and which problem names which fault
//	storm_hazards   faults of processes, the network, clients and clocks; see also _disks and _etcd
//	storm_ordeals   rounds whose faults need an order, such as the replacement of a primary
//	storm_upkeep    in the long form: DNS, passwords, a flood of users, a forgotten founder
//	storm_survival  after a status of "healthy", the loss of a node is survived
//	storm_errands   single commands, such as FLUSHALL and PAST.UNDO
//
// The files cluster_*_test.go test a cluster of several groups, on the loopback address:
//
//	moves       from one group to three and back to two, with a mishap at each step of a move
//	world       the groups, etcd and the archive
//	client      a client that follows MOVED, and its histories
//	ledger      numbered writes in several databases
//	logs        the groups' logs, and the owner of each slot at any time
//	consumers   relays and kevy feed tail
//	end         the keys and the digests at the end of the run
//	restore     restores to random times of the run
//	storm       an operator's random steps under faults. Its parts are the steps, the chronicle of
//	            what is true, a probe of the owners, the checks of the past and of survival, and the relay
//
// The tests assert safety and eventual progress. Only the storm asserts times, and counts only time
// in which all processes have run. Where a test sleeps, the sleep is the duration of a fault. So a
// slow machine makes a test weaker, but does not make it fail.
package failover
