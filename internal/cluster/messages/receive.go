package messages

import (
	"bufio"
	"encoding/binary"
	"net"
	"time"
)

// incoming is a connection on which another node sends.
type incoming struct {
	conn net.Conn
	done chan struct{} // closed when nothing more is received
}

// receive serves the connection of another node. far says that the node is in another group.
func (x *Exchange) receive(c net.Conn, far bool) {
	buffer := nearBuffer
	if far {
		buffer = farBuffer
	}
	d := decoder{in: bufio.NewReaderSize(c, buffer)}

	// The first message must name the sender, and come soon. Later ones may take any time: the beats
	// notice a dead connection.
	_ = c.SetReadDeadline(time.Now().Add(silenceTime)) // an error shows in the read
	m, err := d.next()
	if err != nil || m.Kind != hello || c.SetReadDeadline(time.Time{}) != nil {
		return
	}
	node := string(m.Name)

	// The sender waits for the first beat. So the beats begin only after its earlier connection has
	// ended.
	in := &incoming{c, make(chan struct{})}
	defer close(in.done)
	x.replace(node, in)
	defer x.remove(node, in)
	go in.beat()

	// A node of an older version does not number its messages, so from stays nil.
	var from *source
	defer func() { x.backlog.disconnect(from) }()
	for {
		m, err := d.next()
		switch {
		case err != nil:
			return
		case m.Kind == lastNumber:
			number, _ := binary.Uvarint(m.Body)
			from = x.backlog.connect(node, number)
		case m.Kind == confirm:
			_, _ = c.Write([]byte{beatConfirm}) // an error shows in the next read
		case far && m.Kind != Publish: // other groups must not change this node's scripts or users
		case m.Kind == users:
			x.noteUsers(node, m.Body)
		case m.Kind.published() && from != nil:
			x.backlog.mu.Lock()
			x.deliver(from, m)
			x.backlog.mu.Unlock()
		default:
			x.o.Receive(m)
		}
	}
}

// replace makes in the connection of a node. It returns when the one before has ended, so that the
// node's messages keep their order.
func (x *Exchange) replace(node string, in *incoming) {
	x.mu.Lock()
	old := x.incoming[node]
	x.incoming[node] = in
	x.mu.Unlock()
	if old != nil {
		_ = old.conn.Close() // it may be closed already
		<-old.done
	}
}

// remove forgets a connection that has ended.
func (x *Exchange) remove(node string, in *incoming) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.incoming[node] == in {
		delete(x.incoming, node)
	}
}

// beat shows the sender that the connection works, until it ends.
func (in *incoming) beat() {
	for {
		if _, err := in.conn.Write([]byte{beatAlive}); err != nil {
			_ = in.conn.Close() // ends the read
			return
		}
		select {
		case <-time.After(beatTime):
		case <-in.done:
			return
		}
	}
}
