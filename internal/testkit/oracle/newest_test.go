package oracle

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

// newestWrites are the forms of writing commands that came after Redis 7.2. Each server runs those
// that it knows.
const newestWrites = `
SET a 1
SET a 2 IFEQ 1
SET a 3 IFNE 9
SET a 4 IFEQ 3 PX 10000000
SET a 5 IFEQ 4 KEEPTTL
SET b foo
SET b bar IFDNE 0000000000000000
SET b2 bar
DELEX b2
SET b2 bar
DELEX b2 IFEQ bar
SET b3 bar
DELIFEQ b3 bar
MSETEX 2 x 1 y 2
MSETEX 2 x 3 y 4 EX 10000
MSETEX 2 x 5 y 6 KEEPTTL
MSETEX 2 x1 1 y1 2 NX EXAT 99999999999
INCREX c BYINT 5 EX 10000
INCREX c BYFLOAT 1.5
SET p abcd
SET q bcd
SET r cccccc
BITOP DIFF d1 p q r
BITOP DIFF1 d2 p q r
BITOP ANDOR d3 p q r
BITOP ONE d4 p q r
HSET h a 1 b 2 c 3
HGETDEL h FIELDS 1 a
HGETEX h EX 10000 FIELDS 1 b
HSETEX h EX 10000 FIELDS 2 c 3 d 4
HSETEX h FNX PX 100000000 FIELDS 1 e 4
HSETEX h KEEPTTL FIELDS 1 c 5
HSETEX h NX FIELDS 1 z 5
HSETEX h XX FIELDS 1 z 5
HINCRBYFLOAT h b 1.5
ZADD z 1 a 2 b 3 c
ZADD z2 1 a 2 b 3 d
ZUNIONSTORE z3 2 z z2 AGGREGATE COUNT
ZINTERSTORE z4 2 z z2 AGGREGATE COUNT
GEOADD g 10 10 a 11 11 b 50 50 c
GEOSEARCHSTORE g2 g BYPOLYGON 4 9 9 9 12 12 12 12 9 ASC
XADD s 1-1 a 1
XADD s 2-1 a 1
XADD s 3-1 a 1
XADD s 4-1 a 1
XADD s 5-1 a 1
XADD s 6-1 a 1
XADD s 7-1 a 1
XGROUP CREATE s g 0
XGROUP CREATE s g2 0
XREADGROUP GROUP g c COUNT 6 STREAMS s >
XREADGROUP GROUP g2 c COUNT 2 STREAMS s >
XACKDEL s g IDS 2 1-1 9-9
XACKDEL s g DELREF IDS 1 2-1
XACKDEL s g ACKED IDS 1 3-1
XDELEX s DELREF IDS 1 4-1
XNACK s g FAIL IDS 1 5-1
XNACK s g SILENT FORCE IDS 1 6-1
XREADGROUP GROUP g c2 CLAIM 0 COUNT 1 STREAMS s >
XADD i IDMP p1 id1 * f v
XADD i IDMP p1 id1 * f v
XADD i IDMPAUTO p1 * f v
XADD i IDMPAUTO p1 * f v
XCFGSET i IDMP-DURATION 7
XADD i DELREF MAXLEN ~ 2 IDMP p1 id4 * f w
XADD i ACKED MAXLEN = 2 * f w
XTRIM i MAXLEN 1 DELREF
`

// TestNewestWrites: what today's servers pass on to a replica, and write into an append-only file,
// arrives.
func TestNewestWrites(t *testing.T) {
	for _, peer := range []string{"redis88", "valkey91"} {
		t.Run(peer, func(t *testing.T) {
			redis := proc.PeerForTest(t, peer, "--appendonly", "yes", "--repl-diskless-sync-delay", "0")
			c, err := redis.Dial()
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if _, err := c.Must("SET", "first", "1"); err != nil {
				t.Fatal(err)
			}
			m := move(t, redis)
			m.follow()
			m.up()
			known := 0
			for line := range strings.Lines(strings.TrimSpace(newestWrites)) {
				r, err := c.Do(strings.Fields(line)...)
				if err != nil {
					t.Fatal(line, err)
				}
				if !r.IsError() {
					known++
				}
			}
			if known < 40 {
				t.Errorf("%s runs only %d of the commands", peer, known)
			}
			m.caughtUp(c)
			want := dumps(t, c)
			if got := dumps(t, m.c); !slices.Equal(got, want) {
				t.Errorf("the replica has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}

			to := filepath.Join(t.TempDir(), "imported")
			r, err := fromredis.Run(t.Context(), fromredis.Options{AOF: filepath.Join(redis.Dir, "appendonlydir"), To: to})
			if err != nil {
				t.Fatal(err)
			}
			if int(r.Keys) != len(want) {
				t.Errorf("%d keys are imported, want %d", r.Keys, len(want))
			}
			imported, err := proc.StartKevy(to)
			if err != nil {
				t.Fatal(err)
			}
			ic, err := imported.Dial()
			if err != nil {
				t.Fatal(errors.Join(err, imported.Kill()))
			}
			if got := dumps(t, ic); !slices.Equal(got, want) {
				t.Errorf("imported are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
			ic.Close()
			if err := imported.Kill(); err != nil {
				t.Error(err)
			}
		})
	}
}
