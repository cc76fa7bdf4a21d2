package replgroup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// RecordVersion is the format version of the record.
const RecordVersion = 1

// Record is all that a replica group has decided. It is one key in etcd, in JSON, and changes only
// by compare-and-swap. A Record is never changed in place.
type Record struct {
	Version int    `json:"version"`
	ID      string `json:"id"` // random, from the founding; tells groups of the same name apart

	// Serial grows by one with each write. Unlike etcd's revision, it can be compared with that of a
	// record from before etcd was wiped or restored.
	Serial uint64 `json:"serial"`
	// OldIDs has the ids that the group had before it was recovered.
	OldIDs []string `json:"former_ids"`

	// Epoch grows with each change of the primary. It is 0, and Primary is empty, until the first
	// member has claimed.
	Epoch   uint64   `json:"epoch"`
	Primary string   `json:"primary"` // a node id
	InSync  []Member `json:"in_sync"` // with the primary
	Nodes   []Peer   `json:"nodes"`   // all nodes, also those that are not in sync

	// HandedOver says that the previous primary gave up its lease and named this one.
	HandedOver bool `json:"handed_over"`

	Copies       int           `json:"copies"`        // least size of InSync
	FailoverTime time.Duration `json:"failover_time"` // changes only together with Epoch
	// LongestFailoverTime covers all earlier epochs. A node that starts may have echoed any of them.
	LongestFailoverTime time.Duration `json:"longest_failover_time"`

	// A log can continue the group's history only if it has these.
	Shards int    `json:"shards"`
	Seed   uint64 `json:"hash_seed"`
}

// Node returns the node with the given id.
func (r *Record) Node(id string) (Peer, bool) {
	i := slices.IndexFunc(r.Nodes, func(p Peer) bool { return p.ID == id })
	if i < 0 {
		return Peer{}, false
	}
	return r.Nodes[i], true
}

// NeedsOlderFormat returns a sentence that names a node which does not read a format of the log, or
// "" if all nodes do. Nodes that are down count too: they must be able to return. r may be nil.
func (r *Record) NeedsOlderFormat(format int) string {
	if r == nil {
		return "the record of a replica group is not known yet"
	}
	if i := slices.IndexFunc(r.Nodes, func(p Peer) bool { return p.Format < format }); i >= 0 {
		return fmt.Sprintf("the node %s has an older version of kevy, or has not said otherwise yet", r.Nodes[i].Addr())
	}
	return ""
}

// Term returns the record's epoch, with the group that it belongs to.
func (r *Record) Term() Term { return Term{r.ID, r.Epoch} }

// inSync reports whether any incarnation of a node is in the in-sync set.
func (r *Record) inSync(id string) bool {
	return slices.ContainsFunc(r.InSync, func(m Member) bool { return m.ID == id })
}

// name returns a node's address, or its id if the record does not have the node.
func (r *Record) name(id string) string {
	if p, ok := r.Node(id); ok {
		return p.Addr()
	}
	return id
}

// names returns the addresses of members, for messages.
func (r *Record) names(members []Member) string {
	names := make([]string, len(members))
	for i, m := range members {
		names[i] = r.name(m.ID)
	}
	return strings.Join(names, ", ")
}

// continues reports whether a node that has been part of a term may use the record.
func (r *Record) continues(t Term) bool {
	return t == Term{} || (t.Group == r.ID && t.Epoch <= r.Epoch) || slices.Contains(r.OldIDs, t.Group)
}

// newerThan reports whether r was written after the record with the given id and serial.
func (r *Record) newerThan(id string, serial uint64) bool {
	return (r.ID == id && r.Serial > serial) || slices.Contains(r.OldIDs, id)
}

// next returns a copy of r that may be changed and then written in its place.
func (r *Record) next() *Record {
	next := *r
	next.Serial++
	next.InSync, next.Nodes = slices.Clone(r.InSync), slices.Clone(r.Nodes)
	return &next
}

// nextEpoch is like next, and makes a node the primary. The epoch has that node's settings.
func (r *Record) nextEpoch(primary *report) *Record {
	next := r.next()
	next.Epoch++
	next.Primary, next.HandedOver = primary.Member.ID, false
	next.Copies, next.FailoverTime = primary.Copies, primary.FailoverTime
	next.LongestFailoverTime = max(r.LongestFailoverTime, r.FailoverTime)
	return next
}

// Term is one epoch of one group. At most one node ever leads a term.
type Term struct {
	Group string `json:"group"` // Record.ID
	Epoch uint64 `json:"epoch"`
}

// Member is a node's log. The incarnation changes whenever the log may have lost acknowledged
// frames. The node is then another member, which is not in sync.
type Member struct {
	ID          string `json:"id"` // of the node, 40 hex digits
	Incarnation uint64 `json:"incarnation"`
}

