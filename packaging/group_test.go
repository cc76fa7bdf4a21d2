package packaging

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

func composeGroup(t *testing.T) (nodes []container) {
	type file struct {
		Services map[string]struct {
			Environment map[string]string
			Ports       []string
		}
	}
	for host, s := range documents[file](t, readFile(t, "compose-group.yaml"))[0].Services {
		c := container{host: host, ports: []int{0}}
		if _, err := fmt.Sscanf(s.Ports[0], "127.0.0.1:%d:%d", new(int), &c.ports[0]); err != nil {
			t.Fatal(err)
		}
		for name, value := range s.Environment {
			c.env = append(c.env, name+"="+value) // the password is the text that Compose would replace
		}
		nodes = append(nodes, c)
	}
	return nodes
}

// TestGroupSettings checks that each container is a founder under the name that its platform gives
// it, and that the files lead clients to ports that are open.
func TestGroupSettings(t *testing.T) {
	for _, nodes := range [][]container{composeGroup(t), podsOf(t, readFile(t, "kubernetes-group.yaml"))} {
		if len(nodes) != 3 {
			t.Fatalf("%d containers", len(nodes))
		}
		for _, c := range nodes {
			cfg, err := config.Load(nil, c.env, io.Discard)
			if err != nil {
				t.Fatalf("%s: %v", c.host, err)
			}
			listed := false
			for _, f := range cfg.Founders() {
				listed = listed || f.Host == c.host
			}
			if !listed || len(cfg.Founders()) != 3 || cfg.ClusterAnnounceHostname != c.host || cfg.RequirePass == "" {
				t.Errorf("%s has the settings %q", c.host, c.env)
			}
			for _, port := range c.ports {
				if p := cfg.Ports(); port != p.Port && port != p.Primary && port != p.Sentinel {
					t.Errorf("%s does not open port %d", c.host, port)
				}
			}
		}
	}
}

func TestKubernetesGroup(t *testing.T) {
	tier.Long(t)
	failOver(t, podsOf(t, readFile(t, "kubernetes-group.yaml")))
}

// machine runs pods as processes. Ports on this machine stand for the names of the pods.
type machine struct {
	t     *testing.T
	kevy  string
	data  string            // the relay's volume
	ports []int             // of the servers
	local *strings.Replacer // from the names and paths in pods to those on this machine
}

func newMachine(t *testing.T, servers []container) *machine {
	kevy, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	m := &machine{t: t, kevy: kevy, data: t.TempDir()}
	cert, key := proc.Certificate(t)
	archiveKey := t.TempDir() + "/key"
	if code, _, complaint := proc.Run(t, "archive", "keygen", archiveKey); code != 0 {
		t.Fatal(complaint)
	}
	pairs := []string{
		"/archive-key/key", archiveKey,
		"/tls/server.crt", cert, "/tls/ca.crt", cert, "/tls/server.key", key, "/data/", m.data + "/",
		"KEVY_METRICS_PORT=9121", "KEVY_METRICS_PORT=0",
		"KEVY_RELAY_METRICS_ADDR=:9122", fmt.Sprint("KEVY_RELAY_METRICS_ADDR=", group.ReservePort(t)),
	}
	var service []string
	for _, c := range servers {
		port := group.ReservePort(t)
		m.ports, service = append(m.ports, port), append(service, fmt.Sprint("rediss://127.0.0.1:", port))
		pairs = append(pairs, "HOSTNAME="+c.host, "HOSTNAME=localhost", c.host, fmt.Sprint("localhost:", port))
	}
	m.local = strings.NewReplacer(append(pairs, "rediss://shop:6379", strings.Join(service, "\n"))...)
	return m
}

// command returns kevy with a pod's environment.
func (m *machine) command(pod container, args ...string) *exec.Cmd {
	cmd := exec.Command(m.kevy, args...)
	for _, v := range pod.env {
		cmd.Env = append(cmd.Env, m.local.Replace(v))
	}
	return cmd
}

// start starts a pod's process, and returns a function that kills it.
func (m *machine) start(pod container, flags ...string) (kill func()) {
	cmd := m.command(pod, append(slices.Clone(pod.args), flags...)...)
	cmd.Stderr = m.t.Output()
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	kill = sync.OnceFunc(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	m.t.Cleanup(kill)
	return kill
}

// awaitReady runs a pod's readiness probe until it succeeds.
func (m *machine) awaitReady(pod container, port int) {
	wait.NoError(m.t, pod.host+" is ready", func() error {
		out, err := m.command(pod, append(slices.Clone(pod.ready), "--addr", fmt.Sprint("127.0.0.1:", port))...).
			CombinedOutput()
		if err != nil {
			time.Sleep(200 * time.Millisecond) // each try is a process
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// failOver starts a group of three pods and its relays, and kills the primary. The other pods must
// become ready again, have the last write, and take the next one.
func failOver(t *testing.T, pods []container) {
	servers := slices.DeleteFunc(slices.Clone(pods), func(c container) bool { return c.relay })
	m, secure := newMachine(t, servers), slices.Contains(servers[0].env, "KEVY_TLS_PORT=6379")
	portFlag, login := "--port", []string{"AUTH", "secret-password"}
	if secure {
		portFlag, login = "--tls-port", []string{"AUTH", "app", "secret-app"}
	}
	var kills []func()
	for i, pod := range servers {
		kills = append(kills, m.start(pod, portFlag, strconv.Itoa(m.ports[i]), "--dir", t.TempDir()))
	}
	for i, pod := range servers {
		m.awaitReady(pod, m.ports[i])
	}
	for _, pod := range pods {
		if pod.relay {
			m.start(pod, "--copy")
		}
	}

	// Only the primary takes a write on its ordinary port.
	write := func(key string) (primary int) {
		wait.NoError(t, "a pod takes "+key, func() (err error) {
			for primary = range servers {
				if _, err = ask(m.ports[primary], secure, login, "SET", key, "v"); err == nil {
					break
				}
			}
			return err
		})
		return primary
	}
	first := write("app:before")
	kills[first]()
	next := write("app:after")
	if got, err := ask(m.ports[next], secure, login, "GET", "app:before"); got != "v" {
		t.Errorf("after the failover: %q, %v", got, err)
	}
	m.awaitReady(servers[next], m.ports[next])
	if len(pods) > len(servers) {
		wait.For(t, "the relay has both writes", func() bool {
			lines, _ := os.ReadFile(filepath.Join(m.data, "changes.jsonl"))
			return bytes.Contains(lines, []byte("app:before")) && bytes.Contains(lines, []byte("app:after"))
		})
	}
}

// ask runs a command on a new connection, and returns the reply as a text.
func ask(port int, secure bool, login []string, command ...string) (string, error) {
	nc, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return "", err
	}
	if secure {
		nc = tls.Client(nc, &tls.Config{InsecureSkipVerify: true}) // the probe has checked the certificate
	}
	c := wire.NewConn(nc)
	defer c.Close()
	if _, err := c.Must(login...); err != nil {
		return "", err
	}
	r, err := c.Must(command...)
	return r.Text(), err
}
