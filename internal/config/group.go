package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// InGroup reports whether the server is a node of a replica group.
func (c *Config) InGroup() bool { return len(c.ClusterNodes) > 0 || len(c.ClusterEtcd) > 0 }

// ReplicationLogin returns the user and the password for a primary and for other nodes. The nodes
// of a replica group have the same settings, so requirepass stands in for masterauth there.
func (c *Config) ReplicationLogin() (user, password string) {
	if c.InGroup() && c.MasterAuth == "" && (c.MasterUser == "" || c.MasterUser == "default") {
		return c.MasterUser, c.RequirePass
	}
	return c.MasterUser, c.MasterAuth
}

// FounderAddrs returns the addresses of the cluster ports of cluster-nodes.
func (c *Config) FounderAddrs() (addrs []string) {
	for _, f := range c.Founders() {
		addrs = append(addrs, f.ClusterAddr())
	}
	return addrs
}

// Ports are the TCP ports of a node of a replica group. A port that is closed is 0.
type Ports struct {
	Port              int // for clients and replication: tls-port with tls-replication, else port
	Primary, Sentinel int
	Cluster           int
	Etcd              int // 0 with an external etcd; only founders open it
}

// Ports returns the ports of this node. Outside a replica group all are 0.
func (c *Config) Ports() Ports {
	if !c.InGroup() {
		return Ports{}
	}
	port := c.Port
	if c.TLSReplication {
		port = c.TLSPort
	}
	choose := func(set, unset, offset int64) int {
		if set == unset {
			return int(port + offset)
		}
		return int(set)
	}
	p := Ports{
		Port:     int(port),
		Primary:  choose(c.PrimaryPort, -1, PrimaryPortOffset),
		Sentinel: choose(c.SentinelPort, -1, SentinelPortOffset),
		Cluster:  choose(c.ClusterPort, 0, ClusterPortOffset),
	}
	if len(c.ClusterEtcd) == 0 {
		p.Etcd = choose(c.ClusterEtcdPort, 0, EtcdPortOffset)
	}
	return p
}

// Founder is an entry of cluster-nodes. Unless the entry names the cluster port after an @, that
// port has the same distance from the ordinary port as on this node.
type Founder struct {
	Host          string // a name in lower case, or an IP address without brackets
	Port, Cluster int
}

// Addr returns the founder's ordinary address, by which people know it.
func (f Founder) Addr() string { return net.JoinHostPort(f.Host, strconv.Itoa(f.Port)) }

// ClusterAddr returns the founder's address for other nodes.
func (f Founder) ClusterAddr() string { return net.JoinHostPort(f.Host, strconv.Itoa(f.Cluster)) }

// Founders returns the entries of cluster-nodes, in their order. An entry without a port has the
// port of this node. REQUIRES: Validate has accepted c.
func (c *Config) Founders() []Founder {
	founders, _ := c.parseFounders()
	return founders
}

func (c *Config) parseFounders() ([]Founder, error) {
	own := c.Ports()
	var founders []Founder
	for _, entry := range c.ClusterNodes {
		addr, bus, hasBus := strings.Cut(entry, "@")
		host, port, err := splitNode(addr, own.Port)
		if err != nil {
			return nil, fmt.Errorf("cluster-nodes: %q: %w", entry, err)
		}

		f := Founder{Host: host, Port: port, Cluster: port + own.Cluster - own.Port}
		if hasBus {
			n, err := strconv.ParseUint(bus, 10, 16)
			if err != nil || n == 0 {
				return nil, fmt.Errorf("cluster-nodes: %q: want a cluster port from 1 to 65535 after the @", entry)
			}
			f.Cluster = int(n)
		}
		if f.Cluster < 1 || f.Cluster > 65535 {
			return nil, fmt.Errorf("cluster-nodes: %q: its cluster-port would be %d, but ports range from 1 to 65535: "+
				"give that node another port", entry, f.Cluster)
		}
		if slices.Contains(founders, f) {
			return nil, fmt.Errorf("cluster-nodes: %s is listed twice", f.Addr())
		}
		founders = append(founders, f)
	}
	return founders, nil
}

var (
	hostName  = regexp.MustCompile(`^[a-z0-9_]([a-z0-9_.-]{0,252})$`)
	groupName = regexp.MustCompile(`^[A-Za-z0-9_.-]{1,64}$`)
)

