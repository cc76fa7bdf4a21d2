package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"
)

// RecordVersion is the format version of the record.
const RecordVersion = 1

// Record is all that a replica group has decided. It is one key in etcd, in JSON, and changes only
// by compare-and-swap. A Record is never changed in place.
type Record struct {
	Version int    `json:"version"`
	ID      string `json:"id"` // random, from the founding; tells groups of the same name apart

	// Epoch grows with each change of the primary. It is 0, and Primary is empty, until the first
	// member has claimed.
	Epoch   uint64   `json:"epoch"`
	Primary string   `json:"primary"` // a node id
	InSync  []Member `json:"in_sync"` // with the primary
	Nodes   []Peer   `json:"nodes"`   // all nodes, also those that are not in sync

	Copies       int           `json:"copies"`        // least size of InSync
	FailoverTime time.Duration `json:"failover_time"` // changes only together with Epoch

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

// Term returns the record's epoch, with the group that it belongs to.
func (r *Record) Term() Term { return Term{r.ID, r.Epoch} }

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

// RecordKey returns the key of a group's record. name is the setting cluster-group.
func RecordKey(name string) string { return "/kevy/groups/" + name }

// DecodeRecord parses the value of a record's key. It refuses a version that it does not know.
func DecodeRecord(value []byte) (*Record, error) {
	var head struct {
		Version int `json:"version"`
	}
	if err := json.Unmarshal(value, &head); err != nil {
		return nil, fmt.Errorf("the group's record in etcd is damaged: %w", err)
	}
	if head.Version != RecordVersion {
		return nil, fmt.Errorf("the group's record in etcd has version %d, and this kevy reads only version %d",
			head.Version, RecordVersion)
	}
	var r Record
	if err := json.Unmarshal(value, &r); err != nil {
		return nil, fmt.Errorf("the group's record in etcd is damaged: %w", err)
	}
	return &r, nil
}
