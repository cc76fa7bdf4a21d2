package slotclient

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client"
)

// Primary is a primary as it describes itself.
type Primary struct {
	Addr   string
	RunID  string // another one after a restart
	Valkey bool
	Slots  slot.Set
	// Importing has the slots that are migrating to this primary key by key. It serves those of their
	// keys that have arrived.
	Importing slot.Set
}

// Serves returns the slots of which the primary may serve keys.
func (p *Primary) Serves() slot.Set { return p.Slots.Union(p.Importing) }

// Layout lists the primaries of a cluster. Each slot has exactly one owner. A Layout is never
// changed in place.
type Layout struct {
	Cluster   bool      // false: a server without cluster mode
	Before7   bool      // the node that was asked is older than Redis 7.0
	Primaries []Primary // by address; also those without slots

	nodes []string // the addresses of all nodes
}

// Owner returns the primary that owns a slot.
func (l *Layout) Owner(s int) *Primary {
	i := 0
	for !l.Primaries[i].Slots.Has(s) {
		i++
	}
	return &l.Primaries[i]
}

// Primary returns the primary with a run ID, or nil.
func (l *Layout) Primary(runID string) *Primary {
	if i := slices.IndexFunc(l.Primaries, func(p Primary) bool { return p.RunID == runID }); i >= 0 {
		return &l.Primaries[i]
	}
	return nil
}

// Changed returns the slots that belong to another process than in an earlier layout.
func (l *Layout) Changed(earlier *Layout) slot.Set {
	changed := slot.All()
	for i := range l.Primaries {
		if was := earlier.Primary(l.Primaries[i].RunID); was != nil {
			changed = changed.Without(was.Slots.Intersect(l.Primaries[i].Slots))
		}
	}
	return changed
}

