// Package client is a small RESP2 client for kevy's own tools and the Mirror.
//
// The packages in this folder:
//
//	login       the addresses of servers on command lines, and the flags for login and TLS
//	rediscli    kevy cli, which stands in for redis-cli
//	reply       reads RESP replies
//	slotclient  sends commands to the nodes of a cluster that own their keys
package client
