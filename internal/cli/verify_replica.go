package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// replicaOptions name the replica and what to compare it with.
type replicaOptions struct {
	replica, of client.Endpoint // of has no address if the replica is to name its primary
	prefix      string
}

// check refuses flags and arguments that do not go with --replica, and reads the addresses.
func (o *replicaOptions) check(t *tool, deep bool) (err error) {
	switch {
	case t.flags.NArg() > 0 || deep:
		return errors.New("--replica compares servers: it takes neither a directory nor --deep")
	case t.flags.Changed("of"):
		o.replica, o.of, err = t.twoServers("replica", "of")
	default:
		o.replica, err = t.endpoint("replica")
		o.of = o.replica.At("")
	}
	return err
}

// comparison is the result for a replica and its primary, at one cursor of each shard.
type comparison struct {
	Replica string   `json:"replica"`
	Source  string   `json:"source"`
	Prefix  string   `json:"prefix,omitempty"`
	Cursors []string `json:"cursors"` // for each shard
	Keys    int64    `json:"keys"`    // on the replica
	Digest  string   `json:"digest"`
	// SourceKeys and SourceDigest are those of the primary at these cursors.
	SourceKeys   int64  `json:"source_keys"`
	SourceDigest string `json:"source_digest"`
	Equal        bool   `json:"equal"`
}

// verifyReplica runs kevy verify --replica.
func (t *tool) verifyReplica(o *replicaOptions) int {
	c, err := compareReplica(context.Background(), o)
	if err == nil && c.Keys+c.SourceKeys == 0 {
		err = history.MeantAsPattern([]byte(o.prefix))
	}
	if err != nil {
		return t.fail(err)
	}
	if code := t.print(c, func() []byte { return describeComparison(c) }); code != exitOK {
		return code
	}
	if !c.Equal {
		return exitFound
	}
	return exitOK
}

func describeComparison(c *comparison) []byte {
	out := fmt.Appendf(nil, "%s and %s, its source, at %s\n", c.Replica, c.Source, strings.Join(c.Cursors, " "))
	if c.Equal {
		return fmt.Appendf(out, "equal: %d keys, digest %s\n", c.Keys, c.Digest)
	}
	return fmt.Appendf(out, "DIFFERENT: the replica has %d keys, digest %s; the source %d keys, digest %s\n", c.Keys,
		c.Digest, c.SourceKeys, c.SourceDigest)
}

// compareReplica compares the digests of a replica and its primary. The replica chooses cursors
// where the primary has frozen its state too, and returns its digest there. Then the primary is
// asked for its digest at the same cursors.
func compareReplica(ctx context.Context, o *replicaOptions) (*comparison, error) {
	replica, source := o.replica, o.of
	rc, err := replica.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer rc.Close()

	role, err := rc.Do(replyLimit, "ROLE")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", replica.Addr, err)
	}
	if r, ok := role.([]any); !ok || len(r) < 3 || r[0] != "slave" {
		return nil, fmt.Errorf("%s is not a replica", replica.Addr)
	} else if source.Addr == "" {
		source.Addr = net.JoinHostPort(fmt.Sprint(r[1]), fmt.Sprint(r[2]))
	}
	if source.Addr == replica.Addr {
		return nil, fmt.Errorf("%s is not compared with itself", replica.Addr)
	}

	// Connect to the primary now, because it remembers the frozen state only for a while.
	sc, err := source.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer sc.Close()

	// The replica answers when it has reached the cursors.
	v, err := rc.DoLong(client.LongSilence, "PREFIX.DIGEST", o.prefix, "SOURCE")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", replica.Addr, err)
	}

	c := &comparison{Replica: replica.Addr, Source: source.Addr, Prefix: o.prefix}
	at, err := readDigest(v, &c.Keys, &c.Digest)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", replica.Addr, err)
	}

	args := []string{"PREFIX.DIGEST", o.prefix, "AT"}
	for _, cur := range at {
		c.Cursors = append(c.Cursors, cur.String())
		args = append(args, fmt.Sprint(cur.Generation), fmt.Sprint(cur.Offset))
	}
	if v, err = sc.DoLong(client.LongSilence, args...); err == nil {
		_, err = readDigest(v, &c.SourceKeys, &c.SourceDigest)
	}
	if err != nil {
		return nil, fmt.Errorf("%s, at %s: %w", source.Addr, strings.Join(c.Cursors, " "), err)
	}

	c.Equal = c.Keys == c.SourceKeys && c.Digest == c.SourceDigest
	return c, nil
}

// readDigest reads the reply of PREFIX.DIGEST with cursors.
func readDigest(v any, keys *int64, digest *string) (at []log.Cursor, err error) {
	bad := errors.New("PREFIX.DIGEST: unexpected reply")
	a, ok := v.([]any)
	if !ok || len(a) != 3 {
		return nil, bad
	}
	var ok1, ok2 bool
	*keys, ok = a[0].(int64)
	*digest, ok1 = a[1].(string)
	cursors, ok2 := a[2].([]any)
	if !ok || !ok1 || !ok2 {
		return nil, bad
	}

	for _, c := range cursors {
		cur, err := cursorOf(c)
		if err != nil {
			return nil, err
		}
		at = append(at, cur)
	}
	return at, nil
}

// cursorOf reads a cursor from a reply.
func cursorOf(v any) (log.Cursor, error) {
	if a, ok := v.([]any); ok && len(a) == 2 {
		gen, ok1 := a[0].(int64)
		off, ok2 := a[1].(int64)
		if ok1 && ok2 {
			return log.Cursor{Generation: uint64(gen), Offset: uint64(off)}, nil // never negative
		}
	}
	return log.Cursor{}, errors.New("unexpected reply where a cursor should be")
}
