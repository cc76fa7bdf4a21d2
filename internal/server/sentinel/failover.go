package sentinel

import (
	"bufio"
	"context"
	"io"
	"net"
	"time"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/server/audit"
	"github.com/kevydb/kevy/resp"
)

// failoverService is the service of the cluster port that makes a primary hand over. The caller
// sends one byte. The answer is the reply for the client.
const failoverService = "sentinel-failover"

// failoverLimit is the time for a SENTINEL FAILOVER.
const failoverLimit = 10 * time.Second

// failover is SENTINEL FAILOVER name [COORDINATED]: a planned handover, asked for on any node.
// Valkey's option asks for what always happens here.
func (s *session) failover(args [][]byte) {
	info := s.current()
	by := audit.Sender{User: s.account.User().Name, Addr: info.Addr, Name: info.Name}
	if !s.permitted("failover", [][]byte{[]byte("failover")}) {
		s.opts.Server.Audit().Command(failoverRow, nil, audit.Denied, by)
		return
	}

	v, args := s.look(), longcopy.CloneArgs(args)
	s.later(func(w *resp.Writer) {
		switch {
		case v.Name != string(args[2]):
			w.Error(msgNoMaster)
		case len(args) > 4 || (len(args) == 4 && !is(args[3], "coordinated")):
			w.Error("ERR Unknown failover option specified")
		case v.unknown() != "":
			w.Error("NOGOODSLAVE No suitable replica to promote: " + v.unknown())
		case v.Leading:
			s.handOver(w)
		default:
			if reply, err := s.askPrimary(v.primaryAt); err != nil {
				w.Error("ERR The primary " + v.primary.Addr() + " does not answer: " + err.Error())
			} else {
				w.Raw(reply)
			}
		}
		s.opts.Server.Audit().Command(failoverRow, args, w.Buf, by)
	})
}

// failoverRow describes SENTINEL FAILOVER to the audit log. The server's table has no such command.
var failoverRow = &command.Command{Name: "sentinel|failover", Audit: command.AuditAll}

// handOver makes this node name a successor, and writes the reply.
func (s *Sentinel) handOver(w *resp.Writer) {
	ctx, cancel := context.WithTimeout(s.ctx, failoverLimit)
	defer cancel()
	if err := s.opts.Group.HandOver(ctx, ""); err != nil {
		w.Error("NOGOODSLAVE No suitable replica to promote: " + err.Error())
		return
	}
	w.OK()
}

// askPrimary asks the node at a cluster port to hand over, and returns its reply.
func (s *Sentinel) askPrimary(addr string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(s.ctx, failoverLimit+time.Second)
	defer cancel()
	nc, err := s.opts.Network.Dial(ctx, addr, failoverService)
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	defer context.AfterFunc(ctx, func() { nc.Close() })()

	if _, err := nc.Write([]byte{'\n'}); err != nil {
		return nil, err
	}
	return bufio.NewReader(nc).ReadSlice('\n')
}

// serveFailover answers askPrimary.
func (s *Sentinel) serveFailover(nc net.Conn) {
	nc.SetReadDeadline(time.Now().Add(failoverLimit))
	if _, err := io.ReadFull(nc, make([]byte, 1)); err != nil {
		return
	}
	var w resp.Writer
	s.handOver(&w)
	_, _ = nc.Write(w.Buf) // the caller reports a missing answer
}
