package daemon

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/server/listen"
	"github.com/kevydb/kevy/internal/server/primaryport"
	"github.com/kevydb/kevy/internal/server/sentinel"
)

// portsStopLimit is how long a node that stops waits for the clients of its ports.
const portsStopLimit = 2 * time.Second

// clientPorts are primary-port and sentinel-port. They open before the node has joined its group,
// and until then see a group without a primary.
type clientPorts struct {
	primary  *primaryport.Port
	sentinel *sentinel.Sentinel

	alone    replgroup.Status
	node     *atomic.Pointer[replgroup.Node]
	attached chan struct{} // closed when node is set
}

// openClientPorts opens the ports by which clients find the primary. After an error, call stop.
func (g *groupNode) openClientPorts() (err error) {
	p, front := &g.ports, g.srv.Front()
	p.node = &g.node
	p.alone, p.attached = replgroup.Status{Name: g.cfg.ClusterGroup, Self: g.identity.Member()}, make(chan struct{})
	p.sentinel, err = sentinel.New(sentinel.Options{
		Group: p, Network: g.network, Server: front, RedisVersion: g.cfg.RedisVersion, Logger: g.logger,
		Patience: 3 * g.cfg.ClusterFailoverTime,
	})
	if err != nil {
		return err
	}
	p.primary = primaryport.New(primaryport.Options{
		Group: p, Network: g.network, Server: front, Logger: g.logger, Patience: 5 * g.cfg.ClusterFailoverTime,
		FailoverTime: g.cfg.ClusterFailoverTime,
	})
	front.SetPrimaryPort(p.primary)

	ports := g.cfg.Ports()
	listeners, err := g.listenIfSet(ports.Primary, "--primary-port")
	if err != nil {
		return err
	}
	for _, l := range listeners {
		p.primary.Listen(l, front.TLS())
	}
	listeners, err = g.listenIfSet(ports.Sentinel, "--sentinel-port")
	for _, l := range listeners {
		err = errors.Join(err, p.sentinel.Listen(l, front.TLS()))
	}
	return err
}

func (g *groupNode) listenIfSet(port int, flag string) ([]net.Listener, error) {
	if port == 0 {
		return nil, nil
	}
	return listen.TCP(g.cfg.Bind, port, flag, g.logger)
}

// closeClientPorts ends the connections of both ports in good order. That needs the node and the
// cluster port, so it comes before their end. The Sentinel closes last: the clients that the server
// has dismissed are asking it.
func (g *groupNode) closeClientPorts() {
	p := &g.ports
	if p.primary == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), min(portsStopLimit, g.srv.ShutdownTimeout()/4))
	defer cancel()
	if g.handedOver {
		g.srv.Front().AwaitHandOver(ctx, p.Status().Record.Epoch)
	}
	p.primary.Close(ctx)
	g.srv.Front().FlushMessages()
	p.sentinel.Close(ctx)
	p.primary = nil
}

// Status implements the Group of both ports.
func (p *clientPorts) Status() replgroup.Status {
	if node := p.node.Load(); node != nil {
		return node.Status()
	}
	return p.alone
}

// Changed implements the Group of both ports.
func (p *clientPorts) Changed() <-chan struct{} {
	if node := p.node.Load(); node != nil {
		return node.Changed()
	}
	return p.attached
}

// HandOver implements sentinel.Group.
func (p *clientPorts) HandOver(ctx context.Context, to string) error {
	if node := p.node.Load(); node != nil {
		return node.HandOver(ctx, to)
	}
	return errors.New("this node has not joined its group yet")
}
