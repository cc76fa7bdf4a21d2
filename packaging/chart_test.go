package packaging

import (
	"bytes"
	"cmp"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

const production = "--values=chart/examples/production.yaml"

// helm runs Helm, and returns its standard output and its error output. Without Helm the test is
// skipped, or fails in CI.
func helm(t *testing.T, args ...string) (out, complaints string, err error) {
	t.Helper()
	tier.Long(t)
	program := filepath.Join(cmp.Or(os.Getenv("TESTKIT_PEERS"), "/opt/peers"), "helm/bin/helm")
	if _, err := os.Stat(program); err != nil {
		if program, err = exec.LookPath("helm"); err != nil && os.Getenv("CI") == "" {
			t.Skip("helm is not installed")
		}
	}
	var stderr bytes.Buffer
	cmd := exec.Command(cmp.Or(program, "helm"), args...)
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	return string(stdout), stderr.String(), err
}

// render returns the objects of a release called shop.
func render(t *testing.T, args ...string) string {
	t.Helper()
	out, complaints, err := helm(t, append([]string{"template", "shop", "chart"}, args...)...)
	if err != nil {
		t.Fatalf("helm template %q: %v\n%s", args, err, complaints)
	}
	return out
}

func TestChartLint(t *testing.T) {
	for _, args := range [][]string{
		{"--set=auth.aclUsers.default.password=x"}, {production}, {production, "--set=cluster.enabled=true"},
	} {
		if out, complaints, err := helm(t, append([]string{"lint", "--strict", "chart"}, args...)...); err != nil {
			t.Errorf("helm lint %q: %v\n%s%s", args, err, out, complaints)
		}
	}
}

// The files for kubectl are made from the chart. REWRITE=1 makes them again.
func TestFilesComeFromTheChart(t *testing.T) {
	for example, name := range map[string]string{
		"server": "kubernetes.yaml", "group": "kubernetes-group.yaml", "relay": "kubernetes-relay.yaml",
	} {
		values := "chart/examples/" + example + ".yaml"
		head := regexp.MustCompile(`^(#.*\n)+`).FindString(readFile(t, values))
		body := regexp.MustCompile(`(?m)^(# Source: .*| *)\n`).ReplaceAllString(render(t, "--values", values), "")
		want := head + "# Generated from " + values + ": REWRITE=1 go test ./packaging -run Chart\n" +
			strings.TrimPrefix(body, "---\n")
		if os.Getenv("REWRITE") != "" {
			if err := os.WriteFile(name, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if readFile(t, name) != want {
			t.Errorf("%s differs from the chart: run REWRITE=1 go test ./packaging -run Chart", name)
		}
	}
}

func TestChartRefusesWrongValues(t *testing.T) {
	for value, want := range map[string]string{
		"auth.usersExistingSecret=":             "auth.aclUsers.app.password",
		"replicas=3":                            "replicas",
		"replica.replicas=1":                    "minimum",
		"tls.existingSecret=":                   "tls.existingSecret",
		"relays.audit.storage=":                 "set its storage",
		"relays.audit.user=nobody":              "no user nobody",
		"cluster.groups={g1,G_2}":               "G_2",
		"auth.aclUsers.app.password=with space": "password",
		"resources.limits.memory=64Mi":          "at least 128Mi",
		"resources.limits.memory=4GB":           "unknown unit",
		"env.POD=x":                             "env.POD",

		"dataStorage.persistentVolumeClaimName=old":                     "single server",
		"relays.a.to=kafka://k?topic=a,relays.b.to=kafka://u@k?topic=b": "relays.a and relays.b",
	} {
		_, complaints, err := helm(t, "template", "shop", "chart", production, "--set", value)
		if err == nil || !strings.Contains(complaints, want) {
			t.Errorf("--set %s: %v\n%s", value, err, complaints)
		}
	}
}

// All pods of a cluster name the first group's pods as founders. A user's text arrives as it is.
func TestChartOfCluster(t *testing.T) {
	pods := podsOf(t, render(t, production, "--set=cluster.enabled=true", "--set=env.KEVY_LOGFILE=/data/$(POD)$$"))
	groups := map[string]int{}
	for _, pod := range pods {
		if pod.relay {
			continue
		}
		cfg, err := config.Load(nil, pod.env, io.Discard)
		if err != nil {
			t.Fatalf("%s: %v", pod.host, err)
		}
		groups[cfg.ClusterGroup]++
		if cfg.Founders()[2].Host != "shop-g1-2.shop-g1-nodes.shop.svc" || cfg.ClusterAnnounceHostname != pod.host ||
			cfg.LogFile != "/data/$(POD)$$" || len(cfg.Users) != 2 {
			t.Errorf("%s has the settings %q", pod.host, pod.env)
		}
	}
	if groups["g1"] != 3 || groups["g2"] != 3 {
		t.Errorf("pods by group: %v", groups)
	}
}

// The group has TLS, users, an archive and a relay.
func TestChartOfGroup(t *testing.T) {
	failOver(t, podsOf(t, render(t, production, "--set=archive.url=file://"+t.TempDir())))
}
