package feedclient

import (
	"errors"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
)

// temporaryReplies begin the errors of a server that is busy, starting, stopping or in need of a
// restart.
var temporaryReplies = []string{
	"LOADING", "BUSY", "MISCONF", "MASTERDOWN", "ERR the store is closing", "ERR max number of clients",
	"ERR reading the log",
}

// unavailableReplies begin the errors of a node that is behind its replica group, or cut off from
// it. Another node may be able to answer.
var unavailableReplies = []string{"TRYAGAIN", "CLUSTERDOWN"}

// isReply reports whether err is an error reply that begins with one of the prefixes.
func isReply(err error, prefixes []string) bool {
	reply, ok := errors.AsType[client.Error](err)
	return ok && slices.ContainsFunc(prefixes, func(s string) bool { return strings.HasPrefix(string(reply), s) })
}

// Temporary reports whether an error of a Client may disappear by itself, so that the same request
// should be sent again. That is true for all errors of the network.
func Temporary(err error) bool {
	if _, ok := errors.AsType[client.Error](err); ok {
		return isReply(err, temporaryReplies) || isReply(err, unavailableReplies)
	}
	return err != nil && !errors.Is(err, feed.ErrLost) && !errors.Is(err, feed.ErrOff) &&
		!errors.Is(err, ErrShardsChanged) && !errors.Is(err, ErrNoFollow) && !errors.Is(err, ErrNoCluster) &&
		!errors.Is(err, ErrCluster)
}
