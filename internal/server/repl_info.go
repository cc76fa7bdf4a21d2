package server

import (
	"strconv"

	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/internal/server/infotext"
	"github.com/kevydb/kevy/internal/server/role"
	"github.com/kevydb/kevy/log"
)

// roleCommand is ROLE.
func roleCommand(s *session, _ [][]byte) {
	srv, w, now := s.srv, s.w, s.srv.role.Status()
	if now.Link != nil {
		st := shownLink(now.Link)
		port, _ := strconv.ParseInt(st.Port, 10, 64)
		w.Array(5)
		w.BulkString("slave")
		w.BulkString(st.Host)
		w.Int(port)
		w.BulkString(linkState(st))
		if st.Up {
			w.Uint(now.Offset)
		} else {
			w.Int(-1)
		}
		return
	}

	// Redis replies a primary's port as a number, but the ports and offsets of replicas as strings.
	followers, _ := srv.replicas()
	w.Array(3)
	w.BulkString("master")
	w.Uint(now.Offset)
	w.Array(len(followers))
	for i := range followers {
		f := &followers[i]
		w.Array(3)
		w.BulkString(f.Host)
		w.BulkString(f.Port)
		w.BulkString(strconv.FormatUint(srv.role.Acknowledged(f), 10))
	}
}

// shownLink returns the link to the primary as ROLE and INFO show it. Programs read once it is up,
// and a first copy is only complete with the log after it.
func shownLink(st *replica.Status) *replica.Status {
	shown := *st
	if st.Up && st.Unfilled {
		shown.Up, shown.Syncing = false, true
	}
	return &shown
}

// linkState returns the state of the link to the primary in ROLE's words.
func linkState(st *replica.Status) string {
	switch {
	case st.Up:
		return "connected"
	case st.Syncing:
		return "sync"
	case st.LastIO.IsZero():
		return "connect"
	}
	return "connecting"
}

// replication writes the section Replication.
func (r *report) replication() {
	srv := r.srv
	now := srv.role.Status()
	r.linkOf(&now)
	r.followers()

	// Redis shows these two values for a server that was never promoted.
	previous, at := "0000000000000000000000000000000000000000", int64(-1)
	if now.PreviousID != "" {
		previous, at = now.PreviousID, int64(now.PreviousEnd) //nolint:gosec // a count of frames
	}
	r.fields(
		"master_failover_state", now.Phase.String(), "master_replid", now.ID, "master_replid2", previous,
		"master_repl_offset", now.Offset, "second_repl_offset", at,
	)

	dir := srv.eng.Dir()
	r.backlog(now.Link, dir, now.Offset)
	for i := range dir.Shards() {
		l := dir.Log(i)
		c := l.Tail()
		r.text("repl_shard", i, ":generation=", c.Generation, ",tail=", c.Offset, ",durable=", l.Durable(),
			",visible=", l.Visible(), "\r\n")
	}
}

// linkOf writes whether the server receives the changes of a primary, and when it did not.
func (r *report) linkOf(now *role.Status) {
	if now.Link == nil {
		r.field("role", "master")
	} else {
		r.replicaOf(now.Link, now.Offset)
	}
	for i, gap := range r.srv.role.Gaps() {
		r.text("repl_gap", i, ":from=", gap.FromMS, ",to=", gap.ToMS, ",cause=", gap.Cause, "\r\n")
	}
}

// backlog writes from which offset on a replica can continue. The log on disk is the backlog, and
// its sizes are in frames, like all offsets here. A replica of a Redis server uses that server's
// offsets and keeps nothing of its stream.
func (r *report) backlog(link *replica.Status, dir *log.Dir, offset uint64) {
	first, kept := uint64(0), uint64(0)
	if link == nil || !link.FromRedis {
		for i := range dir.Shards() {
			first += replica.Position(dir.Lineage(i), dir.Log(i).Oldest())
		}
		kept, first = offset-min(first, offset), first+1
	}
	r.fields("repl_backlog_active", bit(first > 0), "repl_backlog_size", r.cfg.ReplBacklogSize,
		"repl_backlog_first_byte_offset", first, "repl_backlog_histlen", kept)
}