// Survey reads the layout. One node lists the primaries, and each primary is asked for its own
// slots, because gossip may be out of date. Survey fails unless each slot has exactly one owner.
func (c *Client) Survey(ctx context.Context) (*Layout, error) {
	candidates := []string{c.seed}
	if c.layout != nil {
		candidates = append(candidates, c.layout.nodes...)
	}

	// A node that is down or cut off must not stop the survey, so the others are asked too.
	var first error
	for _, addr := range candidates[:min(len(candidates), maxCandidates)] {
		l, err := c.surveyFrom(ctx, addr)
		if err == nil {
			c.seed, c.layout = addr, l
			clear(c.moved)
			return l, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// maxCandidates is how many nodes a survey asks for the list of the primaries.
const maxCandidates = 8

func (c *Client) surveyFrom(ctx context.Context, addr string) (*Layout, error) {
	info, err := c.Info(ctx, addr, "server")
	if err != nil {
		return nil, err
	}
	major, _, _ := strings.Cut(info["redis_version"], ".")
	l := &Layout{Cluster: info.InCluster(), Before7: len(major) == 1 && major < "7"}
	if !l.Cluster {
		l.Primaries = []Primary{primaryOf(addr, info)}
		l.Primaries[0].Slots = slot.All()
		return l, nil
	}
	nodes, err := c.nodes(ctx, addr)
	if err != nil {
		return nil, err
	}

	for _, n := range nodes {
		if n.has("fail") && n.slots.Empty() || n.has("handshake") || n.has("noaddr") {
			continue
		}
		l.nodes = append(l.nodes, n.addr)
		if !n.has("master") {
			continue
		}
		p, err := c.describe(ctx, n.addr)
		if err != nil {
			return nil, err
		}
		l.Primaries = append(l.Primaries, p)
	}
	slices.SortFunc(l.Primaries, func(a, b Primary) int { return strings.Compare(a.Addr, b.Addr) })
	return l, l.check()
}

// describe asks a primary of a cluster about itself.
func (c *Client) describe(ctx context.Context, addr string) (Primary, error) {
	info, err := c.Info(ctx, addr, "server")
	if err != nil {
		return Primary{}, err
	}
	nodes, err := c.nodes(ctx, addr)
	if err != nil {
		return Primary{}, err
	}
	for _, n := range nodes {
		if n.has("myself") && n.has("master") {
			p := primaryOf(addr, info)
			p.Slots, p.Importing = n.slots, n.importing
			return p, nil
		}
	}
	return Primary{}, unsettled("%s is listed as a primary, but is a replica", addr)
}

func primaryOf(addr string, info client.Info) Primary {
	return Primary{Addr: addr, RunID: cmp.Or(info["run_id"], addr), Valkey: info["valkey_version"] != ""}
}

// check returns an error unless each slot has exactly one owner.
func (l *Layout) check() error {
	var owned slot.Set
	for i := range l.Primaries {
		p := &l.Primaries[i]
		if twice := owned.Intersect(p.Slots); !twice.Empty() {
			return unsettled("%s and another primary both claim the slots %.100s", p.Addr, twice)
		}
		owned = owned.Union(p.Slots)
	}
	if rest := slot.All().Without(owned); !rest.Empty() {
		return unsettled("the slots %.100s have no primary", rest)
	}
	return nil
}

// Info returns the fields of a section of a node's INFO.
func (c *Client) Info(ctx context.Context, addr, section string) (client.Info, error) {
	v, err := c.On(ctx, addr, 0, "INFO", section)
	return client.ParseInfo(v), err
}

// CountOwners returns how many primaries have slots, as the first node lists them. It asks no other
// node.
func (c *Client) CountOwners(ctx context.Context) (owners int, err error) {
	info, err := c.Info(ctx, c.seed, "server")
	if err != nil || !info.InCluster() {
		return 1, err
	}
	nodes, err := c.nodes(ctx, c.seed)
	for _, n := range nodes {
		if !n.slots.Empty() {
			owners++
		}
	}
	return owners, err
}

// node is a line of CLUSTER NODES.
type node struct {
	addr             string
	flags            []string
	slots, importing slot.Set
}

func (n *node) has(flag string) bool { return slices.Contains(n.flags, flag) }

func (c *Client) nodes(ctx context.Context, addr string) (nodes []*node, err error) {
	v, err := c.On(ctx, addr, 0, "CLUSTER", "NODES")
	if err != nil {
		return nil, err
	}
	text, _ := v.(string)
	for line := range strings.Lines(text) {
		n, err := parseNode(line, addr)
		if err != nil {
			return nil, fmt.Errorf("%s: CLUSTER NODES: %w", addr, err)
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// parseNode parses a line of CLUSTER NODES from the node at the address asked:
//
//	id ip:port@bus[,hostname] flags primary ping pong epoch link slots...
func parseNode(line, asked string) (*node, error) {
	const firstSlots = 8
	fields := strings.Fields(line)
	if len(fields) < firstSlots {
		return nil, fmt.Errorf("unexpected line %.100q", line)
	}
	hostPort, rest, _ := strings.Cut(fields[1], "@")
	_, rest, _ = strings.Cut(rest, ",")
	hostname, _, _ := strings.Cut(rest, ",")
	n := &node{addr: nodeAddr(hostPort, hostname, asked), flags: strings.Split(fields[2], ",")}

	// "[7-<-id]" is a slot that migrates here, and "[7->-id]" one that migrates away.
	for _, field := range fields[firstSlots:] {
		if open, ok := strings.CutPrefix(field, "["); ok {
			number, _, _ := strings.Cut(open, "-<-")
			if s, err := strconv.ParseUint(number, 10, 14); err == nil {
				n.importing.Add(int(s))
			}
			continue
		}
		slots, err := slot.ParseSet(field)
		if err != nil {
			return nil, err
		}
		n.slots = n.slots.Union(slots)
	}
	return n, nil
}

// nodeAddr returns the address to dial for a node that the node at the address asked has named.
// Servers write IPv6 addresses without brackets, and no host if it is their own. If the asked node
// was reached by a name, an announced hostname is preferred, because certificates have names.
func nodeAddr(hostPort, hostname, asked string) string {
	colon := strings.LastIndexByte(hostPort, ':')
	host, port := strings.Trim(hostPort[:max(colon, 0)], "[]"), hostPort[colon+1:]
	askedHost, _, _ := net.SplitHostPort(asked)
	if _, notIP := netip.ParseAddr(askedHost); notIP != nil && hostname != "" {
		host = hostname
	}
	return net.JoinHostPort(cmp.Or(host, askedHost), port)
}
