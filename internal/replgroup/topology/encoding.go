package topology

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/slot"
)

// Decode parses the reply of CLUSTER.MAP. It refuses a version that it does not know.
func Decode(text []byte) (*Map, error) {
	var m Map
	err := json.Unmarshal(text, &m)
	if err := m.Topology.check(err); err != nil {
		return nil, fmt.Errorf("the map of the cluster %w", err)
	}
	return &m, nil
}

// decodeTopology parses the value of Key.
func decodeTopology(value []byte) (*Topology, error) {
	// A group takes 2 KiB, so a list that grows step by step would cost more than the parsing.
	t := Topology{Groups: make([]Group, 0, min(bytes.Count(value, []byte(`"name"`)), slot.Count))}
	if err := t.check(json.Unmarshal(value, &t)); err != nil {
		return nil, fmt.Errorf("the cluster's topology in etcd (key %s) %w", Key, err)
	}
	return &t, nil
}

// check returns what is wrong with a topology, as the end of a sentence. parsing is the error of
// the JSON decoder, which a later version may have caused.
func (t *Topology) check(parsing error) error {
	if t != nil && t.Version != 0 && t.Version != Version {
		return fmt.Errorf("has version %d, and this kevy reads only version %d; upgrade kevy", t.Version, Version)
	}
	if parsing != nil {
		return fmt.Errorf("is damaged: %w", parsing)
	}
	if t == nil || t.Version == 0 || t.ID == "" {
		return errors.New("is damaged: it lacks the version or the id")
	}

	// Routing relies on one entry for each group, and at most one owner for each slot. The groups are
	// sorted, so a repeated name follows its twin.
	var taken slot.Set
	for i := range t.Groups {
		g := &t.Groups[i]
		if i > 0 && g.Name == t.Groups[i-1].Name {
			return fmt.Errorf("is damaged: it has the group %q twice", g.Name)
		}
		if taken.Overlaps(&g.Slots) {
			return fmt.Errorf("is damaged: the slots %s of the group %q have two owners", taken.Intersect(g.Slots), g.Name)
		}
		taken = taken.Union(g.Slots)
	}
	return nil
}

// encode sorts the groups, and returns the value of Key. It refuses what no node could read.
func (t *Topology) encode() ([]byte, error) {
	slices.SortFunc(t.Groups, func(a, b Group) int { return strings.Compare(a.Name, b.Name) })
	if err := t.check(nil); err != nil {
		return nil, fmt.Errorf("the new topology %w", err)
	}
	return json.Marshal(t)
}

// next returns a copy of t that may be changed and then written in its place.
func (t *Topology) next() *Topology {
	next := *t
	next.Serial++
	next.Groups, next.Moves = slices.Clone(t.Groups), slices.Clone(t.Moves)
	return &next
}
