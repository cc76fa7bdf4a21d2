package resp

import (
	"net"
	"os"
	"slices"
	"sync"

	"golang.org/x/sys/unix"
)

// acceptLimit is the greatest number of connections accepted from one socket in one turn.
const acceptLimit = 256

// acceptor is a listening socket. The first loop watches it, level triggered.
type acceptor struct {
	fd   int
	path string // of a unix socket
}

// events is the backend of event loops over epoll.
type events struct {
	srv   *Server
	loops []*loop
	pace  sharedPace
	wg    sync.WaitGroup
	spare *os.File // closed for a moment when the process runs out of descriptors; owned by the first loop
}

// newEvents creates and starts the loops.
func newEvents(s *Server) (backend, error) {
	e := &events{srv: s}
	for range s.cfg.Loops {
		l, err := newLoop(s)
		if err != nil {
			for _, l := range e.loops {
				l.end()
			}
			return nil, err
		}
		e.loops = append(e.loops, l)
	}
	e.spare, _ = os.Open(os.DevNull)
	for i, l := range e.loops {
		l.all, l.traffic = e, s.trafficOf(uint64(i))
		l.pace.all = &e.pace
		e.wg.Go(l.run)
	}
	return e, nil
}

// accept implements backend.
func (e *events) accept(nl *listener) error {
	fd, err := duplicate(nl, e.srv.cfg.Backlog)
	if err != nil {
		return err
	}
	first := e.loops[0]
	a := &acceptor{fd: fd, path: nl.path}
	first.post(task{kind: taskLoop, fn: func() { first.startAccept(a) }})
	nl.atStop(func() {
		_ = unix.Shutdown(a.fd, unix.SHUT_RDWR) // nobody can connect from now on, even if the loop is accepting at the moment
		first.post(task{kind: taskLoop, fn: func() { first.stopAccept(a) }})
	})
	return nil
}

// each implements backend.
func (e *events) each(fn func(conns []*Conn), done func()) {
	left := newCountdown(len(e.loops), done)
	for _, l := range e.loops {
		if !l.mb.put(task{kind: taskLoop, fn: func() { fn(l.conns); left.one() }}) {
			left.one()
		}
	}
}

// drain implements backend.
func (e *events) drain(now bool) {
	for _, l := range e.loops {
		l.post(task{kind: taskLoop, fn: func() {
			l.draining = true
			for _, v := range slices.Backward(l.conns) {
				if c := v; now {
					l.close(c, ErrShutdown)
				} else if c.state&touched == 0 {
					l.settle(c)
				}
			}
		}})
	}
}

// wait implements backend.
func (e *events) wait() {
	e.wg.Wait()
	if e.spare != nil {
		e.spare.Close()
	}
}

// duplicate returns a descriptor of our own for a listening socket, in non-blocking mode.
func duplicate(l *listener, backlog int) (int, error) {
	type filer interface{ File() (*os.File, error) }
	f, err := l.nl.(filer).File()
	if err != nil {
		return -1, err
	}
	defer f.Close()
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	if err = unix.SetNonblock(fd, true); err == nil {
		err = unix.Listen(fd, backlog)
	}
	if err != nil {
		unix.Close(fd)
		return -1, err
	}
	return fd, nil
}

// startAccept begins to watch a listening socket. It runs on the loop.
func (l *loop) startAccept(a *acceptor) {
	ev := unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(a.fd)}
	if err := unix.EpollCtl(l.ep, unix.EPOLL_CTL_ADD, a.fd, &ev); err != nil {
		l.srv.cfg.Logger.Error("accept", "error", err)
		return
	}
	l.acceptors = append(l.acceptors, a)
}

// stopAccept closes a listening socket. It runs on the loop.
func (l *loop) stopAccept(a *acceptor) {
	l.acceptors = slices.DeleteFunc(l.acceptors, func(b *acceptor) bool { return a == b })
	unix.Close(a.fd)
}

// acceptEvent accepts the connections that wait at a listening socket.
func (l *loop) acceptEvent(fd int) {
	for _, a := range l.acceptors {
		if a.fd != fd {
			continue
		}
		for range acceptLimit {
			if !l.acceptOne(a) {
				return
			}
		}
	}
}

// acceptOne accepts one connection. It returns false if no other one should be accepted now.
func (l *loop) acceptOne(a *acceptor) bool {
	fd, sa, err := unix.Accept4(a.fd, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
	switch err {
	case nil:
	case unix.EINTR, unix.ECONNABORTED:
		return true
	case unix.EMFILE, unix.ENFILE:
		l.outOfFiles(a)
		return false
	case unix.EAGAIN, unix.EINVAL: // none waits, or the socket was shut down
		return false
	default:
		l.srv.cfg.Logger.Warn("accept", "error", err)
		return false
	}

	if !l.srv.tryAdmit() {
		l.srv.beyondLimit(fd, a.path)
		return true
	}

	// The loop with the fewest connections gets the new one.
	local, _ := unix.Getsockname(fd)
	to := l.all.leastLoaded()
	to.count.Add(1)
	c := l.srv.newConn(&to.turn, fd, sockaddrText(sa, a.path), sockaddrText(local, a.path))
	if to == l {
		l.add(c, nil)
		return true
	}
	if !to.mb.put(task{kind: taskLoop, fn: func() { to.add(c, nil) }}) {
		to.refuseLate(c)
	}
	return true
}

// beyondLimit deals with an accepted socket for which there are too many clients.
func (s *Server) beyondLimit(fd int, path string) {
	if s.cfg.Spare.Clients > 0 {
		f := os.NewFile(uintptr(fd), "")
		defer f.Close()
		if nc, err := net.FileConn(f); err == nil { // nc has a descriptor of its own
			s.screen(nc, path, nil)
			return
		}
	} else {
		defer unix.Close(fd)
	}
	s.rejected.Add(1)
	_, _ = sysWrite(fd, []byte(tooMany)) // an error changes nothing: the connection is closed anyway
}

// leastLoaded returns the loop with the fewest connections.
func (e *events) leastLoaded() *loop {
	best := e.loops[0]
	for _, l := range e.loops[1:] {
		if l.count.Load() < best.count.Load() {
			best = l
		}
	}
	return best
}

// outOfFiles rejects one waiting client when the process has no descriptor left. Otherwise the
// client would wait for ever, and the loop would be called for it again and again. The spare
// descriptor makes the accept possible.
func (l *loop) outOfFiles(a *acceptor) {
	l.srv.cfg.Logger.Warn("accept: out of file descriptors")
	if l.all.spare == nil {
		return
	}
	l.all.spare.Close()
	if fd, _, err := unix.Accept4(a.fd, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC); err == nil {
		unix.Close(fd)
		l.srv.rejected.Add(1)
	}
	l.all.spare, _ = os.Open(os.DevNull)
}
