// Package identity keeps what a node of a replica group remembers of itself: its id, its
// incarnation and the newest term. It implements replgroup.Identity with the file NODE in the data
// directory: a JSON document, then a line with its checksum.
//
// # Incarnations
//
// A member of the in-sync set has every committed frame. So the incarnation must change whenever
// the log may have lost a frame that the node has acknowledged. A needless change is safe: the node
// catches up and is added again. But if the incarnations of all members change, nobody can become
// the primary without "kevy cluster recover". Open begins a new incarnation in these cases:
//
//   - The log is new, although NODE is not.
//   - NODE is a copy. It records its own inode number and birth time. A copied directory may be
//     older than the node's last acknowledgement.
//   - An older version has used the directory without the group's settings.
//   - After a clean stop, the log does not end where NODE says. After an unclean stop, the log is
//     closed cleanly. So a restore, a tool or an older version of kevy has changed the log.
//   - After an unclean stop, recovery has truncated a damaged frame.
//   - After an unclean stop, the boot id is another one or unknown, so the page cache may be lost.
//     That does not count if appendfsync was always since the start.
//
// A damaged NODE counts as missing: the server becomes a new node, and keeps its data.
//
// A running node changes its incarnation when the log fails, and before a full copy.
//
// An incarnation is the time at which it began, in microseconds. A counter would repeat a number
// after the directory was replaced by an older copy.
//
// A snapshot of the whole file system keeps inode numbers. If one from after a clean stop, or from
// the same boot, is restored, Open can't tell. The administrator must then delete NODE.
package identity
