package log

import (
	"slices"

	"github.com/kevydb/kevy/internal/vfs"
)

// A segment is sealed only after the manifest names the generation of the next segment, because
// rollForward reads only raw segments. Still a manifest can be older than a sealed segment:
//
//   - The archive of an older release does not wait for the manifest. A FLUSHALL, an upload and a
//     kill within one second leave such a directory.
//   - A tool reads the manifest of a running server first, and lists the segments later.

// sealedAhead returns m with the generations that the sealed segments rely on, or nil if m lacks
// none. It also returns the scans that have found them. It reads only headers, and leaves all
// errors to the scan that follows.
func sealedAhead(fsys vfs.FS, dir string, m *manifest) (*manifest, []*shardScan) {
	if m.Clean {
		return nil, nil
	}

	// A FLUSHALL begins a generation on every shard, but only some shards may have sealed a segment.
	shards, needed := make([]*shardScan, len(m.Shards)), 0
	for i := range shards {
		s := &shardScan{fs: fsys, shard: i, dir: shardDir(dir, i), man: &m.Shards[i]}
		s.listAhead()
		for k, seg := range s.segs {
			if seg.sealed.Load() && k+1 < len(s.segs) {
				needed = max(needed, len(s.flushesIn(s.segs[:k+2])))
			}
		}
		shards[i] = s
	}
	if needed == 0 {
		return nil, nil
	}

	m = m.clone()
	for i, s := range shards {
		found := s.flushesIn(s.segs)
		if len(found) < needed {
			return nil, nil
		}
		m.Shards[i].Lineage = append(m.Shards[i].Lineage, found[:needed]...)
	}
	return m, shards
}

// listAhead sets s.segs to the last segment that the manifest knows, and to all later segments with
// a good header.
func (s *shardScan) listAhead() {
	numbers, _ := s.numbers()
	for _, n := range slices.Backward(numbers) {
		name, err := s.fileOf(n)
		if err != nil {
			continue
		}
		seg, _, err := s.openHeader(name, n)
		if err != nil {
			continue
		}
		s.segs = append(s.segs, seg)
		if seg.generation <= s.generation() {
			break
		}
	}
	slices.Reverse(s.segs)
}

// flushesIn returns the generations in segs that follow the current one, each after a FLUSHALL.
func (s *shardScan) flushesIn(segs []*segment) (found []Lineage) {
	current := s.generation()
	for _, seg := range segs {
		if seg.cause == CauseFlush && seg.begins() && seg.parent == current {
			found, current = append(found, seg.lineage()), seg.generation
		}
	}
	return found
}

// adoptSealedAhead adds the generations of sealedAhead to the manifest in memory. Their files are
// made durable, unless the directory is only read.
func (d *Dir) adoptSealedAhead() error {
	m, shards := sealedAhead(d.o.FS, d.o.Dir, d.man)
	if m == nil {
		return nil
	}
	d.setManifest(m)
	if d.readOnly {
		return nil
	}

	return parallel(len(shards), func(i int) error {
		var names []string
		for _, seg := range shards[i].segs {
			names = append(names, seg.path())
		}
		return shards[i].syncAhead(names...)
	})
}
