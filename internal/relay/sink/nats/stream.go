package nats

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// streamConfig has the settings of a stream that matter to the sink.
type streamConfig struct {
	Name      string   `json:"name"`
	Subjects  []string `json:"subjects"`
	Retention string   `json:"retention"`
	Storage   string   `json:"storage"`
	Replicas  int      `json:"num_replicas"`

	AllowAtomic bool `json:"allow_atomic"`
	AllowMsgTTL bool `json:"allow_msg_ttl"`
	AllowRollup bool `json:"allow_rollup_hdrs"`
	NoAck       bool `json:"no_ack,omitempty"`

	MaxAge            time.Duration `json:"max_age,omitempty"`
	MaxMsgs           int64         `json:"max_msgs,omitempty"`
	MaxMsgsPerSubject int64         `json:"max_msgs_per_subject,omitempty"`
	MaxMsgSize        int64         `json:"max_msg_size,omitempty"`
}

type streamInfo struct {
	Config streamConfig
	State  struct {
		LastSeq uint64 `json:"last_seq"`
	}
}

// ensureStream creates the stream if this relay is new to it, and reads its limits.
func (s *natsSink) ensureStream(ctx context.Context) error {
	info, err := s.describeStream(ctx)

	// Only a new relay creates the stream. It reads the settings back, because another relay may have
	// been faster.
	if hasCode(err, codeStreamNotFound) && s.claimed == 0 {
		wanted := streamConfig{
			Name: s.stream, Subjects: s.subjects(), Retention: "limits", Storage: "file", Replicas: s.replicas,
			AllowAtomic: true, AllowMsgTTL: true, AllowRollup: true,
		}
		err = s.conn.api(ctx, "STREAM.CREATE."+s.stream, wanted, &info)
		if err != nil && !hasCode(err, codeStreamExists) {
			return fmt.Errorf("can't create stream %s for the subjects %s: %w",
				s.stream, strings.Join(wanted.Subjects, ", "), err)
		}
		info, err = s.describeStream(ctx)
	}
	if hasCode(err, codeStreamNotFound) {
		// A server that is starting says this too, so it does not end the relay.
		return fmt.Errorf("the position is missing; if its stream was deleted, restart the relay to start over: %w", err)
	}
	s.limits = info.Config
	return err
}

// describeStream returns the stream's configuration and state, if the sink can use the stream.
func (s *natsSink) describeStream(ctx context.Context) (info streamInfo, err error) {
	if err := s.conn.api(ctx, "STREAM.INFO."+s.stream, struct{}{}, &info); err != nil {
		return info, fmt.Errorf("stream %s: %w", s.stream, err)
	}
	if err := info.Config.check(s.subjects()); err != nil {
		return info, fmt.Errorf("%w: stream %s %w", sink.ErrPermanent, s.stream, err)
	}
	return info, nil
}

// subjects returns the subjects that the stream must have.
func (c *config) subjects() []string {
	if c.emit == sink.Outbox {
		return []string{c.subject, c.subject + ".>", c.positionSubject}
	}
	return []string{c.subject, c.positionSubject}
}

// check returns what is wrong with a stream, as the rest of a sentence about it.
func (c *streamConfig) check(subjects []string) error {
	for _, subject := range subjects {
		if !slices.ContainsFunc(c.Subjects, func(filter string) bool { return covers(filter, subject) }) {
			return fmt.Errorf("lacks the subject %s: add it, or choose another stream", subject)
		}
	}

	// A commit needs atomic batches and their replies. The position must outlast restarts, consumers
	// and max_age.
	switch {
	case !c.AllowAtomic || c.NoAck:
		return errors.New("needs allow_atomic, and can't have no_ack")
	case c.Storage != "file":
		return errors.New("needs file storage, or a restart of the server would lose the position")
	case c.Retention != "limits":
		return fmt.Errorf("has the retention %s, which removes the position; it needs limits", c.Retention)
	case c.MaxAge > 0 && !c.keepsPosition():
		return errors.New("has max_age, so it needs allow_msg_ttl and allow_rollup_hdrs to keep the position")
	}
	return nil
}

// keepsPosition reports whether the newest position can be exempt from max_age, and only that one.
func (c *streamConfig) keepsPosition() bool { return c.AllowMsgTTL && c.AllowRollup }

// covers reports whether a filter with wildcards matches a subject, or all subjects of "prefix.>".
func covers(filter, subject string) bool {
	want := strings.Split(subject, ".")
	parts := strings.Split(filter, ".")
	for i, part := range parts {
		switch {
		case i == len(want):
			return false
		case part == ">":
			return true
		case want[i] == ">" || part != "*" && part != want[i]:
			return false
		}
	}
	return len(parts) == len(want)
}
