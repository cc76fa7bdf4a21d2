// Package webhook has the kill test of the webhook sink. Its other tests are in the main module.
package webhook

import (
	"os"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/webhook/webhooktest"
	"github.com/kevydb/kevy/internal/testkit/proc"
	relaytest "github.com/kevydb/kevy/test/relay"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

func TestFaults(t *testing.T) { relaytest.Faults(t, webhooktest.System) }

func TestKill(t *testing.T) {
	for _, mode := range []relaytest.Mode{{Emit: sink.Changes}, {Emit: sink.Documents}} {
		t.Run(mode.String(), func(t *testing.T) {
			t.Parallel()
			relaytest.Kill(t, webhooktest.System, mode)
		})
	}
}
