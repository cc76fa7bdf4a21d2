package server

import (
	"strings"

	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/server/infotext"
)

// persistence writes the section Persistence in Redis's words. The log appears as the append-only
// file. A snapshot appears as an RDB file or as a rewritten AOF, depending on what it was taken
// for.
func (r *report) persistence() {
	save := &r.stats.Save
	data, rewrite := r.srv.saveStatus(save), &save.ByKind[upkeep.RewriteLog]
	rewriting := save.Running && save.Kind == upkeep.RewriteLog

	// The engine keeps the progress of the last snapshot. Redis shows 0 when none runs.
	processed, total := int64(0), int64(0)
	if save.Running {
		processed, total = save.Keys, save.KeysTotal
	}

	r.field("loading", bit(r.srv.eng.Copying()))
	r.zeros("async_loading")
	r.fields(
		"current_cow_peak", r.stats.ViewBytes, "current_cow_size", r.stats.ViewBytes, "current_cow_size_age", 0,
		"current_fork_perc", infotext.Fixed2(float64(processed)*100/float64(max(1, total))),
		"current_save_keys_processed", processed, "current_save_keys_total", total,
		"rdb_changes_since_last_save", r.unsavedChanges(), "rdb_bgsave_in_progress", bit(data.Running),
		"rdb_last_save_time", data.LastMS/1000, "rdb_last_bgsave_status", okOrErr(data.Err),
		"rdb_last_bgsave_time_sec", secondsOr(data.Tried, data.TookMS),
		"rdb_current_bgsave_time_sec", secondsOr(data.Running, r.now.UnixMilli()-data.StartedMS),
		"rdb_saves", data.Count, "rdb_last_cow_size", 0, "rdb_last_load_keys_expired", 0,
		"rdb_last_load_keys_loaded", r.stats.Loaded, "aof_enabled", bit(!r.srv.eng.InMemory()),
		"aof_rewrite_in_progress", bit(rewriting), "aof_rewrite_scheduled", bit(rewrite.Scheduled),
		"aof_last_rewrite_time_sec", secondsOr(rewrite.Tried, rewrite.TookMS),
		"aof_current_rewrite_time_sec", secondsOr(rewriting, r.now.UnixMilli()-save.StartedMS),
		"aof_last_bgrewrite_status", okOrErr(rewrite.Err), "aof_rewrites", rewrite.Count,
		"aof_rewrites_consecutive_failures", rewrite.Failures, "aof_last_write_status", okOrErr(r.stats.WriteErr()),
		"aof_last_cow_size", 0, "module_fork_in_progress", 0, "module_fork_last_cow_size", 0,
		"aof_current_size", save.BaseBytes+r.stats.LogGrown, "aof_base_size", save.BaseBytes,
	)

	disk := r.srv.disk.Status()
	r.fields("aof_pending_rewrite", 0, "aof_buffer_length", r.srv.eng.Dir().Unwritten(), "aof_pending_bio_fsync", 0,
		"aof_delayed_fsync", disk.Delays)

	// kevy's own fields follow all of Redis's. A field with an error appears only while there is one.
	r.snapshots()
	r.srv.opt.Auditor.Status().Info(r.field)
	r.log()
	r.field("log_unsynced_seconds", int64(disk.Unsynced.Seconds()))
	r.archive()
	r.forgetting()
	if err := r.stats.WriteErr(); err != nil {
		r.field("log_error", oneLine(err.Error()))
	}
}

// snapshots writes kevy's own fields about snapshots, and up to where the log is durable.
func (r *report) snapshots() {
	save := &r.stats.Save

	// The time until the retry is rounded up, so that 0 means that no retry is pending.
	age, retry := int64(-1), int64(0)
	if save.LastID != "" {
		age = (r.now.UnixMilli() - save.LastMS) / 1000
	}
	if save.Failures > 0 {
		retry = max(0, save.RetryMS-r.now.UnixMilli()+999) / 1000
	}

	var durable []string
	for i := range r.stats.Shards {
		durable = append(durable, r.srv.eng.Dir().Log(i).DurableTail().String())
	}

	r.fields(
		"snapshot_last_id", save.LastID, "snapshot_last_age_sec", age, "snapshot_last_keys", save.LastKeys,
		"snapshot_sets", save.Sets, "snapshot_sets_bytes", save.SetBytes, "snapshot_failures", save.Failures,
		"snapshot_retry_in_sec", retry, "log_bytes_since_snapshot", r.stats.LogGrown,
		"log_durable", strings.Join(durable, " "),
	)
	if err := save.LastErr(); err != nil {
		r.field("snapshot_error", oneLine(err.Error()))
	}
	if save.PruneError != nil {
		r.field("snapshot_prune_error", oneLine(save.PruneError.Error()))
	}
}

// log writes how much disk the log takes, and what is wrong with it.
func (r *report) log() {
	disk := &r.stats.Disk
	r.fields(
		"log_bytes", disk.Bytes, "log_bytes_uncompressed", disk.RawBytes, "log_segments", disk.Segments,
		"log_sealed_segments", disk.Sealed, "log_segments_to_seal", disk.ToSeal, "log_oldest_time", disk.OldestMS,
		"log_damaged_segments", disk.Damaged, "log_seal_failures", disk.SealFailures,
	)
	format, why := r.srv.eng.Format()
	r.field("data_format", format)
	if why != "" {
		r.field("data_format_reason", oneLine(why))
	}
	if disk.LastDamage != nil {
		r.field("log_damage", oneLine(disk.LastDamage.Error()))
	}
}

// archived returns the state of the archive, nil if there is none.
func (srv *Server) archived() *archive.Status {
	if srv.opt.Archive == nil {
		return nil
	}
	return srv.opt.Archive()
}

// archive writes how far the archive is behind, and why.
func (r *report) archive() {
	st := r.srv.archived()
	r.field("archive_enabled", bit(st != nil))
	if st != nil {
		st.Info(func(name, value string) { r.field(name, oneLine(value)) })
	}
}

// FollowsRedis reports whether the server is a replica of a Redis, which writes no archive.
func (srv *Server) FollowsRedis() bool {
	link := srv.role.Link()
	return link != nil && link.Status().FromRedis
}

// secondsOr returns ms in whole seconds, or -1 if the time is not known.
func secondsOr(known bool, ms int64) int64 {
	if !known {
		return -1
	}
	return max(0, ms/1000)
}
