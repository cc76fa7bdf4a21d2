package nodeport

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replgroup"
)

// Dialer connects to other nodes. It returns the configuration in force, so a changed password or
// certificate applies to the next connection. It needs no open port.
type Dialer func() *config.Config

// Dial connects to a service of the node whose cluster port is at addr. ctx limits only the
// connecting. Go enables TCP_NODELAY and keep-alive probes on the connection.
func (d Dialer) Dial(ctx context.Context, addr, service string) (net.Conn, error) {
	cfg := d()
	ctx, cancel := context.WithTimeout(ctx, handshakeLimit)
	defer cancel()
	conn, err := dial(ctx, cfg, addr, service, cfg.TLSReplication)
	if errors.Is(err, errNeedsTLS) && cfg.HasCA() {
		return dial(ctx, cfg, addr, service, true)
	}
	return conn, err
}

// dial makes one connection, with TLS if secure is set.
func dial(ctx context.Context, cfg *config.Config, addr, service string, secure bool) (net.Conn, error) {
	var options net.Dialer
	if service == replgroup.HeartbeatService {
		options.Control = useSmallSegments
	}
	raw, err := client.DialWith(ctx, options, cfg.BindSourceAddr, Resolve(cfg, addr))
	if err != nil {
		return nil, err
	}

	// A deadline in the past interrupts the handshake.
	stop := context.AfterFunc(ctx, func() { _ = raw.SetDeadline(time.Unix(1, 0)) })
	conn, err := introduce(raw, cfg, addr, service, secure)
	if !stop() {
		err = slowError{ctx.Err()}
	}
	if err != nil {
		_ = raw.Close()
		return nil, fmt.Errorf("node at %s: %w", addr, err)
	}
	nodeNames.note(addr, raw.RemoteAddr())
	return conn, nil
}

// introduce runs the handshake of the side that dials.
func introduce(conn net.Conn, cfg *config.Config, addr, service string, secure bool) (net.Conn, error) {
	if secure {
		var err error
		if conn, err = startTLS(conn, cfg, addr); err != nil {
			return nil, err
		}
	}

	err := tlsError(exchange(conn, greeting, greeting))
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		err = fmt.Errorf("the connection was closed during the handshake: the node is stopping, or %w", errNoNode)
	}
	if err != nil {
		return nil, err
	}

	user, password := cfg.ReplicationLogin()
	line, err := json.Marshal(request{
		Group: cfg.ClusterGroup, Service: service, Cluster: cfg.ClusterEnabled,
		User: cmp.Or(user, "default"), Password: []byte(password),
	})
	if err != nil {
		return nil, err
	}
	return conn, exchange(conn, string(line), accepted)
}
