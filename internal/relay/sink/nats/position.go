package nats

import (
	"context"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// Headers on the position's subject.
const (
	headerOwner = "Kevy-Owner"

	// headerInterrupt marks a message without a position. Its value is a sequence at or before the
	// newest position.
	headerInterrupt = "Kevy-Interrupt"
)

// state is what the position's subject holds.
type state struct {
	position string
	owner    string // the token in the last message; empty if a person has published that message
	sequence uint64 // of the last message; 0 if there is none
	found    uint64 // the sequence of the message from which the position was read
}

// storedMessage is a message as the API returns it.
type storedMessage struct {
	Seq        uint64
	Hdrs, Data []byte
}

func (m *storedMessage) header(name string) string {
	headers, _ := nats.DecodeHeadersMsg(m.Hdrs) // nil for a message without headers
	return headers.Get(name)
}

// selector says which message of a stream is wanted.
type selector struct {
	LastOf string `json:"last_by_subj,omitempty"`
	NextOf string `json:"next_by_subj,omitempty"`
	From   uint64 `json:"seq,omitempty"`
}

// get returns a message, or nil. It asks the stream's leader: a direct get could be out of date.
func (s *natsSink) get(ctx context.Context, which selector) (*storedMessage, error) {
	var reply struct{ Message *storedMessage }
	err := s.conn.api(ctx, "STREAM.MSG.GET."+s.stream, which, &reply)
	if err != nil && !hasCode(err, codeNoMessage) {
		return nil, fmt.Errorf("can't read the position in stream %s: %w", s.stream, err)
	}
	return reply.Message, nil
}

// readState reads the position and its owner. A stream that never had a message gives the zero
// state.
func (s *natsSink) readState(ctx context.Context) (state, error) {
	newest := selector{LastOf: s.positionSubject}
	last, err := s.get(ctx, newest)
	if err != nil {
		return state{}, err
	}

	// Only a stream that never had a message may lack a position. Another relay can write the first
	// one at any moment, so look for it once more.
	if last == nil {
		info, err := s.describeStream(ctx)
		if err != nil || info.State.LastSeq == 0 {
			return state{}, err
		}
		if last, err = s.get(ctx, newest); err != nil {
			return state{}, err
		}
	}

	// An interrupt names the owner, but the position is in an earlier message.
	found := last
	if last != nil && last.header(headerInterrupt) != "" {
		if found, err = s.findPosition(ctx, last); err != nil {
			return state{}, err
		}
	}
	switch {
	case last == nil:
		return state{position: sink.Lost}, nil
	case found == nil:
		return state{position: sink.Lost, owner: last.header(headerOwner), sequence: last.Seq}, nil
	}
	return state{string(found.Data), last.header(headerOwner), last.Seq, found.Seq}, nil
}

// findPosition returns the newest message with a position, when the last message is an interrupt.
func (s *natsSink) findPosition(ctx context.Context, interrupt *storedMessage) (found *storedMessage, err error) {
	// The API can't read backwards. So go forward from the sequence that the interrupt names.
	from, _ := strconv.ParseUint(interrupt.header(headerInterrupt), 10, 64) // 0 only takes longer
	for {
		m, err := s.get(ctx, selector{NextOf: s.positionSubject, From: from})
		if err != nil || m == nil {
			return found, err
		}
		if m.header(headerInterrupt) == "" {
			found = m
		}
		if m.Seq >= interrupt.Seq {
			return found, nil
		}
		from = m.Seq + 1
	}
}

// ownMessage returns a message for the position's subject.
func (s *natsSink) ownMessage() *nats.Msg {
	m := nats.NewMsg(s.positionSubject)
	m.Header.Set(headerOwner, s.token)
	m.Header.Set(nats.ExpectedStreamHdr, s.stream)
	if s.limits.keepsPosition() {
		m.Header.Set("Nats-TTL", "never")
	}
	return m
}

// positionMessage returns a message that the stream takes only directly after the given one.
func (s *natsSink) positionMessage(position string, after uint64) *nats.Msg {
	m := s.ownMessage()
	m.Data = []byte(position)
	m.Header.Set(nats.ExpectedLastSubjSeqHdr, strconv.FormatUint(after, 10))
	if s.limits.AllowRollup {
		m.Header.Set(nats.MsgRollup, nats.MsgRollupSubject)
	}
	return m
}

// interrupt fences the running relay with a message that expects no sequence. It does nothing in a
// stream so small that this message would remove the position.
func (s *natsSink) interrupt(ctx context.Context, last state) error {
	if s.limits.MaxMsgs == 1 || s.limits.MaxMsgsPerSubject == 1 {
		return nil
	}
	m := s.ownMessage()
	m.Header.Set(headerInterrupt, strconv.FormatUint(last.found, 10))
	return s.conn.request(ctx, m, &struct{}{})
}

// checkPublish tests the permission for the position's subject, with a message that the stream
// refuses.
func (s *natsSink) checkPublish(ctx context.Context) error {
	m := nats.NewMsg(s.positionSubject)
	m.Header.Set(nats.ExpectedStreamHdr, "no.stream") // no stream can have this name
	if err := s.conn.request(ctx, m, &struct{}{}); !hasCode(err, codeWrongStream) {
		return err
	}
	return nil
}
