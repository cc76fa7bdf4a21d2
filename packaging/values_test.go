package packaging

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// valuesOf returns each value that the pods have for a variable.
func valuesOf(pods []container, name string) (values []string) {
	for _, pod := range pods {
		for _, entry := range pod.env {
			if value, ok := strings.CutPrefix(entry, name+"="); ok {
				values = append(values, value)
			}
		}
	}
	return values
}

// Each variable occurs once in a container, or Kubernetes refuses the upgrade.
func TestChartVariables(t *testing.T) {
	const brokers = "relays.a.to=kafka://k?topic=a,relays.b.to=kafka://k?topic=b"
	for _, c := range []struct{ values, variable, want string }{
		{"enabled=true", "KEVY_MAXMEMORY", "2800mb"}, // as a parent chart passes it
		{"resources.limits.memory=256Mi", "KEVY_MAXMEMORY", "80mb"},
		{"resources.limits.memory=1.5Gi", "KEVY_MAXMEMORY", "649mb"},
		{"resources.limits.memory=1G", "KEVY_MAXMEMORY", "390mb"},
		{"resources.limits.memory=268435456", "KEVY_MAXMEMORY", "80mb"},
		{"resources.limits=null,resources.requests.memory=256Mi", "KEVY_MAXMEMORY", "2800mb"},
		{"resources.limits.memory=100Mi,maxmemory=10mb", "KEVY_MAXMEMORY", "10mb"},
		{"env.KEVY_TLS_AUTH_CLIENTS=optional", "KEVY_TLS_AUTH_CLIENTS", "optional"},
		{"relays.audit.env.KEVY_RELAY_FROM_PASSWORD=x", "KEVY_RELAY_FROM_PASSWORD", "x"},
		{brokers + ",relays.b.name=second", "KEVY_RELAY_NAME", "second"},
	} {
		pods := podsOf(t, render(t, production, "--set=replica.enabled=false", "--set", c.values))
		if got := valuesOf(pods, c.variable); !slices.Equal(got, []string{c.want}) {
			t.Errorf("--set %s: %s is %q, want %s", c.values, c.variable, got, c.want)
		}
	}
}

func TestChartWithAnArchiveKey(t *testing.T) {
	manifests := render(t, production)
	if got := valuesOf(podsOf(t, manifests), "KEVY_ARCHIVE_KEY_FILE"); !slices.Contains(got, "/archive-key/key") {
		t.Errorf("the key files are %q", got)
	}
}

func TestChartWithSecretsThatEndInANewline(t *testing.T) {
	pods := podsOf(t, render(t, production))
	users := regexp.MustCompile(`secret-\w+`).ReplaceAllString(valuesOf(pods, "KEVY_USER")[0], "$0\r\n")
	cfg, err := config.Load(nil, []string{"KEVY_USER=" + users}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if len(cfg.Users) != 2 || !slices.Contains(cfg.Users[0].Words, ">secret-app") {
		t.Errorf("the users are %q", cfg.Users)
	}
}

func TestChartWithAnExistingClaim(t *testing.T) {
	objects := render(t, production, "--set=replica.enabled=false,dataStorage.persistentVolumeClaimName=old",
		"--set=extraInitContainers[0].name=restored")
	if !strings.Contains(objects, `{claimName: "old"}`) || strings.Contains(objects, "volumeClaimTemplates") ||
		!strings.Contains(objects, "name: restored") {
		t.Error(objects)
	}
}

// The relay's user needs more permissions in a cluster.
func TestChartOfClusterFeedsItsRelay(t *testing.T) {
	tier.Full(t)
	failOver(t, podsOf(t, render(t, production, "--set=cluster.enabled=true,cluster.groups={g1},archive.url=")))
}

func TestChartKeepsRequestsWithinLimits(t *testing.T) {
	for values, want := range map[string]string{
		"resources.limits.memory=1Gi": `requests: cpu: "1" memory: 1Gi`,
		"resources.limits.cpu=500m":   `requests: cpu: 500m memory: 4Gi`,
		"resources.limits.memory=8G":  `requests: cpu: "1" memory: 4Gi`,
		"resources.limits=null":       `requests: cpu: "1" memory: 4Gi`,
	} {
		objects := render(t, production, "--set="+values)
		if !strings.Contains(strings.Join(strings.Fields(objects), " "), want) {
			t.Errorf("%s: want %s in\n%s", values, want, objects)
		}
	}
}
