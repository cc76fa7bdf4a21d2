// Package slowdisk puts a real file system on a device with the limits, stalls and power failures
// of a rented volume. The device is a loop device on a FUSE file, whose bytes are in /dev/shm. It
// needs Linux, root, gcc, pkg-config and libfuse3-dev, and xfsprogs for XFS.
package slowdisk
