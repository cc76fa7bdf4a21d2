package pitr

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// reads has a command for each kind of key in the workload. Each returns the whole value.
var reads = []string{
	"GET string:%d", "GET count:%d", "PFCOUNT hll:%d", "LRANGE list:%d 0 -1", "HGETALL hash:%d", "SMEMBERS set:%d",
	"ZRANGE zset:%d 0 -1 WITHSCORES", "ZRANGE geo:%d 0 -1 WITHSCORES", "XRANGE stream:%d - +", "XRANGE events:%d - +",
}

// randomReads returns commands that read n different keys.
func randomReads(rng *rand.Rand, n int) (cmds [][]string) {
	for _, i := range rng.Perm(len(reads) * keysOfKind)[:min(n, len(reads)*keysOfKind)] {
		cmds = append(cmds, strings.Fields(fmt.Sprintf(reads[i%len(reads)], i/len(reads))))
	}
	return cmds
}

// valueOf returns a reply as text. It sorts fields and members, whose order means nothing.
func valueOf(verb string, reply *wire.Reply) string {
	step := map[string]int{"SMEMBERS": 1, "HGETALL": 2}[verb]
	if step == 0 || reply.IsError() {
		return reply.String()
	}
	var list []string
	for item := range slices.Chunk(reply.Elems, step) {
		list = append(list, item[0].Text()+"="+item[step-1].Text())
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

// TestPastAt records random keys at random points of the workload, as many keys as points. PAST.AT
// must return each key's value at each point: from the data directory, and then from the archive.
func TestPastAt(t *testing.T) {
	tier.Long(t)
	r := newRun(t)
	r.reads = randomReads(r.rng, *pastFlag)
	events := []func(){
		func() { r.must("FLUSHALL") }, r.save, r.kill, r.save, r.restart,
	}
	every := max(1, min(10, *pastFlag/(len(events)+1)))
	r.fillSegments()
	for i := 1; i <= *pastFlag; i++ {
		time.Sleep(time.Duration(r.rng.IntN(50)) * time.Millisecond) // the moments are random
		r.record(r.rng.IntN(2) == 0)
		if i%every == 0 {
			events[(i/every-1)%len(events)]()
			r.fillSegments()
		}
	}
	wait.For(r.t, "a sealed segment", func() bool {
		sealed, _ := filepath.Glob(filepath.Join(r.dir, "shard-*", "*.sealed"))
		return len(sealed) > 0
	})
	if n := r.inDirectory(); n != len(r.records) {
		t.Fatalf("the directory has %d of %d points", n, len(r.records))
	}
	r.crew.turn.Lock()
	r.checkPastAt("directory")
	r.crew.turn.Unlock()

	// Make the directory drop all points, so that only the archive can answer.
	r.flags = []string{"--log-keep-bytes", "0", "--history-keep-time", "0", "--snapshot-keep", "1"}
	r.restart()
	r.crew.stop()
	r.must("FLUSHALL")
	wait.For(r.t, "a directory without the points", func() bool {
		r.save()
		return r.inDirectory() == 0
	})
	r.checkPastAt("archive")
}

// fillSegments writes enough for the present segments to be sealed when they end.
func (r *run) fillSegments() {
	for i := range 4 * shards {
		r.must("SET", fmt.Sprint("filler:", i), strings.Repeat("x", 64<<10))
	}
}

func (r *run) save() {
	wait.For(r.t, "a snapshot", func() bool {
		_, err := r.conn.Must("SAVE") // refused while another snapshot is being written
		return err == nil
	})
}

// inDirectory returns how many of the recorded points the data directory has.
func (r *run) inDirectory() (n int) {
	var h *history.History
	wait.For(r.t, "the directory to open", func() bool {
		var err error
		h, err = history.Open(history.Source{Dir: filepath.ToSlash(r.dir)}) // the server may be removing files
		return err == nil
	})
	defer h.Close()
	for i := range r.records {
		if b, err := h.BuildKeys(history.At(r.records[i].cursors...), 0, wire.Bytes("probe"), nil); err == nil {
			b.Release()
			n++
		}
	}
	return n
}

// checkPastAt asks for each key at each point. A point is named by its time if the time is exact,
// or else by its cursors.
func (r *run) checkPastAt(from string) {
	began, present := time.Now(), 0
	for _, rec := range r.records {
		point := strings.TrimPrefix(history.At(rec.cursors...).String(), "cursor ")
		if rec.timed {
			point = strconv.FormatInt(rec.ms, 10)
		}
		for i, cmd := range r.reads {
			// After a RENAME the right answer can be WRONGTYPE.
			reply := r.conn.For(r.t).Try(append([]string{"PAST.AT", point}, cmd...)...)
			if got, want := valueOf(cmd[0], reply), valueOf(cmd[0], &rec.values[i]); got != want {
				r.t.Fatalf("%s: PAST.AT %s %v\n got %s\nwant %s", from, point, cmd, got, want)
			}
			if len(reply.Elems) > 0 || reply.Text() != "" && reply.Text() != "0" {
				present++
			}
		}
	}
	r.t.Logf("%s: %d points, %d keys, %d answers with a value, in %s", from, len(r.records), len(r.reads), present,
		time.Since(began))
}
