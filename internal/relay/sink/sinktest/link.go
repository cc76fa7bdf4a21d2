package sinktest

import (
	"net"
	"sync"
	"testing"
)

// Link is a TCP proxy between a sink and its server. It cuts connections, loses replies, and holds
// requests back. It knows no protocol: a request or a reply is what one read returns.
type Link struct {
	Addr string // host:port, for the sink's URL

	mu    sync.Mutex
	pipes map[*pipe]bool
	down  bool
	fault *fault
}

// pipe is one connection through a link.
type pipe struct {
	client, server net.Conn
	held           <-chan struct{} // if not nil, requests wait until it is closed; under Link.mu
	ended          chan struct{}   // closed when the server's side has ended
}

// fault is a failure that waits for its turn.
type fault struct {
	onReply bool
	skip    int           // replies, or halves of requests, that still pass
	struck  chan struct{} // closed when the turn has come
	release chan struct{} // closed to let held requests pass
	pipes   []*pipe       // that are held
}

// NewLink returns a link to the server at a loopback address. It ends with the test.
func NewLink(t testing.TB, server string) *Link {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := &Link{Addr: listener.Addr().String(), pipes: map[*pipe]bool{}}
	t.Cleanup(func() { _ = listener.Close(); l.SetDown(true) })

	// Closing the listener ends this goroutine.
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go l.serve(client, server)
		}
	}()
	return l
}

// Cut closes all connections.
func (l *Link) Cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cutLocked()
}

// SetDown closes all connections. While the link is down, it also closes each new one.
func (l *Link) SetDown(down bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = down
	l.cutLocked()
}

func (l *Link) cutLocked() {
	for p := range l.pipes {
		_, _ = p.client.Close(), p.server.Close()
	}
}

// serve connects a client to the server, until the server's side ends.
func (l *Link) serve(client net.Conn, addr string) {
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer server.Close()
	p := &pipe{client: client, server: server, ended: make(chan struct{})}
	defer close(p.ended)

	// The pipe is registered under the same lock that reads down, so SetDown can't miss it.
	l.mu.Lock()
	down := l.down
	l.pipes[p] = true
	l.mu.Unlock()
	if !down {
		go l.passRequests(p)
		l.passReplies(p)
	}
	l.mu.Lock()
	delete(l.pipes, p)
	l.mu.Unlock()
}

// passRequests delivers all that the client has sent, also after the client has gone.
func (l *Link) passRequests(p *pipe) {
	defer func() { _ = p.server.(*net.TCPConn).CloseWrite() }()
	buf := make([]byte, 256<<10)
	for {
		n, err := p.client.Read(buf)

		// While a fault waits, a request passes in halves, so that it can be held in its middle.
		for rest := buf[:n]; len(rest) > 0; {
			size, held := l.admit(p, len(rest), n)
			if held != nil {
				<-held
			}
			if _, err := p.server.Write(rest[:size]); err != nil {
				return
			}
			rest = rest[size:]
		}
		if err != nil {
			return
		}
	}
}

// admit says how many of the bytes that are left of a request pass next, and what they wait for.
func (l *Link) admit(p *pipe, left, whole int) (size int, held <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.fault
	if f == nil || f.onReply {
		return left, p.held
	}

	// Until its turn the fault counts halves of requests.
	f.skip--
	if f.skip >= 0 {
		return min(left, (whole+1)/2), p.held
	}

	// The turn has come. All connections are held, because a commit may use several.
	for open := range l.pipes {
		open.held = f.release
		f.pipes = append(f.pipes, open)
	}
	l.fault = nil
	close(f.struck)
	return left, p.held
}

func (l *Link) passReplies(p *pipe) {
	buf := make([]byte, 64<<10)
	for {
		n, err := p.server.Read(buf)
		if n > 0 && !l.losesReply() {
			_, _ = p.client.Write(buf[:n]) // if the client has gone, the server still finishes
		}
		if err != nil {
			return
		}
	}
}

func (l *Link) losesReply() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.fault
	if f == nil || !f.onReply {
		return false
	}
	f.skip--
	if f.skip >= 0 {
		return false
	}
	l.fault = nil
	l.cutLocked()
	close(f.struck)
	return true
}

// loseReply lets skip replies pass, and cuts all connections in place of the next.
func (l *Link) loseReply(skip int) *fault { return l.arm(&fault{onReply: true, skip: skip}) }

// holdRequest lets skip halves of requests pass. Then the connections that exist deliver no more
// requests until the fault's release. New connections work.
func (l *Link) holdRequest(skip int) *fault { return l.arm(&fault{skip: skip}) }

func (l *Link) arm(f *fault) *fault {
	l.mu.Lock()
	defer l.mu.Unlock()
	f.struck, f.release = make(chan struct{}), make(chan struct{})
	l.fault = f
	return f
}

// disarm removes the fault if it still waits, and reports whether it has struck.
func (l *Link) disarm(f *fault) (struck bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	struck = l.fault != f
	l.fault = nil
	return struck
}
