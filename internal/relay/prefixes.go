package relay

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
)

// ErrPattern says that a prefix is meant as a pattern.
var ErrPattern = errors.New("a prefix is not a pattern")

// ErrWouldEmpty says that other prefixes would remove all documents, as a typing error does.
var ErrWouldEmpty = errors.New("a new copy would remove all documents from the sink")

// Doubts are about prefixes that no key has, and that look like a mistake.
type Doubts struct {
	Pattern error    // wraps ErrPattern, or is nil
	Lists   []string // a warning for each prefix that looks like a list
}

// DoubtPrefixes asks the server about the prefixes that have a * or a comma. cluster may be nil.
func DoubtPrefixes(
	ctx context.Context, dial dialFunc, cluster *feedclient.Cluster, prefixes []string,
) (d Doubts, err error) {
	for _, p := range prefixes {
		if !strings.ContainsAny(p, "*,") {
			continue
		}
		used, err := anyServerHas(ctx, dial, cluster, p)
		before, _, hasStar := strings.Cut(p, "*")
		switch {
		case err != nil:
			return d, ofServer("FEED.SCAN", err)
		case used: // keys really have these characters
		case !hasStar:
			d.Lists = append(d.Lists, fmt.Sprintf("no key has the prefix %.100q: a comma does not separate prefixes. "+
				"Give --prefix once for each, or an array in a configuration file", p))
		case before == "":
			d.Pattern = fmt.Errorf("no key has the prefix %.100q: %w. For all keys, leave out --prefix", p, ErrPattern)
		default:
			d.Pattern = fmt.Errorf("no key has the prefix %.100q: %w, so the * stands for itself. Try %.100q",
				p, ErrPattern, before)
		}
	}
	return d, nil
}

// checkNewPrefixes returns an error if no key has any of the prefixes that replace those of a sink.
func (c *Config) checkNewPrefixes(ctx context.Context) error {
	if len(c.Prefixes) == 0 {
		return nil
	}
	for _, p := range c.Prefixes {
		used, err := anyServerHas(ctx, c.Dial, c.Cluster, p)
		if err != nil {
			return ofServer("FEED.SCAN", err)
		}
		if used {
			return nil
		}
	}
	return fmt.Errorf("the prefixes have changed, and no key has one of %.100q: %w. If you want that, run this "+
		"command once with --start-over", c.Prefixes, ErrWouldEmpty)
}

// anyServerHas reports whether a key of the server, or of any group of its cluster, has a prefix.
func anyServerHas(ctx context.Context, dial dialFunc, cluster *feedclient.Cluster, prefix string) (bool, error) {
	server := feedclient.Client{Dial: dial}
	defer server.Close()
	err := server.Exchange(ctx, func(c *client.Conn) error {
		_, err := feedclient.CheckSingle(ctx, c, cluster)
		return err
	})
	if err == nil {
		return serverHas(ctx, &server, prefix)
	}
	if !errors.Is(err, feedclient.ErrCluster) {
		return false, err
	}

	m, err := cluster.Map(ctx)
	if err != nil {
		return false, err
	}
	for _, group := range m.Topology.Groups {
		if group.Slots.Empty() {
			continue
		}
		primary := feedclient.Client{Dial: cluster.Primary(group.Name)}
		has, err := serverHas(ctx, &primary, prefix)
		primary.Close()
		if has || err != nil {
			return has, err
		}
	}
	return false, nil
}

// serverHas reports whether a key of one server has a prefix. Keys that the user may not scan do
// not count.
func serverHas(ctx context.Context, server *feedclient.Client, prefix string) (has bool, err error) {
	shards, err := server.Info(ctx)
	for shard := 0; shard < len(shards) && err == nil && !has; shard++ {
		req := feed.ScanRequest{Count: 1, AllDBs: true, Shard: uint64(shard), Prefixes: [][]byte{[]byte(prefix)}}

		// A reply can end without a key, for example after the function libraries.
		for more := true; more && err == nil && !has; {
			var got feed.Keys
			got, err = server.ScanEach(ctx, &req, func(argv [][]byte) { has = has || !isLibrary(argv) })
			next, _ := feed.ParsePlace(got.Next) // the server's own text
			req.Start, more = got.Next, !next.First()
		}
	}
	if isReply(err, "NOPERM") {
		return false, nil
	}
	return has, err
}
