package log

import (
	"errors"
	"slices"
)

// Damage can take the end of a shard's log away, or all of the log. Open refuses such a directory.
// Examine opens what is left, because the snapshots and the other shards may be undamaged.

// endAt makes g the current generation of a shard that has lost all segments of later ones.
func (s *shardScan) endAt(g uint64) error {
	man := *s.man
	for i, l := range man.Lineage {
		if l.Generation == g {
			man.Lineage, s.lostLineage = slices.Clip(man.Lineage[:i+1]), slices.Clone(man.Lineage[i+1:])
			s.man = &man
			return nil
		}
	}
	return &CorruptError{File: s.newest().path(), Position: 0, Err: corruptf("generation %d is not in the manifest", g)}
}

// endAtStart gives an empty log to a shard that has no readable segment. The log consists of one
// placeholder segment, at the start of the oldest generation on record. endAtStart fails if a
// segment is unreadable for another reason than damage, such as permissions or an unknown version.
//
// REQUIRES: s.tolerant is set. s.damage has at least one error.
func (s *shardScan) endAtStart() error {
	if !allDamage(s.damage) {
		return errors.Join(s.damage...)
	}
	first := s.man.Lineage[0]
	seg := &segment{
		shard: s.shard, number: s.man.FirstLive, generation: first.Generation,
		fs: s.fs, dir: s.dir, absent: true,
	}
	s.segs, s.size, s.end = []*segment{seg}, headerBytes, tailState{pos: headerBytes}
	s.lost = s.damage[len(s.damage)-1]
	return s.endAt(first.Generation)
}

// noteEnds notes for each shard why a start would refuse the end of its log. It reports whether a
// shard has lost its end.
func noteEnds(m *manifest, shards []*shardScan) (lost bool) {
	for _, s := range shards {
		if _, err := s.checkEnd(m.Clean); err != nil {
			s.damage, s.lost = append(s.damage, err), err
		}
		lost = lost || s.lost != nil
	}
	return lost
}

// checkEnd returns a *CorruptError if the manifest, the durable mark or the newest snapshot shows
// that frames are missing at the end of the log. closed says that the manifest has the end on
// record. clean reports whether the file ends exactly there.
func (s *shardScan) checkEnd(closed bool) (clean bool, err error) {
	if s.newest().absent {
		return false, nil // the damage is noted already
	}
	if closed {
		if clean, err = s.checkClean(); err != nil {
			return false, err
		}
	}
	if err := s.checkDurable(s.mark.cursor); err != nil || closed || s.snapshot == nil {
		return clean, err
	}
	return false, s.checkDurable(*s.snapshot) // a snapshot is published after its frames are durable
}
