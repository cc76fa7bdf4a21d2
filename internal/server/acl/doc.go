// Package acl decides which user may run which command on which keys and channels.
//
// A User is immutable. ACL SETUSER makes a new User and stores it in the user's Account. A
// connection keeps a pointer to the Account, so a check takes one atomic load and no lock. Users is
// the table of accounts by name. Rules are written as in Redis's ACL SETUSER, and shown in the same
// form.
//
// A user keeps only typed rules (rules_*.go). A request is turned into the keys and channels that
// it demands (demand.go), and a selector must meet them all. Commands that copy, erase or take over
// the whole store name no keys, and have rules of their own (jobs.go).
package acl
