package mirror

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/log"
)

// replyLimit is how long a server may take to reply, in addition to the time it was asked to wait.
const replyLimit = 30 * time.Second

// server is a feed.Source that reads from a server. It connects when it has no connection. It
// returns an error that wraps ErrFeedDisabled, errShardsChanged if the number of shards is another
// one, and client.Error for any other error reply. All other errors are those of the network.
type server struct {
	m     *Mirror
	n     int // number of shards; 0 if not known yet
	conn  *client.Conn
	older bool // the server does not know the option SUM

	single bool // the server does not know the option ALLDBS: it has only database 0
}

// drop closes the connection, if there is one.
func (s *server) drop() {
	if s.conn != nil {
		s.conn.Close()
		s.conn = nil
	}
}

// connect makes a connection if there is none.
func (s *server) connect(ctx context.Context) error {
	if s.conn != nil {
		return nil
	}
	conn, err := s.dial(ctx)
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, conn.Close)
	defer stop()
	if err := s.greet(conn); err != nil {
		conn.Close()
		return err
	}
	s.conn, s.older, s.single = conn, false, false
	return nil
}

func (s *server) dial(ctx context.Context) (*client.Conn, error) {
	if s.m.Dial == nil {
		return client.Dial(ctx, s.m.Addr)
	}
	nc, err := s.m.Dial(ctx, s.m.Addr)
	if err != nil {
		return nil, err
	}
	return client.New(nc), nil
}

// greet logs in and checks that the number of shards is still the same.
func (s *server) greet(conn *client.Conn) error {
	if err := conn.Login(replyLimit, s.m.User, s.m.Password); err != nil {
		return err
	}
	if s.n == 0 {
		return nil
	}
	v, err := conn.Do(replyLimit, "FEED.SHARDS")
	if n, ok := v.(int64); err == nil && (!ok || int(n) != s.n) {
		return errShardsChanged
	}
	return err
}

// ask sends a command and calls read for the reply. It closes the connection after an error, unless
// the error is a complete error reply.
func (s *server) ask(ctx context.Context, wait time.Duration, read func(c *client.Conn) error, args ...[]byte) error {
	err := s.connect(ctx)
	if err == nil {
		stop := context.AfterFunc(ctx, s.conn.Close)
		defer stop()
		if err = s.conn.Send(replyLimit+wait, args...); err == nil {
			err = read(s.conn)
		}
	}

	var reply client.Error
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		s.drop()
		return ctx.Err()
	case !errors.As(err, &reply):
		s.drop()
		return err
	}
	return feedError(reply)
}

// feedError translates an error reply of a FEED command.
func feedError(reply client.Error) error {
	text := string(reply)
	switch {
	case strings.HasPrefix(text, "FEEDRESYNC "), text == "ERR feed cursor ahead of stream":
		return fmt.Errorf("%w: %s", feed.ErrLost, text)
	case strings.HasPrefix(text, "ERR feed disabled"):
		return fmt.Errorf("%w (%s)", ErrFeedDisabled, text)
	case text == "ERR shard out of range":
		return errShardsChanged
	}
	return reply
}

// Shards implements feed.Source.
func (s *server) Shards(ctx context.Context) (n int, err error) {
	err = s.ask(ctx, 0, func(c *client.Conn) error {
		v, err := c.Uint()
		if n = int(v); err == nil && (v < 1 || v > 1<<16) {
			return fmt.Errorf("%w: %d shards", client.ErrProtocol, v)
		}
		return err
	}, word("FEED.SHARDS"))
	return n, err
}

// Tail implements feed.Source.
func (s *server) Tail(ctx context.Context, shard int) (at log.Cursor, err error) {
	err = s.ask(ctx, 0, func(c *client.Conn) error {
		err := c.Tuple(2)
		if err == nil {
			at, err = readCursor(c)
		}
		return err
	}, word("FEED.TAIL"), num(int64(shard)))
	return at, err
}

func readCursor(c *client.Conn) (at log.Cursor, err error) {
	if at.Generation, err = c.Uint(); err == nil {
		at.Offset, err = c.Uint()
	}
	return at, err
}

// withFilter adds the options of a filter to a command.
func (s *server) withFilter(f *feed.Filter, args ...[]byte) [][]byte {
	if f.AllDBs && !s.single {
		args = append(args, word("ALLDBS"))
	}
	args = append(args, word("COUNT"), num(int64(f.Count)))
	for _, p := range f.Prefixes {
		args = append(args, word("PREFIX"), p)
	}
	return args
}

// Scan implements feed.Source.
func (s *server) Scan(ctx context.Context, req *feed.ScanRequest) (got feed.Keys, err error) {
	if !req.AllDBs {
		return s.scan(ctx, req, req.Start)
	}
	from, err := feed.ParsePlace(req.Start)
	if err != nil {
		return got, err
	}
	if !s.single {
		got, err = s.scan(ctx, req, req.Start)
		if got.DB = from.DB; !unknownOption(err) {
			return got, err
		}
		s.single = true
	}

	// The server has only database 0.
	if from.DB > 0 {
		got.Cursor, err = s.Tail(ctx, int(req.Shard))
		return got, err
	}
	got, err = s.scan(ctx, req, from.Key)
	got.Next = feed.Place{Key: got.Next}.Text()
	return got, err
}

