package fromredis_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/migrate/fromredis"
)

// TestConvertedLineEnds checks that a file with converted line ends never counts as cut short.
func TestConvertedLineEnds(t *testing.T) {
	for _, end := range []string{"\n", "\r", "\r\r\n"} {
		for _, before := range []string{"", "#TS:1700000000\n", aof("SET a 1"), aof("MULTI", "SET a 1")} {
			text := before + strings.ReplaceAll(aof("SET b 2", "SET c 3"), "\r\n", end)
			path := write(t, filepath.Join(t.TempDir(), "a.aof"), text)
			for _, truncated := range []bool{false, true} {
				_, err := fromredis.Run(t.Context(), fromredis.Options{AOF: path, DryRun: true, Truncated: truncated})
				if err == nil || !strings.Contains(err.Error(), "do not end with CRLF") {
					t.Errorf("%q, truncated %t: %v", text, truncated, err)
				}
			}
		}
	}
}
