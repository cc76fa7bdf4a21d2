package redisstream

import (
	"errors"
	"testing"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// TestErrorsOfRedis6 has the form in which Redis 6.2 reports the error of a script's command.
func TestErrorsOfRedis6(t *testing.T) {
	const head = "ERR Error running script (call to f_0): @user_script:12: @user_script: 12: "
	for text, permanent := range map[string]bool{
		"-OOM command not allowed when used memory > 'maxmemory'.":           false,
		"-READONLY You can't write against a read only replica.":             false,
		"The user executing the script can't run this command or subcommand": true,
	} {
		if err := classify(client.Error(head + text)); errors.Is(err, sink.ErrPermanent) != permanent {
			t.Errorf("got %v", err)
		}
	}
}
