package rights

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func checkPeak(t *testing.T, s *proc.Server, limitMB int) {
	t.Helper()
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.Pid()))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kb int
	fmt.Sscan(rest, &kb)
	if t.Logf("peak: %d MB of %d", kb>>10, limitMB); kb == 0 || kb>>10 > limitMB {
		t.Fail()
	}
}

// TestQuestionsShareABudget lets 100 clients ask at once for all keys of an earlier state.
func TestQuestionsShareABudget(t *testing.T) {
	tier.NoRace(t, "it measures memory")
	tier.Full(t)
	const keys, maxMemory = 80_000, 100
	s, admin := serve(t, "--maxmemory", fmt.Sprint(maxMemory, "mb"))
	for from := 0; from < keys; from += 1000 {
		admin.Do("EVAL", "for i = 1, 1000 do redis.call('SET', 'app:'..ARGV[1]+i, ('x'):rep(1000)) end",
			"0", fmt.Sprint(from))
	}
	admin.Save()
	admin.Lines("DEL app:1")

	var clients sync.WaitGroup
	for i := range 100 {
		question := [][2]string{
			{"SCAN 0 MATCH app:*", "app:"}, {"DBSIZE", "80000"}, {"PREFIX.STATS app:", "80000"}, {"STRLEN app:1", "1000"},
		}[i%4]
		c := wire.DialT(t, s.Addr)
		c.Timeout = 10 * time.Minute
		clients.Go(func() {
			reply, err := c.Do(strings.Fields("PAST.AT before:DEL " + question[0])...)
			has(t, fmt.Sprint(reply.Flat(), err), question[1])
		})
	}
	clients.Wait()
	checkPeak(t, s, maxMemory*9/4+75)
}

func TestUnfinishedHTTPRequests(t *testing.T) {
	tier.NoRace(t, "it measures memory")
	login := "POST /login HTTP/1.1\r\nHost: localhost\r\nKevy-Console: 1\r\nContent-Length: 1000000\r\n\r\n" +
		`{"user":"` + strings.Repeat("x", 900_000)
	for _, c := range []struct {
		flag, path, request string
		clients             int
	}{{"--metrics-port", "/metrics", "GET /metrics HTTP/1.1\r\n", 600}, {"--console-port", "/", login, 300}} {
		t.Run(c.flag, func(t *testing.T) {
			port := freePort(t)
			s, admin := serve(t, c.flag, port)
			if err := unix.Prlimit(s.Pid(), unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 512, Max: 512}, nil); err != nil {
				t.Fatal(err)
			}
			for range c.clients {
				nc, err := net.Dial("tcp", "127.0.0.1:"+port)
				if err != nil {
					t.Fatal(err)
				}
				defer nc.Close()
				nc.Write([]byte(c.request)) // the server may have closed it
			}

			// The port accepts in order, so it has seen all the others when it answers this one.
			reply, err := http.Get("http://127.0.0.1:" + port + c.path)
			if err != nil || reply.StatusCode != http.StatusOK {
				t.Fatal(reply, err)
			}
			reply.Body.Close()
			admin.Lines("SET k v", "SAVE")
			lacks(t, s.Log(), "too many open files")
			checkPeak(t, s, 96)
		})
	}
}
