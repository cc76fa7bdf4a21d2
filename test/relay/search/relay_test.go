package search

import (
	"flag"
	"fmt"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	relaytest "github.com/kevydb/kevy/test/relay"
)

func TestFaults(t *testing.T) { relaytest.Faults(t, system) }

func TestKill(t *testing.T) {
	// OpenSearch indexes slowly, so the short form makes fewer changes than for other sinks.
	if changes := flag.Lookup("kill.changes").Value; changes.String() == flag.Lookup("kill.changes").DefValue {
		_ = changes.Set("3000") // a valid number
	}
	relaytest.Kill(t, system, relaytest.Mode{Emit: sink.Documents})
}

// A snapshot that is restored under another name brings the relay's alias along.
func TestRestoredCopy(t *testing.T) {
	for _, command := range []string{"SET a 2", "FLUSHALL"} {
		t.Run(command, func(t *testing.T) {
			s := relaytest.NewScenario(t, system, sink.Documents)
			s.Do("SET a 1")
			s.Start("--on-reject", "skip")
			s.Await("the copy", func() bool { return s.Logged("the keys are copied") })
			s.AwaitKeys()
			snapshot := "/_snapshot/" + s.Name + "/1"
			call(t, "PUT /_snapshot/"+s.Name, fmt.Sprintf(`{"type": "fs", "settings": {"location": %q}}`, s.Name))
			call(t, "PUT "+snapshot+"?wait_for_completion=true", fmt.Sprintf(`{"indices": %q}`, s.Name))
			call(t, "POST "+snapshot+"/_restore?wait_for_completion=true",
				`{"rename_pattern": ".+", "rename_replacement": "$0-copy"}`)

			s.Do(command)
			s.Await("the old document's end", func() bool { return len(find(t, s.Name, "text:1")) == 0 })
			s.AwaitKeys()
			wantKeys(t, s.Name+"-copy", "text:1", "a")
		})
	}
}

func TestRecipe(t *testing.T) {
	needServer(t)
	call(t, "DELETE /products,products-relay?ignore_unavailable=true", "")
	relaytest.Recipe(t, "Keep a search index", "127.0.0.1:9200", node.addr)
}
