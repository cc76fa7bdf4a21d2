package beside

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

func TestRedisWithPrivateCA(t *testing.T) {
	cert, key := proc.Certificate(t)
	port, err := proc.FreePort()
	check(t, err)
	p := startRedis(t, "redis88", "--tls-port", strconv.Itoa(port), "--tls-cert-file", cert, "--tls-key-file", key,
		"--tls-auth-clients", "no")
	url := fmt.Sprint("rediss://127.0.0.1:", port)
	p.follow(url, "--tls-ca-cert-file", cert)
	p.Lines("SET k good", "FLUSHALL")
	p.synced()

	for _, tool := range [][]string{{"history"}, {"undo", "--command", "FLUSHALL", "--dry-run"}} {
		_, stdout, stderr := proc.Run(t, append(tool, "--addr", p.kevy.Addr)...)
		contains(t, stdout+stderr, "--write-to "+url)
	}
	p.refused("--tls-ca-cert-file", "--command", "FLUSHALL", "--write-to", url)
	p.undo("--command", "FLUSHALL", "--write-to", url, "--tls-ca-cert-file", cert)
	p.want("GET k", "good")
}
