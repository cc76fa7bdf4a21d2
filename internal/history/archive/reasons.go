// Package archive is built as it is for the following reasons.
//
// # Writers and histories
//
// No lock service is needed. The names of objects never clash, and a manifest is replaced only if
// it is still the one that was read: with If-Match and If-None-Match in S3, with a lock for files.
// Replicas stand by, because two writers would send everything twice. They take over when the
// owner's lease has expired by their own clock. Correctness does not depend on that. Whether a
// store checks these conditions is tried with an object of its own.
//
// A cursor says where a frame is, not which frame it is. A directory that was replaced by an older
// copy continues in the same generation with other frames. So a directory continues a history only
// if the last frame of each shard has the same checksum (join.go). Otherwise it begins a history of
// its own. So nobody has to name directories, and nothing is overwritten.
//
// A history becomes the current one only by something that a person or a client has done: a
// restore, a promotion, or a write to an older copy (Archiver.takesOver). Silence decides nothing,
// because a quiet server looks like a lost one. Writes to any other history make it a rival, and
// then the tools refuse. These rules compare the clocks of different servers. A clock that is wrong
// by a minute can hide a rival that has written for less than that minute.
//
// The fields for these rules and for the lock are optional, and have no version of their own. So
// the old nodes of a group can still write the manifest. They drop the fields, and a reader then
// takes each upload for a client's write. Version 9 locks such writers out.
//
// The segment that is being written is sent in raw parts. So the archive is late by the interval
// between passes, not by a segment. Segments that have ended are sent raw too, and compressed after
// the new frames are published. Otherwise compression on busy CPUs would delay them. The local log
// waits before it compresses, because a snapshot may drop the segment first. Here nothing is
// dropped soon.
//
// Frames are checked before they are sent, and so are the files of snapshot sets. A segment that is
// damaged on disk is sent as it is, with an error in the log, so that the archive continues and
// newer sets lead past the damage. A damaged set is not sent, because retention would rely on it. A
// part replaces earlier parts only with the bytes that these have. So what is damaged on the disk
// later does not replace what was sent intact.
//
// The retention pin "archive" of the log is at the first segment that a published manifest does not
// have completely, or not yet compressed. engine.Options.PinFor sets the pin before anything is
// dropped, and a full copy keeps it. Local snapshot sets are not pinned. A set that is removed
// before it was sent is not needed, because the archive's log has no gap.
//
// Sets are sent by the same goroutine as the log. The log has its turn between the files of a set,
// so the archive is late by the time that one shard's snapshot takes.
//
// Retention chooses the sets as on disk (package retention). The log stays from the oldest of these
// sets on. Sets that were in pages before retention was turned on are not thinned out, because
// that would rewrite pages. They go when history begins after them.
//
// The head keeps all log since the newest set, however long. So a disaster recovery reads no page,
// and a lost page can't make the status wrong.
//
// # A lost manifest
//
// A lost ARCHIVE is made again from the objects (Lost), in its place, because only then can the
// server continue the archive. history.Rebuilt reads the objects as it reads a directory without a
// MANIFEST, so both are checked by the same code. The ends that were published are not in
// the objects, and a pass that was interrupted leaves some shards with more frames than others. So
// the log ends at the last consistent point after the newest set. Whole segments may have to be
// left out too, although recovery of a directory looks only at the newest one. The last segment is
// written again as one part up to there. In an archive every part ends with a whole group.
//
// # Version 1
//
// Manifests of version 1 had one history, and cursors alone decided who continued it. Such a
// history may have frames of two directories. When a directory continues one, the parts are
// compared with the directory's frames (upgrade.go). A place where frames of two histories meet is
// recorded, and internal/history folds no frames across it.
package archive
