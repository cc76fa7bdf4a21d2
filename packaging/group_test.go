package packaging

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

// container is one node in a file of this directory.
type container struct {
	host  string   // by which the other containers reach it
	env   []string // NAME=value
	ports []int    // that the file leads clients to
	ready []string // the arguments of its readiness probe
}

// documents decodes all YAML documents of a file.
func documents[T any](t *testing.T, name string) (all []T) {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	for d := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var v T
		if err := d.Decode(&v); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		all = append(all, v)
	}
}

func composeGroup(t *testing.T) (nodes []container) {
	type file struct {
		Services map[string]struct {
			Environment map[string]string
			Ports       []string
		}
	}
	for host, s := range documents[file](t, "compose-group.yaml")[0].Services {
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

// kubernetesObject has the fields of a StatefulSet that decide what kevy gets.
type kubernetesObject struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		ServiceName string `yaml:"serviceName"`
		Replicas    int
		Template    struct {
			Spec struct {
				Containers []struct {
					Env   []struct{ Name, Value string }
					Ports []struct {
						Port int `yaml:"containerPort"`
					}
					Probe struct{ Exec struct{ Command []string } } `yaml:"readinessProbe"`
				}
			}
		}
	}
}

func kubernetesGroup(t *testing.T) (nodes []container) {
	for _, set := range documents[kubernetesObject](t, "kubernetes-group.yaml") {
		for i := range set.Spec.Replicas {
			spec, pod := set.Spec.Template.Spec.Containers[0], fmt.Sprint(set.Metadata.Name, "-", i)
			c := container{host: pod + "." + set.Spec.ServiceName + ".shop.svc", ready: spec.Probe.Exec.Command[1:]}
			for _, p := range spec.Ports {
				c.ports = append(c.ports, p.Port)
			}

			// Kubernetes fills in these values, and replaces $(NAME) by an earlier variable.
			filled := map[string]string{"POD": pod, "NAMESPACE": "shop", "KEVY_REQUIREPASS": "secret"}
			var earlier []string
			for _, v := range spec.Env {
				value := filled[v.Name] + strings.NewReplacer(earlier...).Replace(v.Value)
				earlier = append(earlier, "$("+v.Name+")", value)
				c.env = append(c.env, v.Name+"="+value)
			}
			nodes = append(nodes, c)
		}
	}
	return nodes
}

// TestGroupSettings checks that each container is a founder under the name that its platform gives
// it, and that the files lead clients to ports that are open.
func TestGroupSettings(t *testing.T) {
	for _, nodes := range [][]container{composeGroup(t), kubernetesGroup(t)} {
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

// TestKubernetesGroup starts three servers with the environments of the pods, and runs the
// readiness probe. Ports on this machine stand for the names of the pods.
func TestKubernetesGroup(t *testing.T) {
	tier.Long(t)
	kevy, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	pods := kubernetesGroup(t)
	var addrs, names []string
	for i, c := range pods {
		addrs = append(addrs, fmt.Sprint("localhost:", group.ReservePort(t)))
		names = append(names, "HOSTNAME="+c.host, "HOSTNAME=localhost", c.host, addrs[i])
	}
	command := func(i int, args ...string) *exec.Cmd {
		cmd := exec.Command(kevy, args...)
		for _, v := range pods[i].env {
			cmd.Env = append(cmd.Env, strings.NewReplacer(names...).Replace(v))
		}
		return cmd
	}

	for i, addr := range addrs {
		server := command(i, "--port", strings.TrimPrefix(addr, "localhost:"), "--dir", t.TempDir())
		server.Stderr = t.Output()
		if err := server.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = server.Process.Kill(), server.Wait() })
	}

	end := time.Now().Add(group.Patience)
	for i, addr := range addrs {
		for {
			out, err := command(i, append(pods[i].ready, "--addr", addr)...).CombinedOutput()
			if err == nil {
				break
			}
			if time.Now().After(end) {
				t.Fatalf("%s is not ready: %v\n%s", pods[i].host, err, out)
			}
			time.Sleep(200 * time.Millisecond)
		}
	}
}
