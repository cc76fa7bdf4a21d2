package kevyserve_test

import (
	"testing"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/kevyserve"
)

func TestEndlessScriptEnds(t *testing.T) {
	const endless = "redis.pcall('set', 'k', 1) while true do pcall(function() while true do end end) end"
	for _, readOnly := range []bool{true, false} {
		store := open(t, kevy.DefaultConfig())
		c := serve(t, store, kevyserve.Options{ReadOnly: readOnly, ScriptTimeout: 20 * time.Millisecond})
		c.want("ScriptTimeout", "EVAL", endless, "0")
		c.want("OK", "MULTI")
		c.want("QUEUED", "EVAL", endless, "0")
		c.want("ScriptTimeout", "EXEC")
		c.want("7", "EVAL", "return 7", "0")

		// The client leaves while its script runs.
		go c.Do("EVAL", endless, "0")
		time.Sleep(10 * time.Millisecond)
		c.Close()
		if n, err := store.Exists("k"); n != 0 || err != nil {
			t.Errorf("%d keys, %v", n, err)
		}
		must(t, store.Close())
	}
}
