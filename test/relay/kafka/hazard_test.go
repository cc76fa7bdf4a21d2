package kafka_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// upsertRelay runs kevy feed relay from a server with one key into an upsert topic.
type upsertRelay struct {
	*brokers
	t    *testing.T
	args []string
}

func newUpsertRelay(t *testing.T) *upsertRelay {
	t.Parallel()
	b, s := start(t), proc.ForTest(t)
	_, err := wire.DialT(t, s.Addr).Must("SET", "k", "v")
	check(t, err)
	line := fmt.Sprintf("feed relay --emit documents --name %s --from %s --to %s", name, s.Addr, b.url("format=upsert"))
	return &upsertRelay{b, t, strings.Fields(line)}
}

// ends runs the relay with more flags. It must fail with the words of refusal, if there are any.
func (r *upsertRelay) ends(flags, refusal string) {
	r.t.Helper()
	code, out, errs := proc.Run(r.t, slices.Concat(r.args, strings.Fields(flags))...)
	if (code == 0) != (refusal == "") || !strings.Contains(errs, refusal) {
		r.t.Fatalf("%s: exit code %d, want %q:\n%s%s", flags, code, refusal, out, errs)
	}
}

// runs starts the relay, and waits for the key in the topic. shows waits for a line of the metrics.
func (r *upsertRelay) runs() (shows func(line string), stop func() (log string)) {
	kevy, port := proc.KevyAndPort(r.t)
	addr, log := fmt.Sprint("127.0.0.1:", port), new(proc.Output)
	cmd := exec.CommandContext(r.t.Context(), kevy, append(r.args, "--metrics-addr", addr)...)
	cmd.Stderr = log
	check(r.t, cmd.Start())
	wait.For(r.t, "the document", func() bool { return len(r.table(r.t, name)) == 1 })

	shows = func(line string) {
		wait.For(r.t, line, func() bool {
			reply, err := http.Get("http://" + addr + "/metrics")
			if err != nil {
				return false
			}
			defer reply.Body.Close()
			text, _ := io.ReadAll(reply.Body)
			return strings.Contains(string(text), line)
		})
	}
	return shows, func() string {
		cmd.Process.Signal(os.Interrupt)
		cmd.Wait()
		return log.String()
	}
}

func (r *upsertRelay) replaceTopic() {
	check(r.t, r.DeleteTopic(name))
	check(r.t, r.CreateTopic(name, partitions, map[string]string{"cleanup.policy": "compact"}))
}

func TestNewRelayNeedsACompactedTopic(t *testing.T) {
	r := newUpsertRelay(t)
	check(t, r.CreateTopic(name, partitions, nil))
	r.ends("--check", "cleanup.policy=compact")
	r.ends("", "cleanup.policy=compact")
	r.configure(t, name, "cleanup.policy", "compact")
	r.ends("--check", "")
}

func TestUpsertTopicWithUnlimitedRetention(t *testing.T) {
	r := newUpsertRelay(t)
	r.configure(t, name, "retention.ms", "-1")
	r.configure(t, name, "retention.bytes", "1000000")
	r.ends("--check", "through retention")
	r.configure(t, name, "retention.bytes", "-1")
	r.ends("--check", "")
}

// TestUpsertTopicIsSpoiled changes the topic under a running relay, and then follows the advice.
func TestUpsertTopicIsSpoiled(t *testing.T) {
	for warning, c := range map[string]struct{ spoil, mend func(*upsertRelay) }{
		"created again": {(*upsertRelay).replaceTopic, func(*upsertRelay) {}},
		"through retention": {
			func(r *upsertRelay) { r.configure(r.t, name, "cleanup.policy", "compact,delete") },
			func(r *upsertRelay) {
				r.configure(r.t, name, "cleanup.policy", "compact")
				r.ends("--check", "not always compacted")
			},
		},
		"had 3 partitions and has 4": {
			func(r *upsertRelay) {
				client, req := r.client(r.t), kmsg.NewPtrCreatePartitionsRequest()
				defer client.Close()
				req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: partitions + 1}}
				_, err := req.RequestWith(r.t.Context(), client)
				check(r.t, err)
			},
			func(r *upsertRelay) {
				r.ends("--start-over", "delete the topic")
				r.replaceTopic()
			},
		},
	} {
		t.Run(warning, func(t *testing.T) {
			r := newUpsertRelay(t)
			shows, stop := r.runs()
			c.spoil(r)
			r.ends("--check", warning)
			shows(`kevy_relay_sink_incomplete{relay="shop"} 1`)
			if log := stop(); !strings.Contains(log, warning) {
				t.Errorf("no warning:\n%s", log)
			}
			r.ends("--check", warning)

			c.mend(r)
			r.ends("--start-over", "")
			_, stop = r.runs()
			stop()
			r.ends("--check", "")
		})
	}
}
