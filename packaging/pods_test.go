package packaging

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// container is one process that a file of this directory starts.
type container struct {
	host  string   // by which the other containers reach it
	relay bool     // it is no server
	args  []string // of kevy
	env   []string // NAME=value
	ports []int    // that the file leads clients to
	ready []string // the arguments of its readiness probe
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// documents decodes all YAML documents of a text.
func documents[T any](t *testing.T, text string) (all []T) {
	t.Helper()
	for d := yaml.NewDecoder(strings.NewReader(text)); ; {
		var v T
		if err := d.Decode(&v); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		all = append(all, v)
	}
}

// workload has the fields of a StatefulSet or a Deployment that decide what kevy gets.
type workload struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		ServiceName string `yaml:"serviceName"`
		Replicas    int
		Template    struct {
			Spec struct {
				Containers []struct {
					Args  []string
					Env   []variable
					Ports []struct {
						Port int `yaml:"containerPort"`
					}
					Probe struct{ Exec struct{ Command []string } } `yaml:"readinessProbe"`
				}
			}
		}
	}
}

type variable struct {
	Name, Value string
	From        struct {
		Secret struct{ Key string } `yaml:"secretKeyRef"`
		Field  struct {
			Path string `yaml:"fieldPath"`
		} `yaml:"fieldRef"`
	} `yaml:"valueFrom"`
}

// podsOf returns the pods that Kubernetes would start in the namespace shop.
func podsOf(t *testing.T, objects string) (pods []container) {
	t.Helper()
	for _, w := range documents[workload](t, objects) {
		for i := range w.Spec.Replicas {
			spec, pod := w.Spec.Template.Spec.Containers[0], fmt.Sprint(w.Metadata.Name, "-", i)
			c := container{
				host: pod + "." + w.Spec.ServiceName + ".shop.svc", relay: w.Kind == "Deployment",
				args: spec.Args, env: environment(pod, spec.Env),
			}
			if probe := spec.Probe.Exec.Command; len(probe) > 0 {
				c.ready = probe[1:]
			}
			for _, p := range spec.Ports {
				c.ports = append(c.ports, p.Port)
			}
			pods = append(pods, c)
		}
	}
	return pods
}

// reference matches what Kubernetes replaces in a value: $$ by $, and $(NAME) by an earlier value.
var reference = regexp.MustCompile(`\$\$|\$\(\w+\)`)

// environment returns the variables of a pod. A Secret's key K has the value "secret-K".
func environment(pod string, variables []variable) (env []string) {
	fields := map[string]string{"metadata.name": pod, "metadata.namespace": "shop"}
	known := map[string]string{"$$": "$"}
	for _, v := range variables {
		value := fields[v.From.Field.Path] + reference.ReplaceAllStringFunc(v.Value, func(name string) string {
			if value, ok := known[name]; ok {
				return value
			}
			return name
		})
		if key := v.From.Secret.Key; key != "" {
			value = "secret-" + key
		}
		known["$("+v.Name+")"] = value
		env = append(env, v.Name+"="+value)
	}
	return env
}
