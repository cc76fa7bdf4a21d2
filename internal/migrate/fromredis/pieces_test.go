package fromredis_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/threshold"
	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// importInPieces imports an RDB file with pieces of a given size.
func importInPieces(t *testing.T, file string, size int) (*fromredis.Result, error) {
	defer func(usual int) { threshold.PieceBytes = usual }(threshold.PieceBytes)
	threshold.PieceBytes = size
	return fromredis.Run(t.Context(), fromredis.Options{RDB: file, To: filepath.Join(t.TempDir(), "new"), Shards: 2})
}

// TestPieces checks that the size of the pieces changes no key.
func TestPieces(t *testing.T) {
	tier.Long(t)
	const fill = `for i = 1, 700 do
  redis.call('APPEND', 'string', string.rep(redis.sha1hex(i), 3))
  redis.call('RPUSH', 'list', string.rep(i, 20))
  redis.call('SADD', 'set', i, 'm' .. i)
  redis.call('ZADD', 'zset', i / 7, i)
  redis.call('HSET', 'hash', i, i)
  redis.call('HSET', 'dated', i, i, -i, i)
  redis.call('HEXPIRE', 'dated', 9000 + i, 'FIELDS', 1, i)
  redis.call('XADD', 'stream', i, 'f', i)
end
redis.call('XGROUP', 'CREATE', 'stream', 'g', 0)
redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 650, 'STREAMS', 'stream', '>')
redis.call('XDEL', 'stream', 1, 300, 640, 700)
redis.call('COPY', 'list', 'list', 'DB', 3)
redis.call('EXPIRE', 'string', 9000)
return redis.call('EXPIRE', 'list', 9000)`

	for _, name := range []string{"redis88", "valkey91"} {
		peer := proc.PeerForTest(t, name, "--databases", "4")
		c := wire.DialT(t, peer.Addr)
		same(t, []string{wire.Text(t, c, "EVAL", fill, "0"), wire.Text(t, c, "SAVE")}, "1", "OK")

		var results []string
		for _, size := range []int{1 << 30, 5000, 300} {
			r, err := importInPieces(t, filepath.Join(peer.Dir, "dump.rdb"), size)
			if err != nil {
				t.Fatal(err)
			}
			results = append(results, fmt.Sprint(r.Keys, r.Digest, r.Values,
				ask(t, r.To, "PEXPIRETIME string", "PEXPIRETIME list", "XINFO STREAM stream", "XPENDING stream g")))
		}
		same(t, results[1:], results[0], results[0])
	}
}

// TestDamagedPieces checks that pieces hide no damage that RESTORE finds.
func TestDamagedPieces(t *testing.T) {
	set := func(members ...string) string {
		payload := rdb.Append(nil, &rdb.Value{Kind: rdb.Set, Items: wire.Bytes(members...)}, rdb.Redis, true)
		return string(payload[:1]) + "\x01k" + string(payload[1:len(payload)-10])
	}
	for want, records := range map[string]string{
		"Bad data format":      set("a", "b", "a") + "\xff",
		"BUSYKEY":              set("a") + set("b", "c") + "\xff",
		"the file ends within": strings.TrimSuffix(set("a", "b", "c"), "c"),
	} {
		file := write(t, filepath.Join(t.TempDir(), "dump.rdb"), "REDIS0004"+records)
		if _, err := importInPieces(t, file, 50); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
