package server

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/process"
	"github.com/kevydb/kevy/internal/server/infotext"
)

// server writes the section Server. Redis's fields about its build have placeholders, because tools
// expect the fields.
func (r *report) server() {
	srv, cfg := r.srv, r.cfg
	up := int64(r.now.Sub(srv.stats.Start) / time.Second)
	r.fields(
		"redis_version", cfg.RedisVersion, "redis_git_sha1", "00000000", "redis_git_dirty", 0,
		"redis_build_id", buildID(srv.opt.Commit), "redis_mode", srv.mode(),
		"kevy_version", srv.opt.Version, "os", osName(), "arch_bits", 32<<(^uint(0)>>63),
		"monotonic_clock", "POSIX clock_gettime", "multiplexing_api", pollAPI(),
		"atomicvar_api", "go", "gcc_version", "0.0.0", "go_version", runtime.Version(),
		"process_id", os.Getpid(), "process_supervised", "no", "run_id", srv.role.RunID(),
		"tcp_port", cmp.Or(cfg.Port, cfg.TLSPort), "server_time_usec", r.now.UnixMicro(),
		"uptime_in_seconds", up, "uptime_in_days", up/86400,
		"hz", cfg.Hz, "configured_hz", cfg.Hz, "lru_clock", r.now.Unix()&(1<<24-1),
		"executable", executable(), "config_file", cfg.File, "io_threads_active", 0,
		"event_loops", srv.rs.Loops(), "shards", srv.eng.Shards(),
	)
	if e := srv.certificate(); e != nil {
		r.field("tls_server_cert_expires_in_seconds", max(0, e.At.Unix()-r.now.Unix()))
	}

	// As in Redis, each kind of listener has a fixed number, also if the others are missing.
	if at, ok := srv.ports.Plain.Shown(); ok {
		r.text("listener0:name=tcp", at, "\r\n")
	}
	if cfg.UnixSocket != "" {
		r.text("listener1:name=unix,bind=", cfg.UnixSocket, "\r\n")
	}
	if at, ok := srv.ports.TLS.Shown(); ok {
		r.text("listener2:name=tls", at, "\r\n")
	}
}

// pollAPI names how package resp waits for sockets on this system.
func pollAPI() string {
	if runtime.GOOS == "linux" {
		return "epoll"
	}
	return "goroutines"
}

func buildID(commit string) string {
	if commit == "" {
		return "0000000000000000"
	}
	return commit
}

// executable returns the path of the program, or "" if it is not known.
var executable = sync.OnceValue(func() string {
	path, _ := os.Executable()
	return path
})

var osName = sync.OnceValue(process.System)

func (r *report) clients() {
	var in, out int
	for _, s := range r.srv.clients.all() {
		i := s.info()
		in, out = max(in, i.QueryUsed+i.QueryFree), max(out, i.Output)
	}
	r.fields(
		"connected_clients", r.srv.clients.len(), "cluster_connections", 0, "maxclients", r.cfg.MaxClients,
		"client_recent_max_input_buffer", in, "client_recent_max_output_buffer", out,
		"blocked_clients", r.srv.blocked.Load(),
	)
	r.field("tracking_clients", r.srv.tracking.Clients())
	r.fields("clients_in_timeout_table", r.stats.WaitTimed, "total_blocking_keys", r.stats.WaitedKeys,
		"total_blocking_keys_on_nokey", r.stats.WaitedAnyChange)
}

// memory writes the section Memory. Exporters and dashboards read Redis's fields, so all of them
// are there. The Go heap stands for Redis's allocator, and what kevy does not have is 0.
func (r *report) memory() {
	u, total := r.srv.memory.Measure(r.stats.UsedBytes), r.srv.system.Limit()
	h, rss := r.srv.memory.Process(r.now)
	used, peak, startup := u.Used, u.Peak, u.Startup
	heap, active, resident := h.Allocated, h.Active, h.Resident
	overhead := max(0, used-r.stats.UsedBytes)

	r.fields(
		"used_memory", used, "used_memory_human", infotext.Size(used),
		"used_memory_rss", rss, "used_memory_rss_human", infotext.Size(rss),
		"used_memory_peak", peak, "used_memory_peak_human", infotext.Size(peak),
		"used_memory_peak_perc", infotext.Percent(used, peak),
		"used_memory_overhead", overhead, "used_memory_startup", startup,
		"used_memory_dataset", r.stats.UsedBytes,
		"used_memory_dataset_perc", infotext.Percent(r.stats.UsedBytes, max(1, used-startup)),
		"allocator_allocated", heap, "allocator_active", active, "allocator_resident", resident,
		"total_system_memory", total, "total_system_memory_human", infotext.Size(total),
	)

	// The interpreter's memory is part of the Go heap, and is not counted separately.
	scripts, libraries, functions, cached := r.srv.scripts.rt.Memory()
	r.zeros("used_memory_lua", "used_memory_vm_eval")
	r.fields(
		"used_memory_lua_human", infotext.Size(0), "used_memory_scripts_eval", cached,
		"number_of_cached_scripts", scripts, "number_of_functions", functions, "number_of_libraries", libraries,
	)
	r.zeros("used_memory_vm_functions", "used_memory_vm_total")
	r.field("used_memory_vm_total_human", infotext.Size(0))
	r.zeros("used_memory_functions")
	r.fields(
		"used_memory_scripts", cached, "used_memory_scripts_human", infotext.Size(cached),
		"maxmemory", r.cfg.MaxMemory, "maxmemory_human", infotext.Size(r.cfg.MaxMemory),
		"maxmemory_policy", r.cfg.MaxMemoryPolicy,
		"allocator_frag_ratio", infotext.Ratio(active, heap), "allocator_frag_bytes", active-heap,
		"allocator_rss_ratio", infotext.Ratio(resident, active), "allocator_rss_bytes", resident-active,
		"rss_overhead_ratio", infotext.Ratio(rss, resident), "rss_overhead_bytes", rss-resident,
		"mem_fragmentation_ratio", infotext.Ratio(rss, used), "mem_fragmentation_bytes", rss-used,
	)
	r.zeros("mem_not_counted_for_evict", "mem_replication_backlog", "mem_total_replication_buffers", "mem_clients_slaves")
	r.field("mem_clients_normal", u.Clients)
	r.zeros("mem_cluster_links", "mem_aof_buffer")
	r.field("mem_allocator", "go-arena")
	r.field("active_defrag_running", bit(r.stats.Compacting))
	r.fields("lazyfree_pending_objects", r.stats.LazyPending, "lazyfreed_objects", r.stats.LazyFreed)

	// These are kevy's own.
	waits := r.srv.eng.Pacer().Status()
	r.fields("memory_waits", waits.Waits, "memory_wait_ms", waits.Waited.Milliseconds(),
		"memory_needed", waits.Needed, "memory_needed_human", infotext.Size(waits.Needed))
}

func (r *report) cpu() {
	self, children := process.CPU(), process.ChildrenCPU()
	show := func(t time.Duration) string { return fmt.Sprintf("%.6f", t.Seconds()) }
	r.fields(
		"used_cpu_sys", show(self.System), "used_cpu_user", show(self.User),
		"used_cpu_sys_children", show(children.System), "used_cpu_user_children", show(children.User),
	)
}

func (r *report) keyspace() {
	for _, d := range r.stats.Databases {
		r.text("db", d.DB, ":keys=", d.Keys, ",expires=", d.Expires, ",avg_ttl=0\r\n")
	}
}