// splitNode parses host, host:port, [IPv6], [IPv6]:port, or an IPv6 address without brackets.
func splitNode(entry string, defaultPort int) (host string, port int, err error) {
	switch {
	case strings.Contains(entry, ";"):
		return "", 0, errors.New("separate the nodes by commas, not by semicolons")
	case strings.Trim(entry, "0123456789") == "":
		return "", 0, errors.New("a port follows its host after a colon, not after a space: write HOST:PORT")
	}

	host, port = entry, defaultPort
	if h, p, err := net.SplitHostPort(entry); err == nil {
		n, err := strconv.ParseUint(p, 10, 16)
		if err != nil || n == 0 {
			return "", 0, errors.New("want HOST or HOST:PORT, with a port from 1 to 65535")
		}
		host, port = h, int(n)
	} else if strings.HasPrefix(entry, "[") && strings.HasSuffix(entry, "]") {
		host = entry[1 : len(entry)-1]
	}

	ip, err := netip.ParseAddr(host)
	switch {
	case err == nil && ip.IsUnspecified():
		return "", 0, errors.New("want the address at which other nodes reach the node")
	case err == nil:
		return ip.Unmap().String(), port, nil
	case !hostName.MatchString(strings.ToLower(host)):
		return "", 0, errors.New("want HOST or HOST:PORT, with an IPv6 address in brackets: [::1]:6379")
	}
	return strings.ToLower(host), port, nil
}

// validateGroup checks the settings of a replica group.
func (c *Config) validateGroup() error {
	if err := c.validateAnnounced(); err != nil {
		return err
	}
	switch {
	case !c.InGroup() && c.ClusterEnabled && !c.ReplicaOf.IsZero():
		return errors.New("replicaof: cannot be given together with cluster-enabled: replicas in a cluster are " +
			"nodes of a replica group; use cluster-nodes")
	case !c.InGroup():
		return nil
	case !c.ReplicaOf.IsZero():
		return errors.New("replicaof: cannot be given together with cluster-nodes or cluster-etcd: " +
			"a replica group chooses its primary itself; remove replicaof")
	case !groupName.MatchString(c.ClusterGroup):
		return fmt.Errorf("cluster-group: want 1 to 64 letters, digits, dots, dashes or underscores (given: %q)",
			c.ClusterGroup)
	case c.ClusterFailoverTime < 100*time.Millisecond || c.ClusterFailoverTime > time.Minute:
		return fmt.Errorf("cluster-failover-time: must be from 100ms to 1m (given: %s; a number without a unit "+
			"means seconds)", c.ClusterFailoverTime)
	}
	if err := c.validatePorts(); err != nil {
		return err
	}
	if _, err := c.parseFounders(); err != nil {
		return err
	}

	// In a cluster the founders may be of other groups.
	if !c.ClusterEnabled && len(c.ClusterNodes) > 0 && c.ClusterCopies > int64(len(c.ClusterNodes)) {
		return fmt.Errorf("cluster-copies: is %d, but cluster-nodes lists only %d: list more nodes, or lower "+
			"cluster-copies", c.ClusterCopies, len(c.ClusterNodes))
	}
	return c.validateEtcd()
}

// validatePorts checks that all ports of a node exist and differ.
func (c *Config) validatePorts() error {
	p := c.Ports()
	switch {
	case len(c.Bind) == 0:
		return errors.New("bind: a node of a replica group needs TCP: give an address")
	case p.Port == 0 && c.TLSReplication:
		return errors.New("tls-port: with tls-replication yes, the other nodes connect to tls-port: set it")
	case p.Port == 0:
		return errors.New("port: a node of a replica group needs a TCP port: set port, or tls-port and " +
			"tls-replication yes")
	}

	taken := make(map[int]string)
	for _, s := range []struct {
		name string
		port int
	}{
		{"port", int(c.Port)},
		{"tls-port", int(c.TLSPort)},
		{"metrics-port", int(c.MetricsPort)},
		{"console-port", int(c.ConsolePort)},
		{"primary-port", p.Primary},
		{"cluster-port", p.Cluster},
		{"cluster-etcd-port", p.Etcd},
		{"sentinel-port", p.Sentinel},
	} {
		switch {
		case s.port > 65535:
			return fmt.Errorf("%s: its default is %d + %d, which is above 65535: set %s, or choose a lower port",
				s.name, p.Port, s.port-p.Port, s.name)
		case s.port != 0 && taken[s.port] != "":
			return fmt.Errorf("%s: %d is also the port of %s: set one of them to another port", s.name, s.port,
				taken[s.port])
		}
		taken[s.port] = s.name
	}
	return nil
}

