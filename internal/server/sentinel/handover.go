package sentinel

import (
	"context"
	"encoding/binary"
	"io"
	"net"
)

// handOverService is the service of the cluster port that waits until an old primary has finished
// with its clients. The caller sends the successor's epoch in eight bytes. The answer is the end of
// the connection.
const handOverService = "sentinel-handover"

// settleShare is the part of Options.Patience for which a Sentinel waits for an old primary.
const settleShare = 10

// awaitOldPrimary returns a channel that is closed when the primary before an epoch has finished
// with its clients, has failed, or has taken too long. addr is its cluster port.
func (s *Sentinel) awaitOldPrimary(addr string, epoch uint64) <-chan struct{} {
	ctx, cancel := context.WithTimeout(s.ctx, s.opts.Patience/settleShare)
	go func() {
		defer cancel()
		nc, err := s.opts.Network.Dial(ctx, addr, handOverService)
		if err != nil {
			return
		}
		context.AfterFunc(ctx, func() { nc.Close() })
		if binary.Write(nc, binary.BigEndian, epoch) == nil {
			_, _ = io.Copy(io.Discard, nc) // an error ends the wait too
		}
	}()
	return ctx.Done()
}

// serveHandOver answers awaitOldPrimary.
func (s *Sentinel) serveHandOver(nc net.Conn) {
	ctx, cancel := context.WithTimeout(s.ctx, s.opts.Patience/settleShare)
	defer cancel()
	context.AfterFunc(ctx, func() { nc.Close() })
	var epoch uint64
	if binary.Read(nc, binary.BigEndian, &epoch) == nil {
		s.opts.Server.AwaitHandOver(ctx, epoch)
	}
}
