package nats

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// conn is one connection to a server. It never reconnects, because a batch can't continue on
// another connection.
type conn struct {
	*nats.Conn
	socket net.Conn
}

// dialer keeps the socket. Closing it is the only way to interrupt the library in a write or in the
// handshake.
type dialer struct {
	ctx    context.Context
	socket net.Conn
	stop   func() bool // makes the socket outlive ctx
	err    error
}

func (d *dialer) Dial(network, address string) (net.Conn, error) {
	socket, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(d.ctx, network, address)
	d.err = err
	if err != nil {
		return nil, err
	}
	d.socket, d.stop = socket, context.AfterFunc(d.ctx, func() { _ = socket.Close() })
	return socket, nil
}

// connect logs in to the first server that answers.
func connect(ctx context.Context, cfg *config) (*conn, error) {
	d := &dialer{ctx: ctx}
	options := []nats.Option{
		nats.Name(cfg.positionSubject), nats.NoReconnect(), nats.Timeout(10 * time.Second), cfg.login,
		nats.SetCustomDialer(d), nats.SkipHostLookup(),

		// The server reports a missing permission apart from the request, which then gets no reply.
		nats.ErrorHandler(func(nc *nats.Conn, _ *nats.Subscription, _ error) { nc.Close() }),
	}
	if cfg.tls != nil {
		options = append(options, nats.Secure(cfg.tls))
	}

	// ctx can interrupt the handshake. After that, d.stop lets the socket outlive ctx.
	nc, err := nats.Connect("nats://"+strings.Join(cfg.servers, ",nats://"), options...)
	if errors.Is(err, nats.ErrNoServers) && d.err != nil {
		err = d.err // it has the address and the cause
	}
	if err != nil {
		return nil, fmt.Errorf("can't connect to NATS: %w", err)
	}
	d.stop()

	// An older server would ignore the headers of a batch, and store each message by itself.
	c := &conn{nc, d.socket}
	if version := nc.ConnectedServerVersion(); version != "" && !hasAtomicBatches(version) {
		c.close()
		return nil, fmt.Errorf("%w: the server is NATS %s; atomic batches need 2.12 or later", sink.ErrPermanent, version)
	}
	return c, nil
}

func hasAtomicBatches(version string) bool {
	var major, minor int
	_, err := fmt.Sscanf(version, "%d.%d", &major, &minor)
	return err == nil && (major > 2 || major == 2 && minor >= 12)
}

// run does work, and closes the connection if ctx ends before that.
func (c *conn) run(ctx context.Context, work func(context.Context) error) error {
	defer context.AfterFunc(ctx, func() { _ = c.socket.Close() })()
	err := work(ctx)
	if err == nil || hasClass(err) {
		return err
	}

	// The error of work only says that the connection has failed. The cause is ctx, or what the server
	// said last.
	if ctx.Err() != nil {
		return fmt.Errorf("NATS has not answered: %w", ctx.Err())
	}
	return cmp.Or(c.LastError(), err)
}

// request sends a message to JetStream, and decodes the reply. A refusal is an *apiError.
func (c *conn) request(ctx context.Context, m *nats.Msg, result any) error {
	ctx, cancel := context.WithTimeout(ctx, replyTimeout(m))
	defer cancel()
	reply, err := c.RequestMsgWithContext(ctx, m)
	if errors.Is(err, nats.ErrNoResponders) {
		return fmt.Errorf("JetStream is not enabled, or not ready: %w", err)
	}
	if err != nil {
		return fmt.Errorf("no reply on subject %s: %w", m.Subject, err)
	}

	// JetStream refuses with a normal reply that has the field "error".
	var refusal struct{ Error *apiError }
	if err := json.Unmarshal(reply.Data, &refusal); err != nil {
		return fmt.Errorf("the reply on subject %s is not from JetStream: %w", m.Subject, err)
	}
	if refusal.Error != nil {
		return refusal.Error
	}
	return json.Unmarshal(reply.Data, result)
}

// replyTimeout returns how long to wait for a reply. A cluster drops requests while it elects a
// leader, so only the end of a batch gets all the time that is left.
func replyTimeout(m *nats.Msg) time.Duration {
	if m.Header.Get(headerBatchCommit) != "" {
		return callTimeout
	}
	return 5 * time.Second
}

// api calls a function of JetStream's API.
func (c *conn) api(ctx context.Context, function string, argument, result any) error {
	body, err := json.Marshal(argument)
	if err != nil {
		return err
	}
	return c.request(ctx, &nats.Msg{Subject: "$JS.API." + function, Data: body}, result)
}

func (c *conn) close() {
	_ = c.socket.Close() // or Close would wait to flush
	c.Close()
}
