// Package nats is the relay's sink for JetStream, in NATS 2.12 and later.
//
//	nats[+tls]://[user:password@|:token@]server:4222[,server:4222]...[?option=value&...]
//
//	subject   the sink's own subject; default: the relay's name
//	stream    default: the relay's name
//	replicas  of a stream that the sink creates; default: 1
//	creds     a credentials file, with a user's JWT and seed
//	nkey      a file with the seed of an NKey
//
// # Messages
//
// An event is a message on SUBJECT with the event's JSON. A message of an outbox goes to
// SUBJECT.TOPIC with its own value and headers. So the entry of an outbox can't reach a subject
// outside the stream. The headers have CloudEvents attributes and the key.
//
// # Position and fence
//
// A commit is one atomic batch, so the stream has each event once. The last message of the batch is
// the position, on the subject kevy-relay.NAME, with the random token of its relay. That message
// names the sequence of the position before it, and the server refuses the batch if the subject has
// moved on. A relay claims the name by writing the position again.
//
// The sink sets no Nats-Msg-Id. The server forgets an id after its duplicate window, and within
// that window a known id fails the whole batch.
//
// Each position replaces the one before (Nats-Rollup), and is exempt from max_age (Nats-TTL). A
// starting server ignores that exemption, so an idle relay also writes its position again from time
// to time. If a stream has had messages and has no position, the position is lost.
//
// # Limits
//
//   - A message above max_payload (1 MiB by default) or max_msg_size is a rejected event. So is one
//     with over 64 KiB of headers.
//   - An outbox message is rejected if its topic has a wildcard, a space or an empty part, or
//     begins with $, _INBOX or kevy-relay. It is also rejected for a header that NATS can't carry
//     unchanged, that contains Nats-, or whose name has the prefix Kevy-.
//   - The relay waits while a stream with discard: new is full, and makes its commits as small as
//     the free room.
//   - JetStream domains, WebSocket and handshake_first are not supported.
//   - --check can't test the permissions to create the stream and to publish events.
//   - A commit has at most 999 events. The header Kevy-Key is percent-encoded.
//   - Other publishers can push the position out, by filling the stream up to its limits.
package nats

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// maxBatch is the server's default limit for the messages of an atomic batch.
const maxBatch = 1000

// callTimeout bounds each method of the sink.
const callTimeout = 30 * time.Second

// Kind describes the sink.
var Kind = sink.Kind{
	Schemes:   []string{"nats", "nats+tls"},
	Emits:     []sink.Emit{sink.Changes, sink.Keys, sink.Documents, sink.Outbox},
	MaxEvents: maxBatch - 1, // one message is the position
	HostLists: true,
	Open:      open,
}

type natsSink struct {
	config
	encoder encoder
	token   string // identifies this relay
	batches int    // that this relay has begun

	conn *conn // nil after a failure

	claimed uint64       // the sequence of the last Claim; 0 before the first
	limits  streamConfig // at the last Claim
	last    state        // after the last Claim or Commit
	written time.Time    // when last was stored
}

func open(t sink.Target) (sink.Sink, error) {
	cfg, err := parseConfig(t)
	if err != nil {
		return nil, fmt.Errorf("nats: %w", err)
	}
	return &natsSink{config: cfg, encoder: newEncoder(cfg.subject, t.Name), token: rand.Text()[:13]}, nil
}

// call runs the work of a method. After a failure the next call has a new connection.
func (s *natsSink) call(ctx context.Context, work func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()

	// The library does not reconnect, so a connection that has ended meanwhile is replaced here.
	if s.conn != nil && s.conn.IsClosed() {
		_ = s.Close()
	}
	if s.conn == nil {
		if s.conn, err = connect(ctx, &s.config); err != nil {
			return classify(err)
		}
	}

	// Refused events are no fault of the connection.
	if err = s.conn.run(ctx, work); err == nil {
		return nil
	}
	if err = classify(err); !errors.Is(err, sink.ErrRejected) {
		_ = s.Close()
	}
	return err
}

// Check tests the stream and the permission to publish, and reads the position. A missing stream
// means that the relay has not run yet.
func (s *natsSink) Check(ctx context.Context) (position string, err error) {
	err = s.call(ctx, func(ctx context.Context) error {
		if _, err := s.describeStream(ctx); hasCode(err, codeStreamNotFound) {
			return nil
		} else if err != nil {
			return err
		}
		last, err := s.readState(ctx)
		if err != nil {
			return err
		}
		position = last.position
		return s.checkPublish(ctx)
	})
	return position, err
}

