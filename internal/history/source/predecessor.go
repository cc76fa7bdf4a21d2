package source

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/archive/vault"
	"github.com/kevydb/kevy/internal/history/predecessor"
	"github.com/kevydb/kevy/internal/history/remotedir"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
)

// SharePast lets the nodes of other groups read the history of a store, and returns the way to
// theirs. archiveURL returns the node's setting, which may be "".
func SharePast(
	e *engine.Engine, network replgroup.Network, maps topology.Source, archiveURL func() string, key *vault.Key,
) *predecessor.Groups {
	network.Handle(remotedir.Service, func(conn net.Conn) {
		// The files must have all frames up to the marker.
		marker := e.Marker()
		if dir, _, err := e.SafeTails(); err == nil {
			remotedir.Serve(conn, e.FS(), dir.Path(), marker)
		}
	})
	return &predecessor.Groups{
		Directory: func(ctx context.Context, group string) (predecessor.Place, error) {
			return openNode(ctx, network, maps.Map(), group)
		},
		Archive: func(ctx context.Context, group string) ([]predecessor.Place, error) {
			if url := archiveURL(); url != "" {
				return openFolders(archive.WithKey(ctx, key), url, group)
			}
			return nil, nil
		},
		Names: func(ctx context.Context) (members, archived []string, err error) {
			if m := maps.Map(); m != nil {
				for i := range m.Topology.Groups {
					members = append(members, m.Topology.Groups[i].Name)
				}
			}
			if archiveURL() == "" {
				return members, nil, nil
			}
			store, err := archive.Open(archive.WithKey(ctx, key), archiveURL())
			if err == nil {
				archived, err = archive.Groups(ctx, store)
			}
			return members, archived, err
		},
	}
}

// openNode opens the data directory of a group's primary, or else that of another of its nodes. m
// may be nil.
func openNode(
	ctx context.Context, network replgroup.Network, m *topology.Map, group string,
) (predecessor.Place, error) {
	if m == nil || m.Records[group] == nil {
		return predecessor.Place{}, errors.New("the group is not in the cluster's topology")
	}
	var nodes []replgroup.Peer
	if primary, ok := m.Primary(group); ok {
		nodes = append(nodes, primary)
	}
	for _, n := range m.Records[group].Nodes {
		if n.ID != m.Records[group].Primary {
			nodes = append(nodes, n)
		}
	}

	failure := errors.New("the group has no node")
	for _, n := range nodes {
		conn, err := network.Dial(ctx, n.ClusterAddr(), remotedir.Service)
		var dir *remotedir.FS
		if err == nil {
			dir, err = remotedir.Open(conn, n.Addr())
		}
		if err == nil {
			return predecessor.Place{
				Source: history.Source{FS: dir, Dir: dir.Dir}, Marker: dir.Marker, Close: dir.Close,
				Primary: n.ID == m.Records[group].Primary,
			}, nil
		}
		failure = fmt.Errorf("no node of the group answers: %s: %w", n.Addr(), err)
	}
	return predecessor.Place{}, failure
}
