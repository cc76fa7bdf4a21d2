package replgroup

import "cmp"

// ClientAddr is where clients reach a node, as far as that differs from where other nodes do.
type ClientAddr struct {
	IPv4      string `json:"ipv4,omitzero"`
	IPv6      string `json:"ipv6,omitzero"`
	Port      int    `json:"port,omitzero"`
	PlainPort int    `json:"plain_port,omitzero"`
	TLSPort   int    `json:"tls_port,omitzero"`
}

// MapPorts replaces the ports that the node listens on by those of announced that are not 0.
func (p *Peer) MapPorts(announced *Peer) {
	p.mapPorts(announced.Port, announced.PlainPort, announced.TLSPort)
	p.ClusterPort = mapPort(p.ClusterPort, announced.ClusterPort)
	p.SentinelPort = mapPort(p.SentinelPort, announced.SentinelPort)
}

// ForClients returns the node as redirects and the replies of CLUSTER and SENTINEL show it. ipv6
// says that the client has connected by IPv6. The result's ClusterAddr is of no use.
func (p *Peer) ForClients(ipv6 bool) Peer {
	shown := *p
	if ipv6 {
		shown.Host = cmp.Or(p.Client.IPv6, p.Host)
	} else {
		shown.Host = cmp.Or(p.Client.IPv4, p.Host)
	}
	shown.mapPorts(p.Client.Port, p.Client.PlainPort, p.Client.TLSPort)
	return shown
}

func (p *Peer) mapPorts(port, plain, tls int) {
	p.Port, p.PlainPort, p.TLSPort = mapPort(p.Port, port), mapPort(p.PlainPort, plain), mapPort(p.TLSPort, tls)
}

// mapPort returns the announced port, if there is one. A closed port stays closed.
func mapPort(port, announced int) int {
	if port == 0 {
		return 0
	}
	return cmp.Or(announced, port)
}
