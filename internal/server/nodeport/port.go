package nodeport

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

// MaxPending is how many peers may be connected without having logged in.
const MaxPending = 64

// acceptPause is the time between two tries to accept a connection, after an error such as a lack
// of file descriptors.
const acceptPause = 50 * time.Millisecond

// Login is a peer's claim to be a node.
type Login struct {
	Local, Remote net.Addr
	User          string
	Password      []byte
}

// Guard decides who may connect: it is the server's protected mode and its ACL.
type Guard interface {
	// Check returns nil if the peer may be a node. The peer gets the text of an error.
	Check(Login) error
	// Denied records that Check has refused a new connection with err.
	Denied(l Login, err error)
}

// Options configure a Port.
type Options struct {
	Dialer Dialer
	Guard  Guard
	TLS    *tls.Config // of the accepting side; used only while the configuration has a tls-port
	Logger *slog.Logger
	// Joining returns what a node that is starting waits for, or "". It may be nil.
	Joining func() string
}

// Port is a node's cluster port. All methods are safe for concurrent use.
type Port struct {
	Dialer
	o Options

	mu        sync.Mutex
	services  map[string]func(net.Conn)
	shared    []string // the services for nodes of other groups
	listeners []net.Listener
	pending   []net.Conn         // in the handshake, oldest first
	peers     map[net.Conn]Login // logged in; the keys are the connections below TLS
	closed    bool
}

// New returns a port that can dial. It accepts connections once Serve is called.
func New(o Options) *Port {
	return &Port{Dialer: o.Dialer, o: o, services: make(map[string]func(net.Conn)), peers: make(map[net.Conn]Login)}
}

// Handle makes serve handle the connections to a service, each on a goroutine of its own. The
// connection is closed when serve returns.
func (p *Port) Handle(service string, serve func(net.Conn)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.services[service] = serve
}

// Share opens services to the nodes of other groups, if both nodes have cluster-enabled.
func (p *Port) Share(services ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shared = append(p.shared, services...)
}

// Serve accepts the connections of plain TCP listeners in the background, until Close.
func (p *Port) Serve(listeners ...net.Listener) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.listeners = append(p.listeners, listeners...)
	for _, l := range listeners {
		go p.accept(l)
	}
}

// Close closes the listeners and the accepted connections. It does not wait for the services.
func (p *Port) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, l := range p.listeners {
		_ = l.Close()
	}
	for _, conn := range slices.AppendSeq(slices.Clone(p.pending), maps.Keys(p.peers)) {
		_ = conn.Close()
	}
}

// Recheck closes the connections of the peers that could not log in now. Call it after a change of
// the users or of protected mode.
func (p *Port) Recheck() {
	p.mu.Lock()
	defer p.mu.Unlock()
	var why error
	before := len(p.peers)
	for conn, login := range p.peers {
		if err := p.o.Guard.Check(login); err != nil {
			why = err
			delete(p.peers, conn)
			_ = conn.Close()
		}
	}
	if why != nil {
		p.o.Logger.Warn("closed connections of other nodes, which must log in again", "connections", before-len(p.peers),
			"reason", why)
	}
}

func (p *Port) accept(l net.Listener) {
	for {
		conn, err := l.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(acceptPause)
		case p.addPending(conn):
			go p.serve(conn)
		}
	}
}

// addPending counts a new connection, and reports whether the port is still open.
func (p *Port) addPending(conn net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		_ = conn.Close()
		return false
	}
	if len(p.pending) == MaxPending {
		_ = p.pending[0].Close()
		p.pending = slices.Delete(p.pending, 0, 1)
	}
	p.pending = append(p.pending, conn)
	return true
}

// forget closes a connection, and removes it from the lists.
func (p *Port) forget(raw net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending = slices.DeleteFunc(p.pending, func(c net.Conn) bool { return c == raw })
	delete(p.peers, raw)
	_ = raw.Close()
}

// serve runs the handshake of the accepting side, and then the service.
func (p *Port) serve(raw net.Conn) {
	defer p.forget(raw)
	_ = raw.SetDeadline(time.Now().Add(handshakeLimit)) // fails only if raw is closed, and then reads fail too
	var service func(net.Conn)
	var req request
	conn, err := p.secure(raw)
	if err == nil {
		req, err = readRequest(conn)
	}
	if err == nil {
		service, err = p.admit(raw, req)
	}
	if err != nil {
		p.o.Logger.Debug("cluster-port: connection refused", "from", raw.RemoteAddr().String(), "error", err)
		refuse(conn, err)
		return
	}

	if writeLine(conn, "+"+accepted) == nil && raw.SetDeadline(time.Time{}) == nil {
		service(conn)
	}
}

// readRequest answers the greeting, and returns the request that follows it.
func readRequest(conn net.Conn) (req request, err error) {
	line, err := readLine(conn)
	switch {
	case err != nil:
		return req, err
	case !strings.HasPrefix(line, protocolName+" "):
		return req, errors.New("this is cluster-port, on which only the nodes of a replica group talk: clients use " +
			"port or primary-port")
	case line != greeting:
		return req, fmt.Errorf("this node speaks the protocol %s, not %.32q: upgrade the older node", greeting, line)
	}
	if err := writeLine(conn, "+"+greeting); err != nil {
		return req, err
	}

	if line, err = readLine(conn); err == nil && json.Unmarshal([]byte(line), &req) != nil {
		err = errors.New("malformed handshake")
	}
	return req, err
}

// admit logs a peer in, and returns the service that it asks for. Only a peer that may be a node
// learns the group's name.
func (p *Port) admit(raw net.Conn, req request) (func(net.Conn), error) {
	login := Login{raw.LocalAddr(), raw.RemoteAddr(), req.User, req.Password}

	// The mutex covers the check and the registration, so that Recheck can't miss the connection.
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.o.Guard.Check(login); err != nil {
		p.o.Guard.Denied(login, err)
		return nil, err
	}
	if err := p.checkGroup(req); err != nil {
		return nil, err
	}
	service := p.services[req.Service]
	if service == nil {
		return nil, p.lacks(req.Service)
	}
	p.pending = slices.DeleteFunc(p.pending, func(c net.Conn) bool { return c == raw })
	p.peers[raw] = login
	return service, nil
}

// lacks returns the refusal for a service that the node does not have. A founder with a wrong
// masterauth never gets as far as starting its etcd, and only that founder knows why.
func (p *Port) lacks(service string) error {
	if p.o.Joining != nil {
		if why := p.o.Joining(); why != "" {
			return fmt.Errorf(noService+" %.64q"+waitsFor+"%.500s", service, why)
		}
	}
	return fmt.Errorf(noService+" %.64q", service)
}

// checkGroup refuses a node of another group, unless it asks for a service of the whole cluster.
func (p *Port) checkGroup(req request) error {
	cfg := p.Dialer()
	shared := slices.Contains(p.shared, req.Service)
	if req.Group == cfg.ClusterGroup || shared && req.Cluster && cfg.ClusterEnabled {
		return nil
	}
	err := fmt.Errorf("cluster-group is %q there, not %.64q", cfg.ClusterGroup, req.Group)
	if shared {
		return fmt.Errorf("%w; nodes of different groups need cluster-enabled yes on both sides", err)
	}
	return err
}
