package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/client"
)

// layout is an arrangement of servers that Group measures.
type layout int

const (
	layoutSingle  layout = iota // one kevy
	layoutKevy                  // kevy with two asynchronous replicas
	layoutRedis                 // Redis with two replicas
	layoutGroup                 // a replica group of three
	layoutCluster               // the same in a cluster, in which another group has one slot
)

// TeamSize counts a primary and its replicas.
const TeamSize = 3

// Team is a running primary and its replicas.
type Team struct {
	servers  []*Server
	primary  *Target
	replicas []*Target
}

// start starts the servers with their data in dir, and writes each key once. The caller must call
// Stop, also after an error.
func (t *Team) start(ctx context.Context, l layout, dir string, o *GroupOptions) (err error) {
	flags := slices.Concat(NoSnapshots, o.Flags)
	switch l {
	case layoutSingle:
		err = t.StartReplicas(kevyName, o.Kevy, dir, KevyCommand(flags...), 1)
	case layoutKevy:
		err = t.StartReplicas(kevyName, o.Kevy, dir, KevyCommand(flags...), TeamSize)
	case layoutRedis:
		p := redisCopier(o.Redis, "yes")
		err = t.StartReplicas(p.name, p.path, dir, p.command, TeamSize)
	case layoutGroup:
		err = t.StartGroup(ctx, o.Kevy, dir, KevyCommand(flags...))
	case layoutCluster:
		flags = append(flags, "--cluster-enabled", "yes")
		err = t.StartGroup(ctx, o.Kevy, dir, KevyCommand(flags...))
	}
	if err != nil {
		return err
	}
	if err := Fill(ctx, t.primary, o.Frames, o.Size, o.Progress); err != nil {
		return err
	}
	if l == layoutCluster {
		if err := t.giveSlotAway(ctx, o.Kevy, flags, dir); err != nil {
			return err
		}
	}
	return t.CatchUp(ctx)
}

// StartReplicas starts n servers as Start does. The first is the primary. The caller must call
// Stop, also after an error.
func (t *Team) StartReplicas(name, path, dir string, command Command, n int) error {
	for i := range n {
		s, err := Start(name, path, filepath.Join(dir, strconv.Itoa(i)), command)
		if err != nil {
			return err
		}
		t.servers = append(t.servers, s)
	}
	t.setPrimary(t.servers[0])
	for _, r := range t.replicas {
		if err := replicaOf(r, t.primary); err != nil {
			return err
		}
	}
	return nil
}

// AddReplica starts a further server as Start does, and makes it a replica of the primary.
func (t *Team) AddReplica(name, path, dir string, command Command) error {
	s, err := Start(name, path, filepath.Join(dir, strconv.Itoa(len(t.servers))), command)
	if err != nil {
		return err
	}
	replica := &Target{Addr: s.Addr, PID: s.PID()}
	t.servers, t.replicas = append(t.servers, s), append(t.replicas, replica)
	return replicaOf(replica, t.primary)
}

// Servers returns all servers of the team.
func (t *Team) Servers() []*Server { return t.servers }

// Primary returns the server that takes writes.
func (t *Team) Primary() *Target { return t.primary }

func (t *Team) setPrimary(primary *Server) {
	for _, s := range t.servers {
		if target := (&Target{Addr: s.Addr, PID: s.PID()}); s == primary {
			t.primary = target
		} else {
			t.replicas = append(t.replicas, target)
		}
	}
}

// StartGroup starts a replica group of kevy, and waits until all nodes are in sync. The caller must
// call Stop, also after an error.
func (t *Team) StartGroup(ctx context.Context, path, dir string, command Command) error {
	ports, err := nodePorts(TeamSize)
	if err != nil {
		return err
	}
	var addrs []string
	for _, port := range ports {
		addrs = append(addrs, loopback(port))
	}
	command = command.With("--cluster-nodes", strings.Join(addrs, ","))
	for i, port := range ports {
		s, err := startOn(port, kevyName, path, filepath.Join(dir, strconv.Itoa(i)), command)
		if err != nil {
			return err
		}
		t.servers = append(t.servers, s)
	}
	return t.awaitGroup(ctx)
}

// awaitGroup waits until the servers are a replica group with all nodes in sync.
func (t *Team) awaitGroup(ctx context.Context) error {
	for end := time.Now().Add(startLimit); time.Now().Before(end) && ctx.Err() == nil; {
		for _, s := range t.servers {
			v, err := Ask(s.Addr, "INFO", "group")
			if err != nil {
				return err
			}
			info, all := client.ParseInfo(v), strconv.Itoa(len(t.servers))
			if info["group_leading"] == "1" && info["group_serving"] == "1" && info["group_in_sync"] == all {
				t.setPrimary(s)
				return nil
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
	return errors.Join(ctx.Err(), errors.New("bench: the nodes did not form a replica group"))
}

// A node opens further ports at multiples of portStep above its own, up to maxPortOffset. Nodes get
// ports from firstNodePort on, so that all stay below those that Linux gives to clients.
const (
	portStep      = 1000
	maxPortOffset = 20_000
	firstNodePort = 9000
)

// nodePorts returns the ports for n nodes.
func nodePorts(n int) (ports []int, err error) {
	for _, i := range rand.Perm(portStep) {
		if err = freeWithOffsets(firstNodePort + i); err == nil {
			ports = append(ports, firstNodePort+i)
		}
		if len(ports) == n {
			return ports, nil
		}
	}
	return nil, fmt.Errorf("bench: no free ports for a replica group: %w", err)
}

// freeWithOffsets returns an error if a port is taken that a node at the given port may open.
func freeWithOffsets(port int) error {
	for offset := 0; offset <= maxPortOffset; offset += portStep {
		l, err := net.Listen("tcp", loopback(port+offset))
		if err != nil {
			return err
		}
		_ = l.Close()
	}
	return nil
}

// CatchUp waits until the replicas have everything.
func (t *Team) CatchUp(ctx context.Context) error {
	for _, r := range t.replicas {
		if err := inStep(ctx, t.primary, r); err != nil {
			return err
		}
	}
	return nil
}

// Stop kills the servers. Their data is thrown away, so they need not hand over or write snapshots.
func (t *Team) Stop() (err error) {
	for _, s := range t.servers {
		err = errors.Join(err, s.kill())
	}
	return err
}
