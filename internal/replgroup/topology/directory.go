package topology

import (
	"context"
	"fmt"
	"slices"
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
	if d.Marker == nil {
		return nil
	}

	// Without a topology of the marker's cluster, only the name can be checked.
	t, err := topologyOf(stored[Key])
	if err != nil || t.ID != d.Marker.Cluster {
		t, named = new(Topology), nil
	}
	return d.check(t, name, named)
}

// check is CheckDirectory for a directory with a marker, whose term no record goes on from. named
// is the record with the name, or nil.
func (d *Directory) check(t *Topology, name string, named *replgroup.Record) error {
	id, wasNode := slot.GroupID(d.Seed), d.Term != replgroup.Term{}
	entry, sameID := t.Group(name), named != nil && named.Seed == d.Seed

	// A restored directory remembers no term. It may get a new name if neither name is in use.
	if own := d.Marker.Group; own != name && (wasNode || t.Group(own) != nil || entry != nil && !sameID) {
		return d.ofOtherName(own, name)
	}

	// The slots of a lost group wait for one of its own backups.
	if named == nil && entry != nil && len(entry.Lost) > 0 && !slices.Contains(entry.Lost, id) {
		return ForeignError(fmt.Sprintf("this data directory belongs to the replica group with the id %s, an earlier "+
			"one with the name %q. The slots are those of the id %s. Nothing was changed. Start this node with a backup "+
			"of that group, or with an empty data directory", id, name, strings.Join(entry.Lost, " or ")))
	}

	// After a restore of etcd the record may have an earlier id, but it still names the node.
	if named == nil || !wasNode {
		return nil
	}
	if _, listed := named.Node(d.Node); listed {
		return nil
	}
	return ForeignError(fmt.Sprintf("this data directory belongs to the replica group %q (id %s) that was forgotten, "+
		"and another one (id %s) has that name now. Nothing was changed. To join the new group, start this node with an "+
		"empty data directory. kevy restore copies the old keys", name, id, slot.GroupID(named.Seed)))
}

func (d *Directory) ofOtherName(actual, wanted string) error {
	return ForeignError(fmt.Sprintf("this data directory belongs to the replica group %q (id %s), and cluster-group is "+
		"%q. Nothing was changed. To stay in %[1]s, start this node with --cluster-group %[1]s. To join %[3]s, remove the "+
		"node from %[1]s with kevy cluster forget, and start it with an empty data directory",
		actual, slot.GroupID(d.Seed), wanted))
}
