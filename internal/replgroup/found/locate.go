package found

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/config"
)

// Place is where a node is in its group.
type Place struct {
	Host    string // at which the other nodes and clients reach it
	Founder int    // its index in cluster-nodes, or -1 for a later node
	Remote  bool   // other nodes do not connect over the loopback interface
}

// Locate finds this node in cluster-nodes, and its address. An error says which setting to add.
func Locate(ctx context.Context, cfg *config.Config, m Machine, logger *slog.Logger) (Place, error) {
	l := locator{cfg: cfg, m: m, founders: cfg.Founders()}

	// In a container, the name of this node may resolve only some seconds after its start.
	var self int
	var err error
	for end := time.Now().Add(m.Patience); ; _ = retry.Sleep(ctx, 5*retryPause) {
		unknown := l.resolve(ctx)
		if self, err = l.find(); err != nil || ctx.Err() != nil {
			return Place{}, cmp.Or(ctx.Err(), err)
		}
		if self >= 0 || len(unknown) == 0 {
			break
		}
		if time.Now().After(end) {
			logger.Warn("names in cluster-nodes do not resolve: if one of them is this node, give it as "+
				"cluster-announce-hostname", "names", strings.Join(unknown, " "))
			break
		}
	}

	for _, doubt := range l.doubts() {
		logger.Warn("cluster-nodes: " + doubt)
	}
	p := Place{Host: cmp.Or(cfg.ClusterAnnounceHostname, cfg.ClusterAnnounceIP), Founder: self, Remote: l.remote(self)}
	if self >= 0 {
		p.Host = cmp.Or(p.Host, l.founders[self].Host)
	}
	if err := l.checkAccess(&p); err != nil {
		return p, err
	}
	if p.Host == "" {
		p.Host, err = l.ownHost(ctx, p.Remote)
	}
	return p, err
}

type locator struct {
	cfg      *config.Config
	m        Machine
	founders []config.Founder
	addrs    map[string][]netip.Addr // of the founders' hosts
}

// resolve looks the founders up. It returns the names without an address that could be this node.
func (l *locator) resolve(ctx context.Context) (unknown []string) {
	var hosts []string
	for _, f := range l.founders {
		hosts = append(hosts, f.Host)
	}
	l.addrs = l.m.lookUpAll(ctx, hosts)
	for _, f := range l.founders {
		if len(l.addrs[f.Host]) == 0 && (f.Port == l.cfg.Ports().Port || f.Port == l.cfg.AnnouncedPorts().Port) {
			unknown = append(unknown, f.Host)
		}
	}
	return unknown
}

// doubts returns a sentence for each entry of cluster-nodes that can hardly be meant.
func (l *locator) doubts() (sentences []string) {
	isRemote := func(f config.Founder) bool { return !allLoopback(l.addrs[f.Host]) }
	for i, f := range l.founders {
		if !isRemote(f) && slices.ContainsFunc(l.founders, isRemote) && !l.isOwnName(f) {
			sentences = append(sentences, f.Addr()+" is a loopback address, at which the other machines can't reach that "+
				"node: list its name or its address in the network")
		}
		for _, earlier := range l.founders[:i] {
			shared := func(ip netip.Addr) bool { return slices.Contains(l.addrs[earlier.Host], ip) }
			if f.Port == earlier.Port && slices.ContainsFunc(l.addrs[f.Host], shared) {
				sentences = append(sentences, earlier.Addr()+" and "+f.Addr()+" have the same address: list each node once")
			}
		}
	}
	return sentences
}

// isOwnName reports whether the founder has this machine's host name, with or without a domain.
// Many systems resolve that name to a loopback address.
func (l *locator) isOwnName(f config.Founder) bool {
	own := strings.ToLower(l.m.Hostname)
	return own != "" && (f.Host == own || strings.HasPrefix(f.Host, own+".") || strings.HasPrefix(own, f.Host+"."))
}

// find returns the index of this node among the founders, or -1. The first kind of evidence that
// fits exactly one founder decides.
func (l *locator) find() (int, error) {
	evidence := []func(config.Founder) bool{l.isAnnounced, l.isBound, l.isNamed}

	// The announced host of a node with a mapped port may have another founder on the unmapped port.
	if l.isMapped() {
		if index := l.findMapped(); index >= 0 {
			return index, l.checkMapped(index)
		}
		evidence = evidence[1:]
	}

	var ambiguous []string
	for _, fits := range evidence {
		var addrs []string
		index := -1
		for i, f := range l.founders {
			if f.Port == l.cfg.Ports().Port && fits(f) {
				addrs, index = append(addrs, f.Addr()), i
			}
		}
		if len(addrs) == 1 {
			return index, nil
		}
		if ambiguous == nil {
			ambiguous = addrs
		}
	}
	if ambiguous != nil {
		return -1, fmt.Errorf("cluster-nodes: %s could each be this node: give its entry as --cluster-announce-hostname "+
			"or --cluster-announce-ip, or --bind only its address", strings.Join(ambiguous, " and "))
	}
	return -1, nil
}

// isAnnounced reports whether an announce setting names the founder.
func (l *locator) isAnnounced(f config.Founder) bool {
	return slices.ContainsFunc(l.announced(), func(host string) bool {
		ip, err := netip.ParseAddr(host)
		return strings.EqualFold(host, f.Host) || err == nil && slices.Contains(l.addrs[f.Host], ip.Unmap())
	})
}

