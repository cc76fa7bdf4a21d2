// Package upgrade tests the promise that what a released version has stored opens completely, and
// that its groups upgrade node by node. The tests build the released versions from the repository's
// history.
//
//   - data_test.go: a data directory and an archive.
//   - stopped_test.go: a server and a cluster that are stopped for the upgrade, with the stored
//     positions of their consumers.
//   - rolling_test.go: upgrades under load, by the steps of the manual.
//
// The last two write with the clients of load_test.go, read with the consumers of consumer_test.go,
// and compare both with the nodes in check_test.go. format_test.go checks when the format changes.
package upgrade