// unknownOption reports whether err is the reply of a server that does not know an option.
func unknownOption(err error) bool {
	reply, ok := errors.AsType[client.Error](err)
	return ok && string(reply) == "ERR syntax error"
}

// scan sends one FEED.SCAN.
func (s *server) scan(ctx context.Context, req *feed.ScanRequest, start []byte) (got feed.Keys, err error) {
	args := s.withFilter(&req.Filter, word("FEED.SCAN"), num(int64(req.Shard)), start)
	withDB := req.AllDBs && !s.single
	err = s.ask(ctx, 0, func(c *client.Conn) error { got, err = readScan(c, withDB); return err }, args...)
	return got, err
}

// readScan reads the reply of FEED.SCAN. With withDB, each command is in an array with its
// metadata.
func readScan(c *client.Conn, withDB bool) (got feed.Keys, err error) {
	if err = c.Tuple(4); err != nil {
		return got, err
	}
	if got.Cursor, err = readCursor(c); err != nil {
		return got, err
	}
	if got.Next, err = c.Bulk(); err != nil {
		return got, err
	}
	n, err := c.Array()
	for i := 0; i < n && err == nil; i++ {
		if withDB {
			if err = c.Tuple(2); err != nil {
				return got, err
			}
		}
		var argv [][]byte
		argv, err = readArgv(c)
		got.Frames = append(got.Frames, argv)
		if withDB && err == nil {
			_, err = c.Skip()
		}
	}
	return got, err
}

func readArgv(c *client.Conn) (argv [][]byte, err error) {
	n, err := c.Array()
	for i := 0; i < n && err == nil; i++ {
		var a []byte
		a, err = c.Bulk()
		argv = append(argv, a)
	}
	return argv, err
}

// Read implements feed.Source.
func (s *server) Read(ctx context.Context, req *feed.Request) (got feed.Changes, err error) {
	for {
		got, err = s.read(ctx, req, !s.older)
		switch {
		case !unknownOption(err):
			return got, err
		case req.AllDBs && !s.single:
			s.single = true
		case !s.older:
			s.older = true
		default:
			return got, err
		}
	}
}

func (s *server) read(ctx context.Context, req *feed.Request, sum bool) (got feed.Changes, err error) {
	args := s.withFilter(&req.Filter, word("FEED.READ"), num(int64(req.Shard)),
		strconv.AppendUint(nil, req.Cursor.Generation, 10), strconv.AppendUint(nil, req.Cursor.Offset, 10))
	args = append(args, word("WITHMETA"), word("LINEAGE"))
	block := max(req.Block, 0)
	if block > 0 {
		args = append(args, word("BLOCK"), num(max(block.Milliseconds(), 1)))
	}
	if sum {
		args = append(args, word("SUM"), num(int64(*req.Sum)))
	}
	err = s.ask(ctx, block, func(c *client.Conn) error { got, err = readBatch(c, sum); return err }, args...)
	return got, err
}

// readBatch reads the reply of FEED.READ. With sum, the reply's last part is the checksum of the
// frame before the next cursor.
func readBatch(c *client.Conn, sum bool) (got feed.Changes, err error) {
	parts := 3
	if sum {
		parts = 4
	}
	if err = c.Tuple(parts); err != nil {
		return got, err
	}
	if got.Next, err = readCursor(c); err != nil {
		return got, err
	}
	n, err := c.Array()
	for i := 0; i < n && err == nil; i++ {
		var ch log.Change
		ch, err = readChange(c)
		got.Changes = append(got.Changes, ch)
	}
	if err == nil && sum {
		got.Sum, err = readSum(c)
	}
	return got, err
}

func readSum(c *client.Conn) (uint32, error) {
	n, err := c.Uint()
	return uint32(n), err
}

// readChange reads one frame of FEED.READ WITHMETA.
func readChange(c *client.Conn) (ch log.Change, err error) {
	if err = c.Tuple(3); err != nil {
		return ch, err
	}
	if ch.Offset, err = c.Uint(); err != nil {
		return ch, err
	}
	if ch.Argv, err = readArgv(c); err != nil {
		return ch, err
	}
	n, err := c.Array()
	for i := 0; i < n/2 && err == nil; i++ {
		err = readMeta(c, &ch)
	}
	return ch, err
}

// readMeta reads one pair of a frame's metadata. Unknown names are skipped.
func readMeta(c *client.Conn, ch *log.Change) error {
	name, err := c.Bulk()
	if err != nil {
		return err
	}
	switch string(name) {
	case "time":
		n, err := c.Uint()
		ch.TimeMS = int64(n) // 48 bits
		return err
	case "cause":
		cause, err := c.Bulk()
		ch.Cause = string(cause)
		return err
	case "user":
		user, err := c.Bulk()
		ch.User = string(user)
		return err
	case "client":
		name, err := c.Bulk()
		ch.Client = string(name)
		return err
	case "group":
		if err := c.Tuple(2); err != nil {
			return err
		}
		if ch.Group, err = c.Uint(); err != nil {
			return err
		}
		_, err := c.Uint()
		return err
	case "db":
		n, err := c.Uint()
		ch.DB = int(n) // 16 bits
		return err
	case "txn":
		ch.Txn, err = c.Uint()
		return err
	case "sum":
		ch.Sum, err = readSum(c)
		return err
	}
	_, err = c.Skip()
	return err
}

func word(s string) []byte { return []byte(s) }

func num(n int64) []byte { return strconv.AppendInt(nil, n, 10) }