// replicaOf writes what a replica shows about its primary.
func (r *report) replicaOf(st *replica.Status, offset uint64) {
	st = shownLink(st)

	// Sentinel parses these fields, so they have Redis's names. Some appear only in one state.
	link, ago := "down", int64(-1)
	if st.Up {
		link, ago = "up", seconds(r.now.Sub(st.LastIO))
	}

	// In a failover, Sentinel moves the next replica only when this link is up. After a VADD that
	// never happens, and the new primary would lack its replicas for all of failover-timeout.
	if r.cfg.OnlyWatches() && clientinfo.IsSentinel(r.asker) {
		link = "up"
	}
	r.fields("role", "slave", "master_host", st.Host, "master_port", st.Port, "master_link_status", link,
		"master_last_io_seconds_ago", ago, "master_sync_in_progress", bit(st.Syncing),
		"slave_read_repl_offset", offset, "slave_repl_offset", offset)
	if st.Syncing {
		r.fields("master_sync_total_bytes", st.SyncTotal, "master_sync_read_bytes", st.SyncBytes,
			"master_sync_left_bytes", st.SyncTotal-st.SyncBytes)
	}

	if !st.Up && (st.LastIO.IsZero() || st.DownSince.IsZero()) {
		r.field("master_link_down_since_seconds", -1) // the link has never been shown as up
	} else if !st.Up {
		r.field("master_link_down_since_seconds", seconds(r.now.Sub(st.DownSince)))
	}

	priority := r.cfg.ReplicaPriority
	if r.srv.role.LeavesOut() {
		priority = 0 // Sentinel never promotes such a replica
	}
	r.fields("slave_priority", priority, "slave_read_only", 1, "replica_announced", bit(r.cfg.Announced))

	// The rest is kevy's own.
	source := "kevy"
	if st.FromRedis {
		source = "stock"
	}
	r.fields("repl_source", source, "repl_frames_behind", st.Behind,
		"repl_seconds_behind", infotext.Fixed2(st.Lag(r.now).Seconds()), "repl_frames_applied", st.Frames,
		"repl_full_copies", st.FullCopies, "repl_bytes_resumed", st.Resumed, "repl_rewinds", st.Rewinds, "repl_connects",
		st.Connects, "repl_kept_aside", len(st.Quarantined), "repl_left_out", st.LeftOut,
		"repl_tls", bit(r.cfg.TLSReplication), "repl_error", oneLine(st.Err))
}

// replicas returns the connected replicas. Servers are those that others can reach. Embedded ones
// run in a program and have no port, so tools that look for servers, such as Sentinel, must not
// find them.
func (srv *Server) replicas() (servers, embedded []replica.Info) {
	for _, f := range srv.role.Replicas().Replicas() {
		if f.Port == "0" && !f.IsRedis {
			embedded = append(embedded, f)
		} else {
			servers = append(servers, f)
		}
	}
	return servers, embedded
}

// followers writes what a server shows about its replicas.
func (r *report) followers() {
	servers, embedded := r.srv.replicas()
	r.field("connected_slaves", len(servers))
	r.each("slave", servers)
	if len(embedded) > 0 {
		r.field("embedded_replicas", len(embedded))
		r.each("embedded", embedded)
	}
}

// each writes a line for each replica, and a second one with its lag. Clients such as Lettuce skip
// a line slaveN with other fields than those of Redis. No client can reach a replica without a
// port, so its first line has the lag too: older versions of kevy import read it there.
func (r *report) each(name string, followers []replica.Info) {
	if len(followers) == 0 {
		return
	}
	dir, offset := r.srv.eng.Dir(), r.srv.role.Frames()
	for i := range followers {
		f := &followers[i]
		state, lag, at := "online", seconds(f.Since), r.srv.role.Acknowledged(f)
		if !f.Online {
			state, lag = "wait_bgsave", 0
		}

		var behind []byte
		if f.Acks != nil {
			behind = infotext.Append(nil, ",frames_behind=", offset-min(offset, at), ",bytes_behind=", bytesBehind(dir, f.Acks))
			for j, a := range f.Acks {
				behind = infotext.Append(behind, ",shard", j, "=", a.Generation, ":", a.Applied, ":", a.Durable)
			}
		}
		r.text(name, i, ":ip=", f.Host, ",port=", f.Port, ",state=", state, ",offset=", at, ",lag=", lag)
		if f.Port == "0" {
			r.text(string(behind))
		}
		r.text("\r\nrepl_", name, i, ":ip=", f.Host, ",port=", f.Port, string(behind), "\r\n")
	}
}

// bytesBehind returns approximately how many bytes of log a replica has yet to apply.
func bytesBehind(dir *log.Dir, acks []replica.Ack) (n int64) {
	for i, a := range acks {
		l := dir.Log(i)

		// Reading the log would be exact but slow, so all frames are taken to have the same size.
		if c := l.Tail(); c.Generation == a.Generation && c.Offset > 0 && a.Applied < c.Offset {
			n += int64(float64(l.Bytes()) * float64(c.Offset-a.Applied) / float64(c.Offset))
		} else if c.Generation != a.Generation {
			n += l.Bytes()
		}
	}
	return n
}
