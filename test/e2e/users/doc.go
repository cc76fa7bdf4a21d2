// Package users has only tests. They change the users of real replica groups and clusters with
// cluster-share-users, while nodes fail, return, join and are upgraded.
package users
