package spare

import (
	"fmt"
	"maps"
	"os"
	"testing"
	"testing/fstest"
)

// TestRead reads files as Linux shows them. The process has 100 MB of its own.
func TestRead(t *testing.T) {
	const mb = 1 << 20
	pages := mb / os.Getpagesize()
	machine := map[string]string{
		"proc/meminfo":     "MemTotal:  8192000 kB\nMemFree: 1024 kB\nMemAvailable: 6144000 kB\n",
		"proc/self/statm":  fmt.Sprintf("999999 %d %d 0 0 0 0\n", 130*pages, 30*pages),
		"proc/self/cgroup": "4:memory:/pod/kevy\n0::/pod/kevy\n",
		"proc/self/mountinfo": "30 23 0:26 / /v2 rw - cgroup2 cgroup2 rw\n" +
			"34 32 0:29 /pod/kevy /v1 ro - cgroup cgroup rw,memory\n",
	}
	megabytes := func(format string, sizes ...int) string {
		var bytes []any
		for _, size := range sizes {
			bytes = append(bytes, size*mb)
		}
		return fmt.Sprintf(format, bytes...)
	}

	for name, c := range map[string]struct {
		files              map[string]string
		named, limit, used int64
	}{
		"a machine":     {nil, 0, 8000, 2000},
		"a named limit": {nil, 400, 400, 100},
		"no statistics": {map[string]string{"v2/pod/kevy/memory.max": megabytes("%d", 400)}, 500, 400, 100},
		"page cache is spare": {map[string]string{
			"v2/pod/kevy/memory.max": "max", "v2/pod/kevy/memory.high": megabytes("%d", 400),
			"v2/pod/kevy/memory.stat": megabytes("anon %d\nfile %d\nkernel %d\nsock %d\nshmem %d\nslab_reclaimable %d\n",
				110, 250, 12, 20, 5, 7),
		}, 0, 400, 140},
		"a sidecar fills the pod": {map[string]string{
			"v2/pod/kevy/memory.max": megabytes("%d", 400), "v2/pod/memory.max": megabytes("%d", 400),
			"v2/pod/memory.stat": megabytes("anon %d\nkernel_stack %d\npagetables %d\nslab %d\n", 300, 1, 2, 3),
		}, 0, 400, 306},
		"version 1, with the limit above": {map[string]string{
			"v1/memory.limit_in_bytes": "9223372036854771712",
			"v1/memory.stat":           megabytes("hierarchical_memory_limit %d\ntotal_rss %d\ntotal_shmem %d\n", 400, 150, 10),
		}, 0, 400, 160},
	} {
		files, texts := fstest.MapFS{}, maps.Clone(machine)
		maps.Copy(texts, c.files)
		for path, text := range texts {
			files[path] = &fstest.MapFile{Data: []byte(text)}
		}
		system := NewSystem(files, func() int64 { return c.named * mb })
		want := Reading{c.limit * mb, (c.limit-c.used)*mb - reserve(c.limit*mb)}
		if got := system.Read(); got != want || system.Limit() != want.Limit {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}

		files["v2/pod/kevy/memory.max"] = &fstest.MapFile{Data: []byte(megabytes("%d", 200))}
		if got := system.Read(); got.Limit != 200*mb {
			t.Errorf("%s: after a resize the limit is %d", name, got.Limit)
		}
	}
}
