// Package feedclient reads the change feed of a server over the network. Package mirror, the relay
// and kevy feed tail use it. It also works with older servers, which lack some options.
//
//	client.go   sends the commands
//	follow.go   FEED.FOLLOW
//	reply.go    reads their replies, into the memory of memory.go
//	info.go     FEED.INFO
//	upstream.go says whether a replica has its primary's changes
//	retry.go    says when to try again
//	servers.go  chooses among several servers
//	cluster.go  finds the primaries of a cluster's groups
//	watch.go    notices a server that has fallen silent
package feedclient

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

// ReplyLimit is how long a server may be silent, in addition to the time it was asked to wait.
const ReplyLimit = 30 * time.Second

var (
	// ErrShardsChanged says that the server does not have the shards that the client expects.
	ErrShardsChanged = errors.New("the server has another number of shards")
	// ErrNoFollow says that the server does not have FEED.FOLLOW, or does not permit it.
	ErrNoFollow = errors.New("the server does not offer FEED.FOLLOW")
)

// Client is a feed.Source that reads from a server. It connects when it has no connection. It is
// not safe for concurrent use.
//
// An error reply is returned as an error that wraps client.Error. It also wraps feed.ErrLost,
// feed.ErrOff or an error of this package if it means that. All other errors are of the network.
type Client struct {
	// Dial connects and logs in.
	Dial func(ctx context.Context) (*client.Conn, error)
	// WantShards, if not 0, is checked on each new connection.
	WantShards int

	conn   *client.Conn
	older  bool // the server does not know the option SUM
	single bool // the server does not know the option ALLDBS: it has only database 0

	ahead string // the position of a FEED.FOLLOW whose reply is unread; see FollowAhead
}

// Close closes the connection, if there is one. The next request connects again.
func (s *Client) Close() {
	if s.conn != nil {
		s.conn.Close()
		s.conn, s.ahead = nil, ""
	}
}

// connect makes a connection if there is none.
func (s *Client) connect(ctx context.Context) (err error) {
	if s.conn != nil {
		return nil
	}
	if s.conn, err = s.Dial(ctx); err != nil {
		return err
	}
	s.older, s.single = false, false
	if s.WantShards == 0 {
		return nil
	}

	n, err := s.Shards(ctx)
	if err == nil && n != s.WantShards {
		err = ErrShardsChanged
	}
	if err != nil {
		s.Close()
	}
	return err
}

// ready makes the connection ready for a request.
func (s *Client) ready(ctx context.Context) error {
	if s.ahead == "" {
		return s.connect(ctx)
	}
	err := s.receiveAhead(ctx, new(Reply).Read)
	if _, replied := errors.AsType[client.Error](err); replied && s.conn != nil {
		return nil
	}
	return err
}

// ask sends a command and calls read for the reply.
func (s *Client) ask(ctx context.Context, wait time.Duration, read func(c *client.Conn) error, args ...[]byte) error {
	err := s.ready(ctx)
	if err == nil {
		stop := context.AfterFunc(ctx, s.conn.Close)
		defer stop()
		if err = s.conn.Send(ReplyLimit+wait, args...); err == nil {
			err = read(s.conn)
		}
	}
	return s.outcome(ctx, err)
}

// outcome returns the error of a request for the caller. After an error it closes the connection,
// unless the error is a complete reply of a server that continues to serve.
func (s *Client) outcome(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		s.Close()
		return ctx.Err()
	case Temporary(err):
		s.drop(err)
		return err
	}
	return classified(err)
}

// drop closes the connection after an error.
func (s *Client) drop(err error) {
	if s.conn != nil && s.conn.Unavailable != nil && isReply(err, unavailableReplies) {
		s.conn.Unavailable()
	}
	s.Close()
}

// classified adds to an error reply of a FEED command what the reply means.
func classified(err error) error {
	reply, _ := errors.AsType[client.Error](err)
	text := string(reply)
	var resync log.ResyncError
	if _, bad := fmt.Sscanf(text, "FEEDRESYNC %d %d", &resync.Generation, &resync.Tail); bad == nil {
		return fmt.Errorf("%w: %w", feed.ErrLost, &resync)
	}

	var class error
	switch {
	case text == "ERR feed cursor ahead of stream":
		class = feed.ErrLost
	case strings.HasPrefix(text, "ERR feed disabled"):
		class = feed.ErrOff
	case text == "ERR shard out of range":
		class = ErrShardsChanged
	default:
		return err
	}
	return &replyError{reply, class}
}

// replyError is an error reply with its meaning. It prints as the server has worded it.
type replyError struct {
	reply client.Error
	class error
}

func (e *replyError) Error() string   { return string(e.reply) }
func (e *replyError) Unwrap() []error { return []error{e.reply, e.class} }

// refused reports whether err says that the server lacks a command, or that the user may not run
// it.
func refused(err error) bool {
	reply, _ := errors.AsType[client.Error](err)
	return strings.HasPrefix(string(reply), "ERR unknown command") || strings.HasPrefix(string(reply), "NOPERM")
}

// Time returns the time on the server's clock. If the server does not tell, it is the local time.
func (s *Client) Time(ctx context.Context) (now time.Time, err error) {
	err = s.ask(ctx, 0, func(c *client.Conn) error {
		parts, err := new(memory).readArgv(c)
		var seconds, micros int64
		if _, bad := fmt.Sscanf(fmt.Sprintf("%s", parts), "[%d %d]", &seconds, &micros); bad != nil && err == nil {
			return fmt.Errorf("%w: TIME: %q", client.ErrProtocol, parts)
		}
		now = time.Unix(seconds, 1000*micros)
		return err
	}, word("TIME"))
	if refused(err) {
		return time.Now(), nil
	}
	return now, err
}

