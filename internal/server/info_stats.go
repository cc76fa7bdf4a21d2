package server

import (
	"maps"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/infotext"
	"github.com/kevydb/kevy/internal/server/pubsub"
)

// counters writes the section Stats. Exporters and dashboards read Redis's fields, so all of them
// are there, in Redis's order. What kevy does not have is 0.
func (r *report) counters() {
	// The counters of the network never restart, so CONFIG RESETSTAT records a base to subtract.
	st, base := r.srv.stats.Totals(), r.srv.netBase.Load()
	ops, in, out := r.srv.stats.Rates()

	full, resumed, refused := r.srv.role.Replicas().Counters()
	r.fields(
		"total_connections_received", r.net.Connections-base.Connections,
		"total_commands_processed", st.Commands, "instantaneous_ops_per_sec", int64(ops),
		"total_net_input_bytes", r.net.BytesIn-base.BytesIn,
		"total_net_output_bytes", r.net.BytesOut-base.BytesOut,
		"total_net_repl_input_bytes", 0, "total_net_repl_output_bytes", 0,
		"instantaneous_input_kbps", infotext.Fixed2(in/1024), "instantaneous_output_kbps", infotext.Fixed2(out/1024),
		"instantaneous_input_repl_kbps", "0.00", "instantaneous_output_repl_kbps", "0.00",
		"rejected_connections", r.net.Rejected-base.Rejected,
		"sync_full", full, "sync_partial_ok", resumed, "sync_partial_err", refused,
		"expired_keys", r.stats.Expired, "expired_stale_perc", "0.00",
	)
	r.zeros("expired_time_cap_reached_count", "expire_cycle_cpu_milliseconds")

	exceeded, current := r.srv.memory.Exceeded()
	r.fields("evicted_keys", r.srv.eng.Evicted(), "evicted_clients", r.srv.evictedClients.Load(),
		"dropped_clients", r.srv.droppedClients.Load(), "evicted_scripts", r.srv.scripts.rt.Evicted(),
		"total_eviction_exceeded_time", exceeded.Milliseconds(), "current_eviction_exceeded_time", current.Milliseconds())
	r.fields("keyspace_hits", st.Hits, "keyspace_misses", st.Misses)

	// kevy does not fork. A snapshot stands for a fork, and its time under lock for the fork's stall.
	hub := r.srv.hub
	r.fields("pubsub_channels", hub.Len(pubsub.Channel), "pubsub_patterns", hub.Len(pubsub.Pattern),
		"pubsubshard_channels", hub.Len(pubsub.Shard), "latest_fork_usec", r.stats.Save.Locked.Microseconds())
	r.field("total_forks", r.stats.Save.Count)
	r.field("migrate_cached_sockets", r.srv.targets.Len())
	r.fields("slave_expires_tracked_keys", 0, "active_defrag_hits", r.stats.Moved)
	r.zeros("active_defrag_misses", "active_defrag_key_hits", "active_defrag_key_misses",
		"total_active_defrag_time", "current_active_defrag_time")

	keys, items, prefixes := r.srv.tracking.Size()
	r.fields("tracking_total_keys", keys, "tracking_total_items", items, "tracking_total_prefixes", prefixes)
	r.fields("unexpected_error_replies", 0, "total_error_replies", st.ErrorReplies)
	r.zeros("dump_payload_sanitizations", "total_reads_processed", "total_writes_processed",
		"io_threaded_reads_processed", "io_threaded_writes_processed", "reply_buffer_shrinks",
		"reply_buffer_expands", "eventloop_cycles", "eventloop_duration_sum", "eventloop_duration_cmd_sum",
		"instantaneous_eventloop_cycles_per_sec", "instantaneous_eventloop_duration_usec")

	r.field("acl_access_denied_auth", st.AuthFailures)
	denied := &r.srv.access.denied
	r.fields("acl_access_denied_cmd", denied[acl.DeniedCommand].Load(), "acl_access_denied_key",
		denied[acl.DeniedKey].Load(),
		"acl_access_denied_channel", denied[acl.DeniedChannel].Load())
}

func (r *report) commandStats() {
	for id, row := range command.All() {
		if !r.srv.stats.Used(id) {
			continue
		}
		c := r.srv.stats.Command(id)
		r.text("cmdstat_", row.Name, ":calls=", c.Calls, ",usec=", c.Micros(), ",usec_per_call=",
			infotext.Fixed2(c.MicrosPerCall), ",rejected_calls=", c.Rejected, ",failed_calls=", c.Failed, "\r\n")
	}
}

func (r *report) errorStats() {
	counts := r.srv.stats.Errors()
	for _, code := range slices.Sorted(maps.Keys(counts)) {
		r.text("errorstat_", safeName(code), ":count=", counts[code], "\r\n")
	}
}

// safeName replaces the characters of a name that would break INFO's format.
func safeName(s string) string {
	return strings.Map(func(c rune) rune {
		switch c {
		case '#', ':', '\n', '\r':
			return '_'
		}
		return c
	}, s)
}

var oneLine = words.OneLine

func (r *report) latencyStats() {
	if !r.cfg.LatencyTracking {
		return
	}

	for id, row := range command.All() {
		h := r.srv.stats.Latency(id)
		if h == nil {
			continue
		}
		r.text("latency_percentiles_usec_", row.Name, ":")
		counts, comma := h.Counts(), ""
		for _, p := range r.cfg.LatencyPercentiles {
			r.text(comma, "p", p, "=", infotext.Fixed3(counts.Percentile(p)))
			comma = ","
		}
		r.text("\r\n")
	}
}

// feed writes kevy's own section about the change feed, with a line for each shard
// and for each consumer.
func (r *report) feed() {
	reading, blocked, frames, resyncs := r.srv.feed.Counters()
	searches := r.srv.feed.Searches()
	r.fields(
		"feed_enabled", bit(r.cfg.FeedEnabled), "feed_shards", len(r.stats.Shards),
		"feed_buffer_size", r.cfg.FeedBufferSize, "feed_retention", r.cfg.FeedRetention,
		"feed_reading", reading, "feed_blocked", blocked, "feed_frames_served", frames,
		"feed_resyncs", resyncs, "appendfsync", r.stats.Policy.String(), "feed_old_values", r.srv.eng.OldValuesState(),
		"feed_frames_searched", searches.Decoded, "feed_index_bytes", searches.Bytes,
	)

	for i := range r.stats.Shards {
		sh := &r.stats.Shards[i]
		r.text("shard", i, ":generation=", sh.Cursor.Generation, ",base=", sh.Base, ",tail=", sh.Cursor.Offset,
			",written=", sh.Written, ",visible=", sh.Visible, ",durable=", sh.Durable, ",retained_bytes=", sh.Retained,
			",oldest_time=", sh.OldestMS, ",keys=", sh.Keys, ",expires=", sh.Expires, "\r\n")
	}
	r.consumers()
}
