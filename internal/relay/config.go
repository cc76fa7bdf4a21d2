package relay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// AllDBs as Config.DB follows every database.
const AllDBs = sink.NoDB

// DefaultMaxValue is the default of --max-value.
const DefaultMaxValue = 1 << 20

// OnGap says what a relay does when changes are missing. With sink.Documents it always copies.
type OnGap string

// The values of --on-gap.
const (
	GapStop     OnGap = "stop"     // end with ErrGap
	GapContinue OnGap = "continue" // send a gap event, and continue with the next change
	GapCopy     OnGap = "copy"     // send a gap event and a reset, and copy the keys again
)

// Config says what a relay sends, and from where.
type Config struct {
	// Dial connects to the server and logs in. The relay calls it again after each failure.
	Dial func(ctx context.Context) (*client.Conn, error)
	// Cluster reaches the other nodes, if the server is a node of a cluster. It may be nil.
	Cluster *feedclient.Cluster

	Emit     sink.Emit
	Prefixes []string // none: all keys
	DB       int      // a database, or AllDBs
	Copy     bool     // with sink.Changes: begin with the keys that exist
	WithOld  bool     // with sink.Changes and sink.Keys: add what each change has replaced
	// WithAddress adds the address of the client to each change.
	WithAddress bool

	// StartOver makes Run replace the sink's position with that of a first start, and then return.
	StartOver bool

	OnGap        OnGap
	SkipRejected bool // send a rejected event in place of one that is refused, and continue
	MaxValue     int  // most bytes of a document's value, as JSON
	MaxEvents    int  // the sink's limit for one commit; 0 if it has none
	Partial      bool // of the sink's Kind

	Log *slog.Logger
}

// Check returns an error if the options contradict each other.
func (c *Config) Check() error {
	if (c.Copy || c.OnGap == GapCopy) && c.Emit != sink.Changes && c.Emit != sink.Documents {
		return fmt.Errorf("--emit %s has no copy of the keys: leave out --copy and --on-gap copy", c.Emit)
	}
	if c.WithOld && c.Emit != sink.Changes && c.Emit != sink.Keys {
		return fmt.Errorf("--emit %s has no old values: leave out --with-old, or use --emit changes", c.Emit)
	}
	if c.Emit == sink.Outbox && len(c.Prefixes) == 0 {
		return errors.New("--emit outbox needs --prefix with the key of the outbox, or every stream would be published")
	}
	return nil
}

// stopsAtGap reports whether missing changes end the relay.
func (c *Config) stopsAtGap() bool {
	return c.Emit != sink.Documents && c.OnGap != GapContinue && c.OnGap != GapCopy && !c.StartOver
}