// SelectsAll reports whether the user may select every database, so that ALLDBS hides none. It asks
// for a database that can't exist: the permission is checked before the number.
func (s *Client) SelectsAll(ctx context.Context) bool {
	err := s.ask(ctx, 0, func(c *client.Conn) error { _, err := c.Uint(); return err }, word("SELECT"), num(-1))
	return !refused(err)
}

// Shards implements feed.Source.
func (s *Client) Shards(ctx context.Context) (n int, err error) {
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
func (s *Client) Tail(ctx context.Context, shard int) (at log.Cursor, err error) {
	err = s.ask(ctx, 0, func(c *client.Conn) error {
		err := c.Tuple(2)
		if err == nil {
			at, err = readCursor(c)
		}
		return err
	}, word("FEED.TAIL"), num(int64(shard)))
	return at, err
}

// withFilter adds the options of a filter to a command.
func (s *Client) withFilter(f *feed.Filter, args ...[]byte) [][]byte {
	if f.AllDBs && !s.single {
		args = append(args, word("ALLDBS"))
	}
	args = append(args, word("COUNT"), num(int64(f.Count)))
	for _, p := range f.Prefixes {
		args = append(args, word("PREFIX"), p)
	}
	if f.Slots != nil {
		args = append(args, word("SLOTS"), word(f.Slots.String()))
	}
	if f.NoMoves {
		args = append(args, word("NOMOVES"))
	}
	if f.Markers {
		args = append(args, word("WITHMARKERS"))
	}
	return args
}

// Scan implements feed.Source.
func (s *Client) Scan(ctx context.Context, req *feed.ScanRequest) (feed.Keys, error) {
	var kept memory
	var frames [][][]byte
	got, err := s.ScanEach(ctx, req, func(argv [][]byte) { frames = append(frames, kept.argv(argv)) })
	got.Frames = frames
	return got, err
}

// ScanEach is Scan for keys of any size. It passes each command to f as it arrives, and does not
// keep it. The command is valid until f returns.
func (s *Client) ScanEach(ctx context.Context, req *feed.ScanRequest, f func([][]byte)) (got feed.Keys, err error) {
	if !req.AllDBs {
		return s.scan(ctx, req, req.Start, f)
	}
	from, err := feed.ParsePlace(req.Start)
	if err != nil {
		return got, err
	}
	if !s.single {
		got, err = s.scan(ctx, req, req.Start, f)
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
	got, err = s.scan(ctx, req, from.Key, f)
	got.Next = feed.Place{Key: got.Next}.Text()
	return got, err
}

// unknownOption reports whether err is the reply of a server that does not know an option.
func unknownOption(err error) bool {
	reply, ok := errors.AsType[client.Error](err)
	return ok && string(reply) == "ERR syntax error"
}

// scan sends one FEED.SCAN.
func (s *Client) scan(
	ctx context.Context, req *feed.ScanRequest, start []byte, f func([][]byte),
) (got feed.Keys, err error) {
	args := s.withFilter(&req.Filter, word("FEED.SCAN"), num(int64(req.Shard)), start)
	withDB := req.AllDBs && !s.single
	err = s.ask(ctx, 0, func(c *client.Conn) error { got, err = readScan(c, withDB, f); return err }, args...)
	return got, err
}

// Frames is a reply of FEED.READ.
type Frames struct {
	Frames []Event
	Next   log.Cursor
	Sum    uint32 // checksum of the frame before Next; 0 if not known
}

// Read implements feed.Source.
func (s *Client) Read(ctx context.Context, req *feed.Request) (feed.Changes, error) {
	got, err := s.Frames(ctx, req)
	changes := make([]log.Change, len(got.Frames))
	for i := range got.Frames {
		changes[i] = got.Frames[i].Change
	}
	return feed.Changes{Changes: changes, Next: got.Next, Sum: got.Sum}, err
}

// Frames sends FEED.READ with WITHMETA, LINEAGE and SUM. For FEEDRESYNC the error wraps a
// *log.ResyncError. REQUIRES: req.Sum is set.
func (s *Client) Frames(ctx context.Context, req *feed.Request) (Frames, error) {
	for {
		got, err := s.frames(ctx, req, !s.older)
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

func (s *Client) frames(ctx context.Context, req *feed.Request, withSum bool) (got Frames, err error) {
	args := s.withFilter(&req.Filter, word("FEED.READ"), num(int64(req.Shard)),
		strconv.AppendUint(nil, req.Cursor.Generation, 10), strconv.AppendUint(nil, req.Cursor.Offset, 10))
	args = withBlock(append(args, word("WITHMETA"), word("LINEAGE")), req.Block)
	if withSum {
		args = append(args, word("SUM"), num(int64(*req.Sum)))
	}
	err = s.ask(ctx, max(req.Block, 0), func(c *client.Conn) error {
		got, err = readFrames(c, int(req.Shard), withSum)
		return err
	}, args...)
	return got, err
}

// withBlock adds BLOCK to a command, if block is positive. A client never waits without a limit,
// because it could not notice a dead connection.
func withBlock(args [][]byte, block time.Duration) [][]byte {
	if block > 0 {
		args = append(args, word("BLOCK"), num(max(block.Milliseconds(), 1)))
	}
	return args
}

// Exchange lets talk send any commands and read their replies. After an error it closes the
// connection, because replies may be left unread.
func (s *Client) Exchange(ctx context.Context, talk func(c *client.Conn) error) error {
	err := s.ready(ctx)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, s.conn.Close)()
	if err = talk(s.conn); err != nil {
		s.drop(err)
	}
	return err
}

func word(s string) []byte { return []byte(s) }

func num(n int64) []byte { return strconv.AppendInt(nil, n, 10) }
