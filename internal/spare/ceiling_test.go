package spare

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"
)

func inMB(n int) string { return strconv.Itoa(n << 20) }

// linuxFiles returns the files of a machine with 8000 MB and some swap, and of a process with 100
// MB. more has further names and texts.
func linuxFiles(swapMB int, more ...string) fstest.MapFS {
	files := fstest.MapFS{}
	more = append(more,
		"proc/meminfo", fmt.Sprintf("MemTotal: 8192000 kB\nMemAvailable: 4096000 kB\nAnonPages: 1024000 kB\n"+
			"SwapFree: %d kB\n", swapMB<<10),
		"proc/self/statm", fmt.Sprintf("0 %d 0", 100<<20/os.Getpagesize()),
		"proc/self/cgroup", "4:memory:/kevy\n0::/kevy\n",
		"proc/self/mountinfo", "30 23 0:26 / /v2 rw - cgroup2 cgroup2 rw\n"+
			"34 32 0:29 /kevy /v1 ro - cgroup cgroup rw,memory\n")
	for i := 0; i < len(more); i += 2 {
		files[more[i]] = &fstest.MapFile{Data: []byte(more[i+1])}
	}
	return files
}

func TestCeiling(t *testing.T) {
	const limit = "v2/kevy/memory.max"
	for name, c := range map[string]struct {
		files              fstest.MapFS
		named, limit, left int64
	}{
		"a machine":           {linuxFiles(0), 0, 8000, 7000},
		"a machine with swap": {linuxFiles(500), 0, 8000, 7500},
		"memory.high":         {linuxFiles(0, "v2/kevy/memory.high", inMB(50)), 0, 8000, 7000},
		"memory.max":          {linuxFiles(0, limit, inMB(400)), 0, 400, 300},
		"unlimited swap":      {linuxFiles(500, limit, inMB(400), "v2/kevy/memory.swap.max", "max"), 0, 400, 800},
		"no swap allowed":     {linuxFiles(500, limit, inMB(400), "v2/memory.swap.max", "0"), 0, 400, 300},
		"some swap allowed": {
			linuxFiles(500, limit, inMB(400), "v2/kevy/memory.swap.max", inMB(60), "v2/kevy/memory.swap.current", inMB(10)),
			0, 400, 350,
		},
		"version 1": {linuxFiles(500, "v1/memory.limit_in_bytes", inMB(400), "v1/memory.stat",
			"hierarchical_memsw_limit "+inMB(600)+"\ntotal_rss "+inMB(150)+"\ntotal_swap "+inMB(20)), 0, 600, 430},
		"a named limit":            {linuxFiles(0), 400, 400, 300},
		"one that is not enforced": {linuxFiles(0), 50, 8000, 7000},
	} {
		want := Reading{c.limit << 20, c.left<<20 - lastMargin}
		if got := NewSystem(c.files, func() int64 { return c.named << 20 }).Ceiling(); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}

// TestCeilingInLXC has the meminfo of LXCFS, whose page tables and huge pages are the host's.
func TestCeilingInLXC(t *testing.T) {
	files := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal: 1024000 kB\nMemAvailable: 921600 kB\n" +
		"AnonPages: 92160 kB\nPageTables: 512000 kB\nHugetlb: 8192000 kB\n")}}
	want := Reading{1000 << 20, 900<<20 - lastMargin}
	if got := NewSystem(files, func() int64 { return 0 }).Ceiling(); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// TestToolSeesServer has a container without memory.stat, and three other processes of 200 MB.
// Only one of them is this program in this control group.
func TestToolSeesServer(t *testing.T) {
	files := linuxFiles(0, "v2/kevy/memory.max", inMB(400))
	link := func(to string) *fstest.MapFile { return &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte(to)} }
	for _, name := range []string{"statm", "cgroup", "mountinfo"} {
		files["proc/1/"+name] = files["proc/self/"+name]
		delete(files, "proc/self/"+name)
	}
	for pid, program := range map[string]string{"2": "/kevy", "3": "/sh", "4": "/kevy"} {
		files["proc/"+pid+"/exe"], files["proc/"+pid+"/cgroup"] = link(program), files["proc/1/cgroup"]
		files["proc/"+pid+"/statm"] = &fstest.MapFile{Data: fmt.Appendf(nil, "0 %d 0", 200<<20/os.Getpagesize())}
	}
	files["proc/self"], files["proc/1/exe"] = link("1"), link("/kevy")
	files["proc/4/cgroup"] = &fstest.MapFile{Data: []byte("0::/other")}
	if got, want := ForTool(files, 0).ReadForPasses().Spare, 100<<20-reserve(400<<20); got != want {
		t.Errorf("%d bytes are spare, want %d", got, want)
	}

	// Above memory.high nothing is spare, and a small tool still gets room for its passes.
	files["v2/kevy/memory.high"] = &fstest.MapFile{Data: []byte(inMB(150))}
	files["proc/1/statm"] = &fstest.MapFile{Data: []byte("0 0 0")}
	if got := ForTool(files, 0).ReadForPasses().Spare; got != toolBytes {
		t.Errorf("%d bytes are spare above memory.high", got)
	}
}

// TestGauge loads four times as much as it reports, and is still refused within the limit.
func TestGauge(t *testing.T) {
	const limit, step = 100 << 20, 64 << 10
	var used int64
	g := NewGauge(func() Reading { return Reading{limit, limit - used} })
	for used <= limit && g.Expect(step) == nil {
		used += 4 * step
	}
	if !errors.As(g.Expect(1), new(*ShortError)) || used > limit || used < limit-1<<20 {
		t.Errorf("the load has ended at %d bytes: %v", used, g.Expect(1))
	}
}

func TestGuard(t *testing.T) {
	failed := errors.New("failed")
	for _, c := range []struct {
		name        string
		left        int64 // of 100 MB, once the load has begun
		result      error
		wantRefusal bool
	}{
		{"a load that fits", 1 << 20, failed, false},
		{"a load that does not", -1, failed, true},
		{"a load that ends all the same", -1, nil, false},
	} {
		var left atomic.Int64
		left.Store(100 << 20)
		err := Guard(t.Context(), func() Reading { return Reading{Limit: 1 << 30, Spare: left.Load()} },
			func(ctx context.Context) error {
				if left.Store(c.left); c.left < 0 {
					<-ctx.Done()
				} else {
					time.Sleep(3 * guardEvery)
				}
				return c.result
			})
		_, refused := errors.AsType[*ShortError](err)
		if refused != c.wantRefusal || (!refused && !errors.Is(err, c.result)) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// A busy machine may run the load for long while a reading is under way.
func TestGuardedLoadWaitsForReadings(t *testing.T) {
	var full atomic.Bool
	seen := make(chan struct{})
	notice := sync.OnceFunc(func() { close(seen) })
	read := func() Reading {
		if !full.Load() {
			return Reading{Limit: 1 << 30, Spare: 100 << 20}
		}
		notice()
		time.Sleep(guardEvery)
		return Reading{Limit: 1 << 30, Spare: -1}
	}
	err := Guard(t.Context(), read, func(ctx context.Context) error {
		full.Store(true)
		<-seen
		return ctx.Err()
	})
	if _, refused := errors.AsType[*ShortError](err); !refused {
		t.Errorf("the load has gone on: %v", err)
	}
}
