package relay

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed/feedclient"
)

// maxRedirects is how often the read of a document follows MOVED.
const maxRedirects = 8

var errRedirects = errors.New("the nodes redirect a key to each other")

// redirected reports whether err is MOVED. If so, it notes the node that has the document's key.
func (d *document) redirected(err error) bool {
	reply, _ := errors.AsType[client.Error](err)
	words := strings.Fields(string(reply))
	if len(words) != 3 || words[0] != "MOVED" {
		return false
	}
	d.node, d.moved = words[2], true
	return true
}

// atOwners calls talk with the documents of each node, and again for those that have moved. own
// says that the node is the one whose feed the reader follows.
//
// A key can have moved since its change. The reader of its new group waits for this reader, so the
// sink never gets an older state after a newer one.
func (r *reader) atOwners(
	ctx context.Context, list []document, talk func(c *client.Conn, list []document, own bool) error,
) error {
	// Without cluster-enabled no key moves.
	if !r.slotted {
		return r.server.Exchange(ctx, func(c *client.Conn) error { return talk(c, list, true) })
	}

	// The first round has all documents, and each later one those that have got MOVED.
	for round := range maxRedirects {
		byNode := map[string][]int{}
		for i := range list {
			if d := &list[i]; round == 0 || d.moved {
				byNode[d.node], d.moved = append(byNode[d.node], i), false
			}
		}
		if len(byNode) == 0 {
			return nil
		}

		// talk takes a slice and changes its documents. So it gets copies, which are written back.
		for node, indexes := range byNode {
			part := make([]document, len(indexes))
			for n, i := range indexes {
				part[n] = list[i]
			}
			if err := r.node(node).Exchange(ctx, func(c *client.Conn) error { return talk(c, part, node == "") }); err != nil {
				return err
			}
			for n, i := range indexes {
				list[i] = part[n]
			}
		}
	}
	return errRedirects
}

// node returns the client of the node at an address, or the reader's own for "".
func (r *reader) node(addr string) *feedclient.Client {
	if addr == "" || r.cfg.Cluster == nil {
		return &r.server
	}
	if r.others[addr] == nil {
		dial := func(ctx context.Context) (*client.Conn, error) { return r.cfg.Cluster.DialNode(ctx, addr) }
		r.others[addr] = &feedclient.Client{Dial: r.cfg.dialer(dial)}
	}
	return r.others[addr]
}

// readEach is readValues for a server with cluster-enabled, where a transaction has one slot. Each
// document is read in a transaction of its own, unless the server is at maxmemory.
func (r *reader) readEach(c *client.Conn, list []document, atomic bool) (position string, err error) {
	// All transactions go out in one pipeline.
	r.queueReads(c, list, atomic)
	if err = c.Flush(feedclient.ReplyLimit); err != nil {
		return "", err
	}

	// A refused transaction has no value to read. MOVED is noted in the document, for atOwners.
	full := false
	position, err = r.takeReads(c, list, func(d *document) (bool, error) {
		if !atomic {
			return true, nil
		}
		refusal, err := openTransaction(c, 3)
		switch {
		case err != nil:
			return false, err
		case refusal == nil:
			return true, nil
		case isReply(refusal, "OOM"):
			full = true
		case !d.redirected(refusal):
			return false, refusal
		}
		return false, nil // the document is read again: below, or at the node of MOVED
	})

	// A server at maxmemory refuses transactions, but answers plain reads.
	if full && err == nil {
		return r.readEach(c, list, false)
	}
	return position, err
}

// openTransaction reads the replies to MULTI and the queued commands, which are so many together,
// and the beginning of the reply to EXEC. refusal is the first error reply after that to MULTI.
func openTransaction(c *client.Conn, commands int) (refusal, err error) {
	for i := 0; i <= commands; i++ {
		if i < commands {
			_, err = c.Line()
		} else {
			_, err = c.Array()
		}
		if err != nil && (i == 0 || !isReply(err, "")) { // without MULTI the other replies are values
			return nil, err
		}
		refusal = cmp.Or(refusal, err)
	}
	return refusal, nil
}
