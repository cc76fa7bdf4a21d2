// Package everything tests all features at once, because faults hide where they overlap.
//
// One writer sends the same seeded commands to kevy and to Redis. Meanwhile other clients take
// snapshots, read long replies slowly, scan, compute digests and read the past, and a replica makes
// a full copy. At the end these must have the same keys: Redis, kevy, the replica, kevy after a
// restart, and a restore.
//
// The seed decides the commands, but not how the other clients overlap with them.
//
//	go test ./test/e2e/everything -run TestServer -timeout 2h \
//		-everything.seeds 30 -everything.time 1m -everything.seed 0
package everything
