// Package archive keeps a copy of a data directory's history in an object store while the directory
// is in use. Readers see the archive as if it were a data directory.
//
// # Objects
//
//	ARCHIVE
//	  the head of the manifest: JSON with a checksum. It names objects with size and CRC32C.
//	pages/<number>.<origin>
//	  a page of the manifest, with old sets and segments, or with references to other pages
//	ARCHIVE.complete.<history>
//	  until when a quiet history is complete. No restore depends on it.
//	shard-NN/<segment>.sealed.<origin>
//	  a segment that has ended, compressed (log/sealed.go)
//	shard-NN/<segment>.guide.<origin>
//	  its summary, and where its keys are (guide.go). No restore depends on it.
//	shard-NN/<segment>.seg.<from>-<to>.<origin>
//	  raw bytes of a segment that is still being written, not compressed yet, or too small for that
//	snapshots/<id>/SET.<origin>, shard-NN.snap.<origin>
//	  a snapshot set, with the files that it has on disk
//
// An origin has the id of the history for which the object was written, the time, and a random
// number. So no two writers ever write the same object. Archives of version 1 have objects without
// an origin.
//
// The manifest has a list of histories. Each has the hash seed, the lineage of each shard, and the
// cursors where the logs end. So the archive can be read without the directory it came from. FS
// shows a history as a directory that was closed cleanly at those cursors. The MANIFEST of that
// directory is made from the archive's manifest.
//
// # Invariants
//
//  1. The ends of all shards of a history are a consistent point (Source.ConsistentPoint), and they
//     are durable. So the archive has no incomplete group, and nothing that recovery could still
//     truncate. The store has had that state, also if it ends a step of a long upload (nextStep).
//  2. An object is checked before a manifest names it: by the store, if that has refused a test
//     upload with a wrong MD5, and else by reading it back.
//  3. An object is deleted only when no history has named it for the time Options.Grace. So a
//     reader that has read an earlier manifest can finish. Forgotten objects are the exception.
//  4. The directory deletes no segment before a published manifest has all of it. A durable
//     retention pin of the log ensures this.
//  5. A history is continued only by a directory that has the same history: the hash seed is the
//     same, and so is the checksum of the last frame of each shard. Any other directory begins a
//     new history. Both share the objects of what they have in common.
//  6. A new manifest replaces only the one it was made from (Store.Swap). If another writer was
//     faster, the writer reads the new manifest and starts again.
//  7. Restorable moments leave the manifest only through Archiver.shorten, which obeys the lock.
//  8. The newest state of a history needs no page. A page never changes.
//
// A crash at any step leaves the old or the new manifest, and perhaps objects that no manifest
// names. The next pass reuses such objects after reading them back. Others are deleted when they
// are a day old.
//
// # Segments
//
// Frames do not depend on the segment that contains them. Their places in the archive are decided
// by cursors. So a promoted replica can continue where the old primary has stopped, although its
// own segments have other numbers and end elsewhere. Each archived segment gets the header that
// fits its place in the archive.
//
// Each pass first adds new frames as raw parts and publishes them. Small parts are merged, and
// large ones are sent only once (partsToKeep). Then come the snapshot sets. Last, segments that
// have ended are compressed one by one, and the compressed files replace the parts.
//
// Nothing else delays the log. It is uploaded in each interval while a long transfer runs
// (keepingUp), and while a later step that has failed waits for its retry (Run).
//
// # Pages
//
// The head has the newest set of each history, and the log after that set. Older sets and segments
// move into leaves. Eight leaves get a parent page, and so on, so the head has a few references for
// each level. A reference has a span: an interval of set ids, and one of segment numbers for each
// shard. The spans serve four jobs:
//
//   - A reader descends to the leaves of one time, and gets an excerpt of the history (FS.Excerpt).
//   - Retention and erasure narrow the references in the head. The other part of each reference is
//     retired, and its objects are deleted in batches between uploads.
//   - Before an object is deleted, its name leads to the leaves that may share it.
//   - Names sort by these numbers, so a listing can cover a span, or skip all spans.
//
// Pages and guides need version 9 of the manifest, which comes with data format 7. Until then the
// head has everything.
//
// # Encryption
//
// With a key, Open puts an encryptedStore around the store. Each object is then an age file
// (package vault), and ARCHIVE is an envelope around one. Manifests have the sizes and checksums of
// the plaintexts, so the archiver and the readers work as without a key. Each of them reads ARCHIVE
// first, and that is where a missing or wrong key stops them. Readers get the key with their
// context. With an optional key, that first read decides whether the archive stays plain.
//
// # Restore on start
//
// Such a directory links its log to the end of the history that it has restored. Its own history
// begins with all objects of that one, so it can be restored before it has sent a snapshot.
//
// # Lost objects
//
// The head is compared with a listing hourly, and the pages bit by bit within a day. A lost object
// is sent again if the directory has its bytes. Otherwise a newer snapshot set usually leads past
// it. If none does, the directory is sent as a new history, which takes over. The objects of a lost
// page stay, for a rebuild.
//
// An object with another key, or in a cold storage class, is closed and not lost. Readers go around
// it as they do around damage, and name its cause. The archiver reports it, and gives nothing up.
//
// # Replica groups
//
// Only the primary writes, and only while it has a lease (Source.Leads). Its consistent points are
// committed, so every later primary continues the same history. The other nodes keep the log that
// the archive lacks.
//
// There is one exception. A node that stops appends the frames that it has committed as the primary
// (Source.CommittedPoint), because it may have no successor.
//
// # Clusters
//
// Each replica group of a cluster has an archive of its own, in the folder group-<name> below the
// configured URL. A store that was archived before it became the first group continues its archive
// at the URL itself. In a cluster each pass publishes its time, even without new frames.
//
// Groups that have had the same name share the folder. Each has its own histories there, with its
// hash seed. So readers of a cluster look at all histories (OpenAll), not only at the current one.
//
// # Forgetting
//
// After a PAST.FORGET the archive needs a horizon: a snapshot set whose segments begin at or after
// the forgotten point. One manifest then drops everything before the horizon, from all histories of
// the store, and records the point. The objects are deleted at once, and a second manifest records
// that. This is repeated if an old primary uploads forgotten frames again. A manifest with the
// record has version 5.
//
// # Decisions
//
// The S3 client is minio-go, which has few small modules in pure Go. gocloud.dev, thanos/objstore
// and aws-sdk-go-v2 bring the SDKs of three clouds, or some twenty modules. Its trailing CRC32C is
// not used, because versitygw refuses it: each request carries an MD5.
//
// Each group of a cluster has its own archive, because a manifest has one writer. An idle group
// writes its manifest too, because a restore needs a time that all archives have reached.
//
// # Files
//
//	store.go, file.go, s3*.go      object stores
//	encrypted.go                   the store around them that encrypts
//	undecided.go                   the same for an optional key
//	names.go                       names of objects
//	manifest.go, history.go        the manifest and its histories
//	page*.go, span.go              pages
//	beginning.go                   where a history begins, without a look at its pages
//	ancestry.go                    how two histories or directories are related
//	upgrade.go                     manifests of version 1
//	archiver.go                    passes, pauses after failures
//	status.go, verdict.go, info.go what INFO shows
//	mend.go, patrol.go             checks, and lost objects
//	readable.go                    the proof that the archive can be read
//	closed.go                      objects with another key, or in a cold storage class
//	gaps.go                        when the store has not followed its Redis
//	complete.go                    until when a quiet history is complete
//	stall.go                       calls of the store that hang
//	join.go, fork.go, automatic.go which history the directory continues, or begins
//	current.go, activity.go        which history is the current one, and which are rivals
//	catalog.go                     the list of histories, and an operator's choice
//	standby.go                     who owns a history; the retention pin
//	last_upload.go                 what a node sends when it stops
//	upload.go, window.go, compress.go, sets.go, keep.go
//	                               one pass: segments, compression, snapshot sets, retention
//	transfer.go, keepup.go         one upload and its check; the log and the lease during it
//	batch.go, steps.go             several uploads at once; the log on a thin link
//	retired.go, sweep.go           deleting objects
//	cluster.go                     the places of a cluster's groups
//	forget.go                      removing everything before a point
//	lock.go, maxage.go             archive-lock-time, history-max-age
//	fs*.go, cache*.go, guide.go    reading an archive
//	recent.go                      downloads that wait for the next question
//	bundle.go                      reading a segment of many parts
//	excerpt.go                     the part that a question needs
//	own.go                         which history a running store reads
//	lost.go, rebuild.go            an archive that has lost its manifest
package archive
