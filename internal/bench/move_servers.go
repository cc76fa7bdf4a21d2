package bench

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/client"
)

// valkeyName is the name of the Valkey that is measured.
const valkeyName = "valkey"

// pair is a cluster of two primaries with their replicas. The source has all slots.
type pair struct{ source, target Team }

// start starts the servers with their data in dir. The caller must stop both teams, also after an
// error.
func (p *pair) start(ctx context.Context, server, dir string, o *MoveOptions) error {
	size := 1 + o.Replicas
	ports, err := nodePorts(2 * size)
	if err != nil {
		return err
	}
	var founders []string
	for _, port := range ports[:size] {
		founders = append(founders, loopback(port))
	}
	for i, t := range []*Team{&p.source, &p.target} {
		path, command := o.Kevy, KevyCommand(slices.Concat(NoSnapshots, o.Flags, []string{
			"--cluster-enabled", "yes", "--cluster-nodes", strings.Join(founders, ","),
			"--cluster-group", "g" + strconv.Itoa(i+1), "--cluster-copies", strconv.Itoa(min(size, 2)),
		})...)
		if server == valkeyName {
			path, command = o.Valkey, valkeyNode
		}
		for _, port := range ports[i*size:][:size] {
			s, err := startOn(port, server, path, filepath.Join(dir, strconv.Itoa(port)), command)
			if err != nil {
				return err
			}
			t.servers = append(t.servers, s)
		}

		if server == valkeyName {
			err = p.joinValkey(ctx, t)
		} else {
			err = t.awaitGroup(ctx)
		}
		if err == nil {
			err = p.awaitKnown(ctx, t)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// valkeyNode is the Command of a node of a Valkey cluster. Its replicas must not need a second full
// copy because a move has filled their buffers.
func valkeyNode(port int, dir string) []string {
	return append(redisCopier("", "yes").command(port, dir), "--cluster-enabled", "yes",
		"--client-output-buffer-limit", "replica 0 0 0")
}

// joinValkey makes the servers of a team a primary and its replicas in the source's cluster.
func (p *pair) joinValkey(ctx context.Context, t *Team) error {
	t.setPrimary(t.servers[0])
	id, err := Ask(t.primary.Addr, "CLUSTER", "MYID")
	if err == nil && t == &p.source {
		_, err = Ask(t.primary.Addr, "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	}
	for _, s := range t.servers {
		if err == nil && s != p.source.servers[0] {
			_, err = Ask(s.Addr, "CLUSTER", "MEET", "127.0.0.1", strconv.Itoa(p.source.servers[0].port))
		}
	}
	for _, r := range t.replicas {
		if err == nil {
			err = until(ctx, "a replica to know its primary", func() (bool, error) {
				_, err := Ask(r.Addr, "CLUSTER", "REPLICATE", fmt.Sprint(id))
				return err == nil, nil
			})
		}
	}
	if err != nil {
		return err
	}
	return t.CatchUp(ctx)
}

// awaitKnown waits until the primaries of a team and of the source serve, and know each other.
func (p *pair) awaitKnown(ctx context.Context, t *Team) error {
	knows := func(a, b *Target) bool {
		info, _ := Ask(a.Addr, "CLUSTER", "INFO")
		nodes, _ := Ask(a.Addr, "CLUSTER", "NODES")
		return client.ParseInfo(info)["cluster_state"] == "ok" && strings.Contains(fmt.Sprint(nodes), b.Addr+"@") &&
			!strings.Contains(fmt.Sprint(nodes), "handshake")
	}
	return until(ctx, "the cluster to form", func() (bool, error) {
		return knows(t.primary, p.source.primary) && knows(p.source.primary, t.primary), nil
	})
}

// until calls check every few milliseconds, until it returns true or an error.
func until(ctx context.Context, what string, check func() (bool, error)) error {
	for end := time.Now().Add(stepLimit); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if done, err := check(); done || err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return fmt.Errorf("bench: waited %s for %s", stepLimit, what)
}
