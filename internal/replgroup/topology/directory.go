package topology

import (
	"context"
	"fmt"
	"strings"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/replgroup"
)

// Directory is what a node's data directory says of its group.
type Directory struct {
	Node   string         // the node's id
	Term   replgroup.Term // the newest that the node remembers
	Marker *slot.Marker   // the newest, or nil
	Seed   uint64
}

// ForeignError says that a data directory is that of another group, and what to do.
type ForeignError string

func (e ForeignError) Error() string { return string(e) }

// CheckDirectory returns a ForeignError if a directory must not be used by a node of the group with
// the given name. Any other error is one of etcd.
func CheckDirectory(ctx context.Context, store replgroup.PrefixStore, name string, d Directory) error {
	stored, err := store.List(ctx, replgroup.KeyPrefix)
	if err != nil {
		return err
	}

	// A record that goes on from the node's term is that of its group, whatever the name.
	var named *replgroup.Record
	for key, value := range stored {
		group, isRecord := strings.CutPrefix(key, replgroup.RecordKey(""))
		if !isRecord {
			continue
		}
		switch r, err := replgroup.DecodeRecord(value.Value); {
		case err != nil: // the node reports a damaged record of its own
		case descends(r, d.Term.Group) && group == name:
			return nil
		case descends(r, d.Term.Group):
			return d.ofOtherName(group, name)
		case group == name:
			named = r
		}
	}
	m := d.Marker
	if m == nil {
		return nil
	}

	// A restored directory remembers no term. It may get a new name if its group is not there.
	t, err := topologyOf(stored[Key])
	wasNode, sameCluster := d.Term != replgroup.Term{}, err == nil && t.ID == m.Cluster
	if m.Group != name && (wasNode || sameCluster && t.Group(m.Group) != nil) {
		return d.ofOtherName(m.Group, name)
	}

	// After a restore of etcd the record may have an earlier id, but it still names the node.
	if named == nil || !wasNode || !sameCluster {
		return nil
	}
	if _, listed := named.Node(d.Node); listed {
		return nil
	}
	return ForeignError(fmt.Sprintf("this data directory belongs to the replica group %q (id %s) that was forgotten, "+
		"and another one (id %s) has that name now. Nothing was changed. To join the new group, start this node with an "+
		"empty data directory. kevy restore copies the old keys", name, slot.GroupID(d.Seed), slot.GroupID(named.Seed)))
}

func (d *Directory) ofOtherName(actual, wanted string) error {
	return ForeignError(fmt.Sprintf("this data directory belongs to the replica group %q (id %s), and cluster-group is "+
		"%q. Nothing was changed. To stay in %[1]s, start this node with --cluster-group %[1]s. To join %[3]s, remove the "+
		"node from %[1]s with kevy cluster forget, and start it with an empty data directory",
		actual, slot.GroupID(d.Seed), wanted))
}
