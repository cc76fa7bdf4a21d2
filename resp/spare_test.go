package resp

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"testing"
	"time"
)

// pong answers every command with +PONG.
type pong struct{}

func (pong) Opened(*Conn)                {}
func (pong) Command(c *Conn, _ [][]byte) { c.W.Simple("PONG") }
func (pong) EndTurn([]*Conn)             {}
func (pong) Closed(*Conn, error)         {}

func TestSpareConnections(t *testing.T) {
	for _, portable := range []bool{false, true} {
		spare := SpareOptions{
			Clients: 2, Patience: time.Minute,
			Admits: func(first []byte) bool { return bytes.HasPrefix(first, []byte("TOOL")) },
		}
		s, err := NewServer(pong{}, Config{MaxClients: 1, Spare: spare, Portable: portable})
		if err != nil {
			t.Fatal(err)
		}
		addr, err := s.Listen("tcp", "127.0.0.1:0", ListenOptions{})
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = s.Serve() }()
		t.Cleanup(func() { _ = s.Shutdown(context.Background()) })

		ask := func(request, want string) net.Conn {
			t.Helper()
			nc, err := net.Dial("tcp", addr.String())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { nc.Close() })
			_ = nc.SetDeadline(time.Now().Add(time.Minute))
			_, _ = io.WriteString(nc, request)
			if got, err := bufio.NewReader(nc).ReadString('\n'); got != want {
				t.Fatalf("portable %v: %q: %q, %v", portable, request, got, err)
			}
			return nc
		}
		ask("PING\r\n", "+PONG\r\n")
		ask("PING\r\n", tooMany)

		// A third tool displaces another one. Clients stay out all the same.
		closed := make(chan error, 3)
		for range 3 {
			nc := ask("TOOL\r\n", "+PONG\r\n")
			go func() {
				_, err := nc.Read(make([]byte, 1))
				closed <- err
			}()
		}
		if err := <-closed; isTimeout(err) {
			t.Errorf("portable %v: no tool was displaced", portable)
		}
		ask("PING\r\n", tooMany)
		if got := s.Stats().Rejected; got != 2 {
			t.Errorf("portable %v: %d rejected connections", portable, got)
		}
	}
}
