// Package catchup lets a node of a replica group make sure that it has everything that the group
// has committed. The feed needs that before it tells a consumer that its position is lost.
//
// The node asks the primary for the tails of its logs, and waits until its own logs have them. The
// answer is one line of JSON. A node that does not lead with a lease closes the connection instead.
package catchup

import (
	"context"
	"encoding/json"
	"net"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/log"
)

const (
	service = "tails"

	askLimit = time.Second // a primary that is silent for longer is probably being replaced
	askAgain = 50 * time.Millisecond
	lookTime = 2 * time.Millisecond // between two looks at the node's own logs
)

// Node is a replgroup.Node, as far as this package needs it.
type Node interface {
	Status() replgroup.Status
	Leased() bool
}

// Service is one node's side. It is safe for concurrent use.
type Service struct {
	network replgroup.Network
	node    Node
	dir     func() *log.Dir
}

// New returns a Service, which begins to answer other nodes. dir returns the open directory.
func New(network replgroup.Network, node Node, dir func() *log.Dir) *Service {
	s := &Service{network, node, dir}
	network.Handle(service, s.answer)
	return s
}

// Await waits until the node has everything that the group has committed so far, and reports
// whether it has. It gives up when ctx ends. The primary needs no wait, and returns true even then.
func (s *Service) Await(ctx context.Context) bool {
	var tails []log.Cursor
	for !s.leads() {
		if tails == nil {
			tails = s.ask(ctx)
		}
		pause := askAgain
		if tails != nil {
			if pause = lookTime; s.has(tails) {
				return true
			}
		}
		if retry.Sleep(ctx, pause) != nil {
			return false
		}
	}
	return true
}

// leads reports whether the node is the primary and no successor can have committed anything.
func (s *Service) leads() bool { return s.node.Leased() && s.node.Status().Leading }

// has reports whether consumers can read the node's logs up to the tails.
func (s *Service) has(tails []log.Cursor) bool {
	dir := s.dir()
	if len(tails) != dir.Shards() {
		return false
	}
	for i, tail := range tails {
		if l := dir.Log(i); !l.Before(tail, l.VisibleTail()) {
			return false
		}
	}
	return true
}

// ask returns the tails of the primary, or nil if no primary answers.
func (s *Service) ask(ctx context.Context) (tails []log.Cursor) {
	record := s.node.Status().Record
	if record == nil || ctx.Err() != nil {
		return nil
	}
	primary, ok := record.Node(record.Primary)
	if !ok {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	c, err := s.network.Dial(ctx, primary.ClusterAddr(), service)
	if err != nil {
		return nil
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if json.NewDecoder(c).Decode(&tails) != nil {
		return nil
	}
	return tails
}

// answer sends the tails of this node, if it is the primary.
func (s *Service) answer(c net.Conn) {
	dir := s.dir()
	tails := make([]log.Cursor, dir.Shards())
	for i := range tails {
		tails[i] = dir.Log(i).Tail()
	}
	if s.leads() {
		_ = json.NewEncoder(c).Encode(tails) // the other node asks again
	}
}