func (l *locator) announced() []string {
	return []string{l.cfg.ClusterAnnounceHostname, l.cfg.ClusterAnnounceIP, l.cfg.AnnounceIP}
}

// isBound reports whether this node listens on an address of the founder.
func (l *locator) isBound(f config.Founder) bool {
	return slices.ContainsFunc(l.addrs[f.Host], func(ip netip.Addr) bool {
		specific, wildcard := l.binds(ip)
		return specific || wildcard && (ip.IsLoopback() || slices.Contains(l.m.Addrs, ip.WithZone("")))
	})
}

// isNamed reports whether the founder has this machine's host name, with or without a domain. The
// name may not resolve yet, or resolve to an address that is translated. If the node listens only
// on the loopback interface, any address of the machine counts too, so that checkAccess can help.
func (l *locator) isNamed(f config.Founder) bool {
	return l.isOwnName(f) || l.loopbackOnly() && slices.ContainsFunc(l.addrs[f.Host], func(ip netip.Addr) bool {
		return !ip.IsLoopback() && slices.Contains(l.m.Addrs, ip)
	})
}

// bound returns the addresses of the setting bind. A wildcard is an unspecified address.
func (l *locator) bound() (addrs []netip.Addr) {
	for _, host := range l.cfg.Bind {
		switch host = strings.TrimPrefix(host, "-"); host {
		case "*":
			host = "0.0.0.0"
		case "::*":
			host = "::"
		}
		addrs = append(addrs, l.m.lookUp(context.Background(), host)...)
	}
	return addrs
}

// binds reports whether bind names an address, and whether a wildcard covers it.
func (l *locator) binds(ip netip.Addr) (specific, wildcard bool) {
	addrs := l.bound()
	return slices.Contains(addrs, ip),
		slices.ContainsFunc(addrs, func(b netip.Addr) bool { return b.IsUnspecified() && b.Is4() == ip.Is4() })
}

func (l *locator) loopbackOnly() bool { return allLoopback(l.bound()) }

func allLoopback(addrs []netip.Addr) bool {
	return len(addrs) > 0 && !slices.ContainsFunc(addrs, func(ip netip.Addr) bool { return !ip.IsLoopback() })
}

// remote reports whether other nodes connect over a network. Without founders, the address of this
// node or else that of etcd tells.
func (l *locator) remote(self int) bool {
	for i, f := range l.founders {
		if i != self && !allLoopback(l.addrs[f.Host]) {
			return true
		}
	}
	return len(l.founders) == 0 &&
		!allLoopback(l.m.lookUp(context.Background(), cmp.Or(cmp.Or(l.announced()...), l.contact())))
}

// contact returns the host of a founder or of etcd.
func (l *locator) contact() string {
	for _, f := range l.founders {
		if len(l.addrs[f.Host]) > 0 {
			return f.Host
		}
	}
	if len(l.cfg.ClusterEtcd) == 0 {
		return l.founders[0].Host
	}
	u, _ := url.Parse(l.cfg.ClusterEtcd[0]) // the configuration is valid
	return u.Hostname()
}

// checkAccess returns an error if the settings keep the other nodes from connecting.
func (l *locator) checkAccess(p *Place) error {
	var advice []string
	if p.Remote && l.loopbackOnly() {
		advice = append(advice, fmt.Sprintf("bind is %s: add --bind 0.0.0.0 (or --bind 0.0.0.0 :: for IPv6 too)",
			strings.Join(l.cfg.Bind, " ")))
	}
	if p.Founder >= 0 && !p.Remote {
		f := l.founders[p.Founder]
		if addrs := l.addrs[f.Host]; allLoopback(addrs) && !l.isBound(f) {
			advice = append(advice, fmt.Sprintf("%s is %s, which bind lacks: add --bind %[2]s", f.Host, addrs[0]))
		}
	}
	cfg := l.cfg
	if p.Remote && cfg.ProtectedMode && cfg.RequirePass == "" && cfg.ACLFile == "" && len(cfg.Users) == 0 {
		advice = append(advice, "protected mode needs a password: add the same --requirepass PASSWORD on all nodes "+
			"(or --protected-mode no on a trusted network)")
	}
	if advice != nil {
		return errors.New("the other nodes of the replica group could not connect to this one; " +
			strings.Join(advice, "; "))
	}
	return nil
}

// ownHost returns the address of a node that is not listed.
func (l *locator) ownHost(ctx context.Context, remote bool) (string, error) {
	if l.cfg.AnnounceIP != "" {
		return l.cfg.AnnounceIP, nil
	}

	// The address on the route to the others is best, if the node listens on it.
	for _, to := range l.m.lookUp(ctx, l.contact()) {
		from, ok := l.m.Route(to)
		if specific, wildcard := l.binds(from); ok && (specific || wildcard) {
			return from.String(), nil
		}
	}
	for _, ip := range l.bound() {
		if !ip.IsUnspecified() && (!remote || !ip.IsLoopback()) {
			return ip.String(), nil
		}
	}
	return "", fmt.Errorf("this node's address is not known, because there is no route to %s: add "+
		"--cluster-announce-ip or --cluster-announce-hostname", l.contact())
}
