package found

import (
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replgroup"
)

// Announce gives a node the ports and the addresses for clients that its settings announce.
func Announce(node *replgroup.Peer, cfg *config.Config) {
	nodes, clients := cfg.AnnouncedPorts(), cfg.ClientPorts()
	node.MapPorts(&replgroup.Peer{
		Port: nodes.Port, PlainPort: nodes.Plain, TLSPort: nodes.TLS,
		ClusterPort: int(cfg.ClusterAnnounceBusPort), SentinelPort: int(cfg.ClusterAnnounceSentinelPort),
	})
	node.Client = replgroup.ClientAddr{
		IPv4: cfg.ClusterAnnounceClientIPv4, IPv6: cfg.ClusterAnnounceClientIPv6,
		Port: clients.Port, PlainPort: clients.Plain, TLSPort: clients.TLS,
	}
}