// Peer says where a node is reached. A port that is closed is 0.
type Peer struct {
	ID           string `json:"id"`
	Host         string `json:"host"`
	Port         int    `json:"port"` // for clients and replication; the TLS port with tls-replication
	ClusterPort  int    `json:"cluster_port"`
	PrimaryPort  int    `json:"primary_port"`
	SentinelPort int    `json:"sentinel_port"`
	Priority     int64  `json:"priority"` // replica-priority; with 0 the node is never in sync
	Version      string `json:"version"`  // of kevy
	// Format is the newest format of the log that the node reads, or 0 for a node that does not say.
	// Such a node drops this field of all nodes when it writes the record; each node then adds its own
	// again.
	Format int `json:"format,omitzero"`

	ClusterEnabled bool `json:"cluster_enabled,omitzero"` // the node's setting cluster-enabled

	// Both ports for clients, if the node has a TLS port. Redirects name the one of the client's kind.
	PlainPort int `json:"plain_port,omitzero"`
	TLSPort   int `json:"tls_port,omitzero"`

	Client ClientAddr `json:"client,omitzero"` // see ForClients
}

// PortKind says whether a port for clients has TLS.
type PortKind bool

// The kinds of ports.
const (
	PlainPort PortKind = false
	TLSPort   PortKind = true
)

// PortFor returns the node's port of the given kind, or Port if it has none.
func (p *Peer) PortFor(kind PortKind) int {
	if kind == TLSPort {
		return cmp.Or(p.TLSPort, p.Port)
	}
	return cmp.Or(p.PlainPort, p.Port)
}

// Addr returns the node's address for clients, by which people know the node.
func (p *Peer) Addr() string { return net.JoinHostPort(p.Host, strconv.Itoa(p.Port)) }

// ClusterAddr returns the node's address for other nodes.
func (p *Peer) ClusterAddr() string { return net.JoinHostPort(p.Host, strconv.Itoa(p.ClusterPort)) }

// Stored is the value of a key in etcd.
type Stored struct {
	Value    []byte
	Revision int64 // of the key's last change; 0 if the key does not exist
}

// Store is etcd, as far as a group needs it. All methods are safe for concurrent use.
type Store interface {
	// Read returns the newest value of a key. The read is linearizable.
	Read(ctx context.Context, key string) (Stored, error)
	// Swap writes value if the key still has the given revision. It returns what the key has
	// afterwards. After an error the write may have happened, or may still happen.
	Swap(ctx context.Context, key string, revision int64, value []byte) (now Stored, swapped bool, err error)
	// Watch calls changed with the key's value, and again after changes, until ctx ends. It may
	// skip values, and it continues after failures of etcd.
	Watch(ctx context.Context, key string, changed func(Stored))
}

// PrefixStore is etcd, as far as a cluster of several groups needs it.
type PrefixStore interface {
	Store
	// List returns the keys with a prefix. The read is linearizable.
	List(ctx context.Context, prefix string) (map[string]Stored, error)
	// WatchPrefix calls changed with all keys that have a prefix, even if there are none, and then
	// with those that have changed, until ctx ends. A deleted key has the revision 0. WatchPrefix may
	// skip values, and it continues after failures of etcd.
	WatchPrefix(ctx context.Context, prefix string, changed func(map[string]Stored))
	// Delete removes a key if it still has the given revision, and reports whether the key is gone.
	Delete(ctx context.Context, key string, revision int64) (bool, error)
}

// KeyPrefix is the prefix of all keys that kevy has in etcd.
const KeyPrefix = "/kevy/"

// RecordKey returns the key of a group's record. name is the setting cluster-group.
func RecordKey(name string) string { return KeyPrefix + "groups/" + name }

// RollKey returns the key under which the nodes of a new group find each other.
func RollKey(name string) string { return KeyPrefix + "founders/" + name }

// StraysKey returns the key under which nodes without a usable record list themselves. Recover
// and new nodes could not find them otherwise.
func StraysKey(name string) string { return KeyPrefix + "strays/" + name }

// errRecordVersion marks a record that another version of kevy has written.
var errRecordVersion = errors.New("upgrade kevy on this node")

// DecodeRecord parses the value of a record's key. It refuses a version that it does not know.
func DecodeRecord(value []byte) (*Record, error) {
	var r Record

	// The version is checked before the error, because a later format may not fit this struct.
	err := json.Unmarshal(value, &r)
	if r.Version != 0 && r.Version != RecordVersion {
		return nil, fmt.Errorf("the group's record in etcd has version %d, and this kevy reads only version %d; %w",
			r.Version, RecordVersion, errRecordVersion)
	}
	if err == nil && (r.Version == 0 || r.ID == "" || r.Copies < 1 || r.FailoverTime <= 0) {
		err = errors.New("it lacks the version, the id, the copies or the failover time")
	}
	if err != nil {
		return nil, fmt.Errorf("the group's record in etcd is damaged: %w", err)
	}
	return &r, nil
}

// encode returns r as JSON. It keeps the fields of previous that this version of kevy does not
// know. Unknown fields of a Peer are lost, and the node that they describe writes them again.
func (r *Record) encode(previous []byte) ([]byte, error) {
	known, err := json.Marshal(r)
	if err != nil || previous == nil {
		return known, err
	}
	var fields map[string]json.RawMessage
	if err := errors.Join(json.Unmarshal(previous, &fields), json.Unmarshal(known, &fields)); err != nil {
		return nil, err
	}
	return json.Marshal(fields)
}
