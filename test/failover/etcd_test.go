package failover

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

// etcd is an external etcd of one member. The nodes reach it through a proxy, which can delay one
// request beyond the life of its connection.
type etcd struct {
	t       testing.TB
	host    proc.Host
	port    int // of the proxy; etcd has the next two, on its host's loopback address
	dir     string
	flags   []string // for the next start
	process *process
	trap    atomic.Pointer[trap]
}

// trap catches the first request to etcd that matches.
type trap struct {
	matches func(request []byte) bool
	sprung  func()        // runs before the sender learns that its request has failed
	release chan struct{} // close it to deliver the request
	caught  atomic.Bool
	replied atomic.Bool // etcd has sent something after the delivery
}

func etcdBinary(t testing.TB) string {
	t.Helper()
	peers := cmp.Or(os.Getenv("TESTKIT_PEERS"), "/opt/peers")
	for _, name := range []string{filepath.Join(peers, "etcd/bin/etcd"), "etcd"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	const missing = "etcd is not installed: STEPS=failover bash .ci/run installs it"
	if os.Getenv("CI") != "" {
		t.Fatal(missing)
	}
	t.Skip(missing)
	return ""
}

func startEtcd(t testing.TB, host proc.Host, port int) *etcd {
	t.Helper()
	e := &etcd{t: t, host: host, port: port, dir: filepath.Join(t.TempDir(), "etcd")}
	e.start()

	var l net.Listener
	must(t, host.Do(func() (err error) { l, err = net.Listen("tcp", e.addr()); return err }))
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go e.serve(client)
		}
	}()
	return e
}

func (e *etcd) addr() string { return net.JoinHostPort(e.host.IP(), strconv.Itoa(e.port)) }

func (e *etcd) url() string { return "http://" + e.addr() }

// localAddr returns the address of etcd's port for clients (1) or for peers (2).
func (e *etcd) localAddr(offset int) string { return "127.0.0.1:" + strconv.Itoa(e.port+offset) }

func (e *etcd) start() {
	e.t.Helper()
	peer := "http://" + e.localAddr(2)
	e.process = startProcess(e.t, e.host, etcdBinary(e.t), append([]string{
		"--data-dir", e.dir, "--logger", "zap", "--log-level", "error",
		"--listen-client-urls", "http://" + e.localAddr(1), "--advertise-client-urls", e.url(),
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default=" + peer,
	}, e.flags...)...)
}

// control runs etcdctl, and returns what it has printed.
func (e *etcd) control(input string, args ...string) string {
	cmd := exec.Command(filepath.Join(filepath.Dir(etcdBinary(e.t)), "etcdctl"), args...)
	cmd.Stdin, cmd.Env = strings.NewReader(input), []string{"ETCDCTL_ENDPOINTS=" + e.localAddr(1)}
	var output []byte
	if err := e.host.Do(func() (err error) { output, err = cmd.CombinedOutput(); return err }); err != nil {
		return fmt.Sprintf("%s%v", output, err)
	}
	return string(output)
}

func (e *etcd) stop() { e.process.kill() }

// serve passes one connection on to etcd.
func (e *etcd) serve(client net.Conn) {
	defer client.Close()
	var server net.Conn
	if e.host.Do(func() (err error) { server, err = net.Dial("tcp", e.localAddr(1)); return err }) != nil {
		return
	}
	defer server.Close()

	var replies sync.WaitGroup
	var delivered atomic.Pointer[trap]
	replies.Go(func() {
		defer client.Close()
		_, _ = io.Copy(writerFunc(func(reply []byte) {
			if trap := delivered.Load(); trap != nil {
				trap.replied.Store(true)
			}
			_, _ = client.Write(reply) // the client of a caught request is gone
		}), server)
	})

	buf := make([]byte, 64<<10)
	for {
		n, err := client.Read(buf)
		if err != nil {
			return
		}
		if trap := e.trap.Load(); trap != nil && trap.matches(buf[:n]) && trap.caught.CompareAndSwap(false, true) {
			trap.sprung()
			_ = client.Close()
			<-trap.release
			delivered.Store(trap)
			_, _ = server.Write(buf[:n])
			replies.Wait() // closing the connection would cancel the request
			return
		}
		_, _ = server.Write(buf[:n]) // after an error the replies end too
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}
