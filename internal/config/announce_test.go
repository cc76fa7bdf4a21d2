package config

import (
	"strings"
	"testing"
)

func TestAnnouncedPorts(t *testing.T) {
	for _, c := range []struct {
		port, tlsPort  int64
		tlsReplication bool
		plain, tls     int64
		want           MappedPorts
	}{
		{6379, 0, false, 0, 0, MappedPorts{}},
		{6379, 0, false, 1, 2, MappedPorts{Port: 1, Plain: 1}},
		{6379, 6380, false, 1, 2, MappedPorts{Port: 1, Plain: 1, TLS: 2}},
		{6379, 6380, true, 1, 2, MappedPorts{Port: 2, Plain: 1, TLS: 2}},
		{6379, 6380, true, 1, 0, MappedPorts{Port: 1, TLS: 1}},
		{0, 6380, false, 0, 2, MappedPorts{Port: 2, TLS: 2}},
	} {
		cfg := Default()
		cfg.Port, cfg.TLSPort, cfg.TLSReplication = c.port, c.tlsPort, c.tlsReplication
		cfg.ClusterAnnouncePort, cfg.ClusterAnnounceTLSPort = c.plain, c.tls
		cfg.ClusterAnnounceClientPort, cfg.ClusterAnnounceClientTLSPort = c.plain, c.tls
		if nodes, clients := cfg.AnnouncedPorts(), cfg.ClientPorts(); nodes != c.want || clients != c.want {
			t.Errorf("%+v: %+v for nodes, %+v for clients", c, nodes, clients)
		}
	}
}

func TestFounderWithItsClusterPort(t *testing.T) {
	c := load(t, []string{"--cluster-nodes", "a:30001@30002,[::1]@7,c"}, nil)
	if f := c.Founders(); f[0] != (Founder{"a", 30001, 30002}) || f[1].Cluster != 7 || f[2].Cluster != 16379 {
		t.Errorf("%+v", f)
	}
	c.ClusterNodes[0] = "a@bus"
	if err := c.validateGroup(); err == nil || !strings.Contains(err.Error(), `"a@bus": want a cluster port`) {
		t.Error(err)
	}
	c.ClusterAnnounceClientIPv4 = "::1"
	if err := c.validateGroup(); err == nil || !strings.Contains(err.Error(), "client-ipv4: want an IPv4 address") {
		t.Error(err)
	}
}
