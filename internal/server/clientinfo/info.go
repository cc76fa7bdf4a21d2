// Package clientinfo is what CLIENT LIST shows of a connection, and the filters of CLIENT LIST and
// CLIENT KILL. An Info is a copy that a connection publishes, so any goroutine can read and filter
// it without touching the connection.
package clientinfo

import (
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/server/infotext"
	"github.com/kevydb/kevy/internal/server/pubsub"
	"github.com/kevydb/kevy/internal/server/tracking"
)

// Info is the state of one connection.
type Info struct {
	ID                  uint64
	Addr, LocalAddr     string
	FD                  int
	Created, Active     time.Time
	Name, User          string
	LibName, LibVersion string
	DB                  int
	Cmd                 *command.Command // the current or last command, or nil
	Proto               int

	Queued   int    // commands of a transaction, -1 outside MULTI
	Subs     [3]int // subscriptions, by pubsub.Kind
	Tracking tracking.State

	// Memory in bytes.
	QueuedBytes          int // arguments of the queued commands
	ArgBytes             int // arguments of the current request
	QueryUsed, QueryFree int // the input buffer
	Output               int // replies that the client has not taken
	Extra                int // watched keys, subscriptions and the like

	NoEvict, NoTouch bool
	ReadOnly         bool // the client has sent READONLY
	Monitor, Replica bool
	WatchDirty       bool // a watched key has changed
	Blocked, Closing bool
}

const (
	// baseBytes is the approximate memory of a connection without its buffers.
	baseBytes = 1500
	// staticReply is the size of the fixed output buffer of a Redis client.
	staticReply = 16 << 10
)

// Memory returns the memory that the client takes: tot-mem in CLIENT LIST.
func (i *Info) Memory() int {
	return baseBytes + i.QueryUsed + i.QueryFree + i.Output + i.ArgBytes + i.QueuedBytes + i.Extra
}

// Type is a class of clients.
type Type int

// The classes of Redis. No client is a Master: a replica does not list the link to its primary.
const (
	Normal Type = iota
	Replica
	PubSub
	Master
)

// ParseType reads the name of a class. bad is the error to reply.
func ParseType(name string) (t Type, bad string) {
	switch ascii.Lower(name) {
	case "normal":
		return Normal, ""
	case "slave", "replica":
		return Replica, ""
	case "pubsub":
		return PubSub, ""
	case "master":
		return Master, ""
	}
	return 0, "ERR Unknown client type '" + name + "'"
}

// Unix reports whether the client uses the unix socket. As in Redis, its address is path:0.
func (i *Info) Unix() bool { return strings.HasSuffix(i.LocalAddr, ":0") }

func (i *Info) subscriber() bool { return i.Subs != [3]int{} }

// Type returns the class of the client, as CLIENT LIST TYPE names it.
func (i *Info) Type() Type {
	if i.Replica {
		return Replica
	}
	if i.subscriber() {
		return PubSub
	}
	return Normal
}

// appendFlags appends the letters of the field flags, in Redis's order. N stands for none.
func (i *Info) appendFlags(dst []byte) []byte {
	start := len(dst)
	for _, f := range []struct {
		on   bool
		name byte
	}{
		{i.Replica, 'S'},
		{i.Monitor, 'O'},
		{i.subscriber(), 'P'},
		{i.Queued >= 0, 'x'},
		{i.Blocked, 'b'},
		{i.WatchDirty, 'd'},
		{i.Closing, 'c'},
		{i.Unix(), 'U'},
		{i.Tracking.On, 't'},
		{i.Tracking.Broken, 'R'},
		{i.Tracking.Bcast, 'B'},
		{i.ReadOnly, 'r'},
		{i.NoEvict, 'e'},
		{i.NoTouch, 'T'},
	} {
		if f.on {
			dst = append(dst, f.name)
		}
	}
	if len(dst) == start {
		return append(dst, 'N')
	}
	return dst
}

// Line returns the client's line in CLIENT LIST, without the line break.
func (i *Info) Line(now time.Time) string { return string(i.AppendLine(nil, now)) }

// AppendLine appends what Line returns.
func (i *Info) AppendLine(dst []byte, now time.Time) []byte {
	cmd := "NULL"
	if i.Cmd != nil {
		cmd = i.Cmd.Name
	}

	// Redis keeps a small output in a fixed buffer (obl) and a large one in a list of blocks (oll,
	// omem). Tools look at omem for slow clients, so kevy reports its one buffer in the same way.
	obl, oll, omem := i.Output, 0, 0
	if i.Output > staticReply {
		obl, oll, omem = 0, (i.Output+staticReply-1)/staticReply, i.Output
	}

	dst = infotext.Append(dst, "id=", i.ID, " addr=", i.Addr, " laddr=", i.LocalAddr, " fd=", i.FD, " name=", i.Name,
		" age=", seconds(now.Sub(i.Created)), " idle=", seconds(now.Sub(i.Active)), " flags=")
	return infotext.Append(i.appendFlags(dst), " db=", i.DB,
		" sub=", i.Subs[pubsub.Channel], " psub=", i.Subs[pubsub.Pattern], " ssub=", i.Subs[pubsub.Shard],
		" multi=", i.Queued, " qbuf=", i.QueryUsed, " qbuf-free=", i.QueryFree, " argv-mem=", i.ArgBytes,
		" multi-mem=", i.QueuedBytes, " rbs=0 rbp=0 obl=", obl, " oll=", oll, " omem=", omem, " tot-mem=", i.Memory(),
		" events=r cmd=", cmd, " user=", i.User, " redir=", i.Tracking.Target(), " resp=", max(2, i.Proto),
		" lib-name=", i.LibName, " lib-ver=", i.LibVersion)
}

func seconds(d time.Duration) int64 { return max(0, int64(d/time.Second)) }
