package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/kevydb/kevy/log"
)

// replicaOptions name the replica and what to compare it with.
type replicaOptions struct {
	replica, of, prefix string
}

// check refuses flags and arguments that contradict each other.
func (o *replicaOptions) check(args []string, deep bool) error {
	if o.replica == "" {
		if o.of != "" || o.prefix != "" {
			return errors.New("--of and --prefix go with --replica")
		}
		return nil
	}
	if len(args) > 0 || deep {
		return errors.New("--replica compares servers: it takes neither a directory nor --deep")
	}
	if _, err := parseHostPort(o.replica); err != nil {
		return fmt.Errorf("--replica %w", err)
	}
	if o.of != "" {
		if _, err := parseHostPort(o.of); err != nil {
			return fmt.Errorf("--of %w", err)
		}
	}
	return nil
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
	replica, err := parseHostPort(o.replica)
	if err != nil {
		return nil, err
	}
	rc, err := replica.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer rc.Close()

	source := serverAddr{user: replica.user, password: replica.password, dial: replica.dial}
	if o.of != "" {
		if source, err = parseHostPort(o.of); err != nil {
			return nil, err
		}
	}

	role, err := rc.Do(replyLimit, "ROLE")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", replica.addr, err)
	}
	if r, ok := role.([]any); !ok || len(r) < 3 || r[0] != "slave" {
		return nil, fmt.Errorf("%s is not a replica", replica.addr)
	} else if source.addr == "" {
		source.addr = net.JoinHostPort(fmt.Sprint(r[1]), fmt.Sprint(r[2]))
	}
	if source.addr == replica.addr {
		return nil, fmt.Errorf("%s is not compared with itself", replica.addr)
	}

	// Connect to the primary now, because it remembers the frozen state only for a while.
	sc, err := source.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer sc.Close()

	// The replica answers when it has reached the cursors.
	v, err := rc.Do(0, "PREFIX.DIGEST", o.prefix, "SOURCE")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", replica.addr, err)
	}

	c := &comparison{Replica: replica.addr, Source: source.addr, Prefix: o.prefix}
	at, err := readDigest(v, &c.Keys, &c.Digest)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", replica.addr, err)
	}

	args := []string{"PREFIX.DIGEST", o.prefix, "AT"}
	for _, cur := range at {
		c.Cursors = append(c.Cursors, cur.String())
		args = append(args, fmt.Sprint(cur.Generation), fmt.Sprint(cur.Offset))
	}
	if v, err = sc.Do(0, args...); err == nil {
		_, err = readDigest(v, &c.SourceKeys, &c.SourceDigest)
	}
	if err != nil {
		return nil, fmt.Errorf("%s, at %s: %w", source.addr, strings.Join(c.Cursors, " "), err)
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