// validateEtcd checks the settings for an external etcd.
func (c *Config) validateEtcd() error {
	for i, text := range c.ClusterEtcd {
		u, err := url.Parse(text)
		switch {
		case strings.Contains(text, "@"): // not shown: it may have a password
			return errors.New("cluster-etcd: a URL has a login: use cluster-etcd-user and cluster-etcd-password")
		case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Port() == "" || len(u.Path) > 1:
			return fmt.Errorf("cluster-etcd: %q: want http://HOST:PORT or https://HOST:PORT", text)
		case !strings.HasPrefix(strings.ToLower(c.ClusterEtcd[0]), u.Scheme+":"):
			return errors.New("cluster-etcd: all URLs must begin with http://, or all with https://")
		case slices.Contains(c.ClusterEtcd[:i], text):
			return fmt.Errorf("cluster-etcd: %s is listed twice", text)
		}
	}

	files := c.ClusterEtcdCACert + c.ClusterEtcdCert + c.ClusterEtcdKey
	switch {
	case len(c.ClusterEtcd) == 0 && files+c.ClusterEtcdUser+c.ClusterEtcdPassword != "":
		return errors.New("cluster-etcd: is empty, but a login or TLS files for an external etcd are set: " +
			"give its URLs, or remove those settings")
	case files != "" && !strings.HasPrefix(strings.ToLower(c.ClusterEtcd[0]), "https:"):
		return errors.New("cluster-etcd: TLS files for etcd are set, so its URLs must begin with https://")
	case (c.ClusterEtcdCert == "") != (c.ClusterEtcdKey == ""):
		return errors.New("cluster-etcd-cert-file: must be given together with cluster-etcd-key-file")
	case (c.ClusterEtcdUser == "") != (c.ClusterEtcdPassword == ""):
		return errors.New("cluster-etcd-user: must be given together with cluster-etcd-password")
	}
	return nil
}

// actsInGroup reports whether a parameter of Redis has an effect in a replica group, and only
// there.
func actsInGroup(name string) bool {
	return name == "cluster-port" || slices.ContainsFunc(announceKeys(), func(k Key) bool { return k.Name == name })
}

// settleGroup decides about the parameters that act only in a replica group or a cluster, once all
// values are stored. Outside a group no cluster port is open, so CONFIG GET shows 0.
func (c *Config) settleGroup(all []given) {
	if !c.InGroup() {
		c.ClusterPort = 0
		c.warnOfLoneGroupSettings(all)
	}
	if !c.InGroup() && !c.ClusterEnabled {
		return
	}
	c.Ignored, _ = judge(slices.DeleteFunc(slices.Clone(all), func(g given) bool {
		return g.key != nil && actsInGroup(g.key.Name)
	}))
}

// warnOfLoneGroupSettings warns of settings that suggest a replica group on a server that runs
// alone.
func (c *Config) warnOfLoneGroupSettings(all []given) {
	var names []string
	for _, g := range all {
		if g.key != nil && g.text != g.key.Default && !slices.Contains(names, g.key.Name) && slices.Contains([]string{
			"cluster-group", "cluster-copies", "cluster-failover-time", "cluster-etcd-port", "primary-port", "sentinel-port",
		}, g.key.Name) {
			names = append(names, g.key.Name)
		}
	}
	if len(names) > 0 {
		c.Warnings = append(c.Warnings, "this server runs alone, without failover: "+strings.Join(names, ", ")+
			" would need cluster-nodes or cluster-etcd")
	}
}

// HasCA reports whether the settings name CA certificates.
func (c *Config) HasCA() bool { return c.TLSCACert != "" || c.TLSCADir != "" }

// checkReplicationTLS refuses the start of a node that lacks the CA of the other nodes.
func (c *Config) checkReplicationTLS() error {
	if c.TLSReplication && !c.HasCA() && c.InGroup() {
		return errors.New("tls-replication: needs tls-ca-cert-file, the CA that signs the certificates of the other servers")
	}
	return nil
}

// errKnownToGroup is the error of CONFIG SET for a setting that other nodes know of.
var errKnownToGroup = errors.New("the other nodes of the replica group depend on it: restart this node to change it")

// changesNode reports whether next gives a node of a replica group another address or priority.
func (c *Config) changesNode(next *Config) bool {
	return c.InGroup() && (next.Ports() != c.Ports() || next.TLSReplication != c.TLSReplication ||
		c.ClusterEnabled && (next.Port != c.Port || next.TLSPort != c.TLSPort) ||
		!slices.Equal(next.Bind, c.Bind) || next.AnnounceSettings != c.AnnounceSettings ||
		next.ReplicaPriority != c.ReplicaPriority)
}
