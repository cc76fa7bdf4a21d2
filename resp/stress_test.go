package resp

import (
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

// TestAnnouncements lets 1,000 clients announce 512 MiB each. The memory must not grow, and other
// clients must be served.
func TestAnnouncements(t *testing.T) {
	onBoth(t, Config{}, func(t *testing.T, s *testServer) {
		other := s.dial(t)
		other.send("PING\r\n")
		other.want("+PONG\r\n")
		const n = 1000
		conns := make([]*client, n)
		for i := range conns {
			conns[i] = s.dial(t)
		}
		wait.For(t, "connected", func() bool { return s.Stats().Clients == n+1 })
		before := heap()
		for _, c := range conns {
			c.send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$536870912\r\nx")
		}
		wait.For(t, "received", func() bool {
			var mu sync.Mutex
			got := 0
			s.Do(func(conns []*Conn) {
				mu.Lock()
				defer mu.Unlock()
				for _, c := range conns {
					if _, used, _ := c.QueryBuffer(); used > 0 {
						got++
					}
				}
			})
			return got == n
		})
		if grown := heap() - before; grown > 8<<20 {
			t.Errorf("the heap grew by %d bytes", grown)
		}
		other.send("PING\r\n")
		other.want("+PONG\r\n")
	})
}

func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestIdleConnectionsHoldNothing checks that idle connections return their buffers.
func TestIdleConnectionsHoldNothing(t *testing.T) {
	onBoth(t, Config{}, func(t *testing.T, s *testServer) {
		c := s.dial(t)
		c.send("BIG 3000000\r\n" + strings.Repeat("PING\r\n", 1000))
		c.want("$3000000\r\n" + string(make([]byte, 3000000)) + "\r\n" + strings.Repeat("+PONG\r\n", 1000))
		s.Do(func(conns []*Conn) {
			for _, c := range conns {
				if c.rd.Held() != 0 || c.W.Buf != nil || cap(c.out.chunks) > 4 {
					t.Errorf("holds %d bytes of input, %d of output", c.rd.Held(), cap(c.W.Buf))
				}
			}
		})
	})
}

// TestCloseRaces calls Close, Resume and Post from many goroutines while clients connect and
// disconnect.
func TestCloseRaces(t *testing.T) {
	onBoth(t, Config{Loops: 2}, func(t *testing.T, s *testServer) {
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				for range 40 {
					nc, err := net.Dial("tcp", s.addr)
					if err != nil {
						t.Error(err)
						return
					}
					nc.Write([]byte("PING\r\nLATER a\r\nPARK x\r\nPING\r\n*1\r\nx\r\n"))
					s.DoAsync(func(conns []*Conn) {
						for _, c := range conns {
							c.Resume(nil)
							c.Post(func() { c.W.Simple("push") })
							if c.ID()%3 == 0 {
								go c.Close()
							}
						}
					}, nil)
					nc.Close()
				}
			})
		}
		wg.Wait()
		wait.For(t, "all closed", func() bool { return s.Stats().Clients == 0 })
	})
}
