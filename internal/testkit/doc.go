// Package testkit has what tests import. The product imports none of it. Suites that run whole
// servers are in test/e2e.
//
// The packages in this folder:
//
//	tier        divides the tests into quick and long ones
//	machine     chooses the loops, shards and backend of the servers
//	wait        polls for a condition
//	rounds      has the flags of random tests
//	wire        is a RESP client that shares no code with package resp
//	proc        starts kevy, its released versions and Redis
//	group       starts replica groups
//	netns       makes hosts with a bad network between them
//	far         is a proxy with delay, a limit and faults
//	slowdisk    is a real file system on a device with limits, stalls and power failures
//	s3          starts an S3 server
//	memcluster  is a cluster without etcd, inside the test's process
//	crashfs     is a file system whose power can fail
//	faultfs     is a file system whose operations can fail
//	faults      makes a patched kevy process misbehave
//	failpoint   patches the calls of package faults into a build
//	gate        checks that a replica, a restart and a restore come to the same keys
//	oracle      compares replies with those of Redis
//	concurrent  checks that many clients see what one thread would show them
//	undomodel   checks PAST.UNDO against a model of its rules
//	forms       makes random commands from forms such as "HSET k f v"
//	writes      makes random writes with all commands of the command table
//	reach       checks that a workload has commands for all effects
//	luagen      makes random Lua programs
//	feed        reads a feed, and checks its offsets
//	twin        is a copy of a store that a mirror maintains
//	traces      searches the files of a directory for a value
//	compat      compares the offered names with those of the releases
package testkit