func (s *natsSink) Claim(ctx context.Context) (string, error) {
	if err := s.call(ctx, s.claim); err != nil {
		return "", err
	}
	s.claimed = s.last.sequence
	return s.last.position, nil
}

// claim writes the stored position again, with this relay's token. That moves the position's
// subject on, so the next batch of any other relay is refused.
func (s *natsSink) claim(ctx context.Context) error {
	if err := s.ensureStream(ctx); err != nil {
		return err
	}

	// A conflict means that another relay has committed between the read and the write.
	for losses := 0; ; losses++ {
		last, err := s.readOwnState(ctx)
		if err != nil {
			return err
		}
		if err = s.writePosition(ctx, s.positionMessage(last.position, last.sequence)); !isConflict(err) {
			return err
		}

		// A busy relay near the server could win every such race against a distant one.
		if losses == 1 && s.claimed == 0 {
			if err := s.interrupt(ctx, last); err != nil {
				return err
			}
		}
	}
}

// readOwnState reads the state. After the first Claim it returns ErrFenced for a newer relay's.
// Another relay's message from before this relay's claim has come back with a backup.
func (s *natsSink) readOwnState(ctx context.Context) (state, error) {
	last, err := s.readState(ctx)
	if err == nil && s.claimed != 0 && last.owner != "" && last.owner != s.token && last.sequence > s.claimed {
		return last, sink.ErrFenced
	}
	return last, err
}

// Commit publishes the events and the position as one batch.
func (s *natsSink) Commit(ctx context.Context, events []sink.Event, position string) error {
	return s.call(ctx, func(ctx context.Context) error {
		// An idle relay writes nothing, but must notice that it is fenced.
		if len(events) == 0 && position == s.last.position && !s.needsRefresh() {
			last, err := s.readOwnState(ctx)
			if err == nil && last.sequence != s.last.sequence {
				return sink.ErrMoved
			}
			return err
		}

		// After a conflict, the last token tells whether a newer relay is the cause.
		err := s.publish(ctx, events, position)
		if isConflict(err) {
			if _, err := s.readOwnState(ctx); err != nil {
				return err
			}
		}
		return err
	})
}

// needsRefresh reports whether an idle relay should write its position again. A server that starts
// removes all messages beyond max_age, whatever their Nats-TTL says.
func (s *natsSink) needsRefresh() bool {
	interval := time.Minute
	if s.limits.MaxAge > 0 {
		interval = min(interval, s.limits.MaxAge/4)
	}
	return s.limits.AllowRollup && time.Since(s.written) > interval
}

// publish sends the events and the position as one batch. Only the position gets a reply.
func (s *natsSink) publish(ctx context.Context, events []sink.Event, position string) error {
	final := s.positionMessage(position, s.last.sequence)
	if len(events) == 0 {
		return s.writePosition(ctx, final)
	}

	// Test everything first. The server does not say why it has dropped a message inside a batch, and
	// a stream has room for only 50 unfinished batches.
	limit := s.conn.MaxPayload()
	if s.limits.MaxMsgSize > 0 {
		limit = min(limit, s.limits.MaxMsgSize)
	}
	if size := int64(final.Size() + batchHeaderBytes); size > limit {
		return fmt.Errorf("%w: the position needs %d bytes, and a message may have %d", sink.ErrPermanent, size, limit)
	}
	for i := range events {
		if err := s.encoder.check(&events[i], limit); err != nil {
			return err
		}
	}

	// The position is the last message of the batch. It commits the batch, unless the position's
	// subject has moved on.
	s.batches++
	batch := s.token + "-" + strconv.Itoa(s.batches)
	for i := range events {
		if err := s.conn.PublishMsg(s.encoder.message(&events[i], batch, i+1)); err != nil {
			return err
		}
	}
	final.Header.Set(headerBatchID, batch)
	final.Header.Set(headerBatchSequence, strconv.Itoa(len(events)+1))
	final.Header.Set(headerBatchCommit, "1")
	return s.writePosition(ctx, final)
}

// writePosition publishes a message with a position, and remembers where the stream has stored it.
func (s *natsSink) writePosition(ctx context.Context, m *nats.Msg) error {
	var ack struct{ Seq uint64 }
	if err := s.conn.request(ctx, m, &ack); err != nil {
		return fmt.Errorf("stream %s: %w", s.stream, err)
	}
	if ack.Seq == 0 {
		return fmt.Errorf("the reply on subject %s is not from a stream", m.Subject)
	}
	s.last = state{position: string(m.Data), owner: s.token, sequence: ack.Seq}
	s.written = time.Now()
	return nil
}

func (s *natsSink) Close() error {
	if s.conn != nil {
		s.conn.close()
		s.conn = nil
	}
	return nil
}
