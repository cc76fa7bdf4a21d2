package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// Lost is an archive whose manifest is lost or damaged. FS shows its objects as a directory that
// has lost its MANIFEST. For each segment it has the sealed object, or the parts that follow each
// other from the first byte on. It also has the snapshot sets.
//
// Only the names of the objects are known, so a reader must check everything in them. Opening
// computes the checksum of each object, so that later reads are sure to return the same bytes.
type Lost struct {
	*FS
	// Notes say what was left out: remains of interrupted passes.
	Notes []string
	// Several says that the objects are of several histories. FS shows the one that began last.
	Several bool

	store   Store
	ctx     context.Context
	id      int               // id of the history that is shown
	version string            // of the damaged manifest; "" if there is none
	head    *manifest         // nil unless only pages are lost
	names   map[string]string // full names of objects by their plain names
	sizes   map[string]int64  // sizes by plain names
	sums    map[string]object
	shards  map[int]map[uint64]*segment
	copies  []*log.Copy
	read    func(bytes int64)
}

// OpenLost opens an archive whose manifest is lost or damaged. It calls read, if not nil, with the
// number of bytes read so far and their total. Call Close afterwards.
func OpenLost(ctx context.Context, s Store, read func(done, total int64)) (l *Lost, dir string, err error) {
	l = &Lost{
		FS: newFS(s, newCache(ctx, s)), store: s, ctx: ctx, sums: make(map[string]object),
		shards: make(map[int]map[uint64]*segment),
	}

	if err := l.checkManifest(); err != nil {
		return nil, "", err
	}
	if err := l.list(); err != nil {
		return nil, "", err
	}

	// Checksums were only in the manifest, so every object is read now. That takes long.
	total := int64(0)
	for _, size := range l.sizes {
		total += size
	}
	done := int64(0)
	l.read = func(bytes int64) {
		if done += bytes; read != nil {
			read(done, total)
		}
	}

	if err := errors.Join(l.findSegments(), l.findSets()); err != nil {
		l.Close()
		return nil, "", err
	}
	return l, l.dir, nil
}

// checkManifest returns an error unless the head or a page is missing or damaged. It remembers the
// head's version, so that Rebuild does not overwrite what somebody else writes meanwhile.
func (l *Lost) checkManifest() error {
	m, version, err := loadManifest(l.ctx, l.store)
	if errors.Is(err, ErrCorrupt) {
		l.version, err = l.store.Version(l.ctx, manifestName)
		return err
	}
	if err != nil || m == nil {
		return err
	}

	// The current history is mended first. Each other one needs another run.
	p := newPager(l.ctx, l.store)
	hurt := m.best(func(h *history) bool {
		for _, pg := range p.walk(h.Pages, nil) {
			if pg == nil {
				return true
			}
		}
		return false
	})
	if hurt == nil {
		return fmt.Errorf("%s has a readable %s: leave out --rebuild-manifest", l.store, manifestName)
	}
	l.version, l.head = version, m
	l.id = hurt.ID
	return cmp.Or(p.err, p.closed())
}

// candidates returns the objects that may belong to the history. Without a head, those are all, and
// the history is the one that began last.
func (l *Lost) candidates() (all []unnamedObject, err error) {
	err = l.store.List(l.ctx, "", func(e Entry) {
		if _, from, ok := splitName(e.Name); ok && e.Name != manifestName && !strings.HasPrefix(e.Name, pagesFolder) {
			all = append(all, unnamedObject{e.Name, e.Size, from})
		}
	})
	if l.head == nil {
		for _, o := range all {
			l.id = max(l.id, o.from.history, 1)
		}
		return all, err
	}

	h, p := l.head.at(l.id), newPager(l.ctx, l.store)
	needs, strangers := p.needs(&manifest{Histories: []history{*h}}), l.head.strangers(h)
	all = slices.DeleteFunc(all, func(o unnamedObject) bool {
		return o.from.history > l.id || strangers[o.from.history] || !needs(o.name)
	})
	return all, cmp.Or(err, p.err)
}

// list finds the objects of the history. Older objects may belong to several histories.
func (l *Lost) list() error {
	all, err := l.candidates()
	if err == nil && len(all) == 0 {
		err = fmt.Errorf("%s is not an archive: it has no objects of one", l.store)
	}

	l.Several = slices.ContainsFunc(all, func(o unnamedObject) bool { return max(o.from.history, 1) != l.id })
	if l.Several && l.head == nil {
		l.Notes = append(l.Notes, fmt.Sprintf("the objects are of several histories. This is history %d, which began "+
			"last, and may not have been the current one. A server deletes the others, so copy the archive first", l.id))
	}

	// The newest history shares the older segments of other histories, but not those after the point
	// where they part. Only the names show that: find the newest history that wrote each segment and
	// set, and the last segment that the history l.id wrote in each shard.
	newest, last, sets := make(map[string]int), make(map[string]string), false
	for _, o := range all {
		group := groupOf(o.name)
		newest[group] = max(newest[group], o.from.history)
		if o.from.history == l.id {
			dir := path.Dir(group)
			last[dir] = max(last[dir], group)
			sets = sets || (dir == "snapshots" && l.head == nil)
		}
	}

	// Choose one object for each plain name. Leave out what belongs only to other histories.
	chosen := make(map[string]unnamedObject)
	for _, o := range all {
		group := groupOf(o.name)
		dir := path.Dir(group)
		switch {
		case o.from.history < newest[group]: // a newer history has written this segment again
		case dir != "snapshots" && last[dir] != "" && group > last[dir]: // another history continued there
		case dir == "snapshots" && sets && o.from.history < l.id: // perhaps after the point where the histories part
		default:
			if plain, _, _ := splitName(o.name); chosen[plain].name == "" || chosen[plain].from.ms < o.from.ms {
				chosen[plain] = o
			}
		}
	}

	l.names, l.sizes = make(map[string]string), make(map[string]int64)
	for plain, o := range chosen {
		l.names[plain], l.sizes[plain] = o.name, o.size
	}
	return err
}

// groupOf returns the segment or snapshot set that an object belongs to.
func groupOf(name string) string {
	if id := setOf(name); id != "" {
		return "snapshots/" + id
	}
	group, _, _ := strings.Cut(name, ".")
	return group
}

// Close releases what was fetched. REQUIRES: all files are closed.
func (l *Lost) Close() {
	for _, c := range l.copies {
		c.Close()
	}
	l.FS.Close()
}

// sum reads an object and returns its description for a manifest.
func (l *Lost) sum(name string) (object, error) {
	if o, ok := l.sums[name]; ok {
		return o, nil
	}
	size, crc, err := sumObject(l.ctx, l.store, l.names[name])
	if err == nil && size != l.sizes[name] {
		err = fmt.Errorf("%w: %s/%s is listed with %d bytes, and has %d", ErrCorrupt, l.store, l.names[name],
			l.sizes[name], size)
	}
	l.sums[name] = object{l.names[name], size, crc}
	l.read(size)
	return l.sums[name], err
}

// segmentObjects are the plain names of a segment's objects.
type segmentObjects struct {
	sealed string
	parts  []named
}

// named is a part with the positions in its name.
type named struct {
	name     string
	from, to int64
}

// findSegments finds the segments and shows them.
func (l *Lost) findSegments() error {
	// Group the objects by shard and segment. A segment can have both parts and a sealed object,
	// because replaced objects are deleted only after a delay.
	found := make(map[int]map[uint64]*segmentObjects)
	for name, size := range l.sizes {
		dir, file, _ := strings.Cut(name, "/")
		number, kind, _ := strings.Cut(file, ".")
		shard, err := strconv.Atoi(strings.TrimPrefix(dir, "shard-"))
		if err != nil || strings.HasSuffix(name, guideSuffix) {
			continue // it has no frames of the log
		}
		n, err := strconv.ParseUint(number, 10, 64)
		if err != nil {
			return fmt.Errorf("%w: %s/%s is no name of a segment", ErrCorrupt, l.store, l.names[name])
		}

		if found[shard] == nil {
			found[shard] = make(map[uint64]*segmentObjects)
		}
		s := found[shard][n]
		if s == nil {
			s = &segmentObjects{}
			found[shard][n] = s
		}

		if kind == "sealed" {
			s.sealed = name
			continue
		}

		// The name of a part has its range of bytes, so a truncated part shows without a read.
		p := named{name: name}
		if _, err := fmt.Sscanf(kind, "seg.%d-%d", &p.from, &p.to); err != nil || p.to-p.from != size {
			return fmt.Errorf("%w: %s/%s has %d bytes", ErrCorrupt, l.store, l.names[name], size)
		}
		s.parts = append(s.parts, p)
	}

	for shard, segments := range found {
		if err := l.showShard(shard, segments); err != nil {
			return fmt.Errorf("shard %d: %w", shard, err)
		}
	}
	return nil
}

// showShard shows the segments of a shard. Incomplete segments at the start are left out: they were
// being deleted.
func (l *Lost) showShard(shard int, found map[uint64]*segmentObjects) error {
	numbers := slices.Sorted(maps.Keys(found))
	have := make(map[uint64]*segment)
	l.shards[shard] = have
	for i, n := range numbers {
		s, newest := found[n], i == len(numbers)-1

		// A segment needs a sealed object, or parts that reach from its first byte to its last known one.
		chain, end := longest(s.parts)
		switch whole := chain != nil && end == lastByte(s.parts); {
		case s.sealed != "" && !newest || whole:
		case s.sealed != "":
			chain = nil
		case len(have) == 0 && !newest:
			l.Notes = append(l.Notes,
				fmt.Sprintf("shard %d: of segment %d, the oldest, only a part is there: left out", shard, n))
			continue
		default:
			return fmt.Errorf("%w: segment %d: bytes from %d on are in no object of %s", ErrCorrupt, n, end, l.store)
		}

		// Folding across a gap would give a state that never existed.
		if len(have) > 0 && have[n-1] == nil {
			return fmt.Errorf("%w: segment %d is in no object of %s, and %d is: what lies before it does not lead on; it can "+
				"be tried again when the objects of older segments have been put elsewhere", ErrCorrupt, n-1, l.store, n)
		}

		if newest && chain != nil {
			s.sealed = "" // it was still being uploaded; the manifest named the parts
		}

		g, err := l.show(shard, n, s.sealed, chain, newest)
		if err != nil {
			return err
		}
		have[n] = g
	}
	return nil
}

// show shows a segment. It prefers the sealed object. The newest segment of a log is never sealed,
// so it is always shown uncompressed.
func (l *Lost) show(shard int, n uint64, sealed string, chain []named, newest bool) (*segment, error) {
	g := &segment{Number: n}
	file := fmt.Sprintf("shard-%02d/%020d", shard, n)
	if sealed == "" {
		for _, p := range chain {
			o, err := l.sum(p.name)
			if err != nil {
				return nil, err
			}
			g.Parts = append(g.Parts, part{object: o, From: p.from})
		}
		l.add(file+".seg", &entry{objects: g.objects(), unsealed: true, size: size(g.objects())})
		if newest {
			return g, l.checkEnd(shard, n)
		}
		return g, nil
	}

	o, err := l.sum(sealed)
	if err != nil {
		return nil, err
	}
	g.Sealed = &o
	e := &entry{objects: g.objects(), size: o.Size}
	if !newest {
		l.add(file+".sealed", e)
		if l.names[file+guideSuffix] != "" {
			guide, err := l.sum(file + guideSuffix)
			g.Guide = &guide
			return g, err
		}
		return g, nil
	}

	// Package log would take a sealed newest segment for a sign that a later one is missing. So the
	// object is opened in an FS of its own, and its raw bytes are shown.
	alone := newFS(l.store, l.cache)
	alone.add(file+".sealed", e)
	c, err := log.OpenSegment(alone, alone.dir, shard, n)
	if err != nil {
		return nil, err
	}
	l.copies = append(l.copies, c)
	l.add(file+".seg", &entry{uncompressed: c, size: c.Size()})
	return g, nil
}

// checkEnd checks that the newest segment ends with a complete group. In an archive it always does,
// unlike in a directory after a crash.
func (l *Lost) checkEnd(shard int, n uint64) error {
	c, err := log.OpenSegment(l, l.dir, shard, n)
	if err != nil {
		return err
	}
	defer c.Close()

	st := log.NewStream(c, fmt.Sprintf("%s/shard-%02d/%020d.seg", l.dir, shard, n), shard, c.Start(),
		log.HeaderBytes, c.Size())
	defer st.Close()

	// Package log would drop an incomplete last group as an unclean tail, and hide the damage.
	whole := true
	for {
		f, err := st.Next()
		switch {
		case err == nil:
			whole = f.GroupLast
			continue
		case !errors.Is(err, io.EOF):
			return err
		case !whole:
			return fmt.Errorf("%w: segment %d ends within a group", ErrCorrupt, n)
		}
		return nil
	}
}

// longest returns the longest chain of parts that begins at byte 0, and where the chain ends.
// Merged parts and the parts that they have replaced may both exist.
func longest(parts []named) (chain []named, end int64) {
	slices.SortFunc(parts, func(a, b named) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) })

	// Going backwards, the best chain from the end of each part on is known already. Of chains that
	// reach equally far, the one with fewer parts has the merged ones.
	best := make(map[int64][]named) // by first byte
	for _, p := range slices.Backward(parts) {
		c := append([]named{p}, best[p.to]...)
		old := best[p.from]
		if further := cmp.Compare(lastByte(c), lastByte(old)); further > 0 || further == 0 && len(c) < len(old) {
			best[p.from] = c
		}
	}
	return best[0], lastByte(best[0])
}

// lastByte returns where the last of the parts ends.
func lastByte(parts []named) (end int64) {
	for _, p := range parts {
		end = max(end, p.to)
	}
	return end
}

// findSets shows the snapshot sets that are complete. The description (SET) is written last and
// deleted last.
func (l *Lost) findSets() error {
	// The descriptions say which files a set needs. They are read in an FS of their own, so that an
	// incomplete set never appears in l.FS.
	described := newFS(l.store, l.cache)
	sets := make(map[string][]string) // by id: the objects
	for name := range l.sizes {
		id := setOf(name)
		if id == "" {
			continue
		}
		sets[id] = append(sets[id], name)
		if path.Base(name) == snapshot.SetFile {
			if err := l.showIn(described, name); err != nil {
				return err
			}
		}
	}

	for _, id := range slices.Sorted(maps.Keys(sets)) {
		if !l.complete(described, id) {
			l.Notes = append(l.Notes, fmt.Sprintf("snapshot set %s is there in part only: left out", id))
			continue
		}
		for _, name := range sets[id] {
			if err := l.showIn(l.FS, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// showIn shows an object as a file of f.
func (l *Lost) showIn(f *FS, name string) error {
	o, err := l.sum(name)
	if err != nil {
		return err
	}
	f.add(name, &entry{objects: []object{o}, size: o.Size})
	return nil
}

// complete reports whether all objects of a set exist. A set with a damaged description counts as
// complete. Reading it will then fail.
func (l *Lost) complete(described *FS, id string) bool {
	if _, there := l.sizes[setObject(id, snapshot.SetFile)]; !there {
		return false
	}
	set, err := snapshot.ReadSet(described, l.dir, id)
	for i := range set.Shards {
		if _, there := l.sizes[shardObject(id, i)]; err == nil && !there {
			return false
		}
	}
	return true
}

// setOf returns the id of the set that an object belongs to, or "" if it belongs to none.
func setOf(name string) string {
	if rest, ok := strings.CutPrefix(name, "snapshots/"); ok {
		return path.Dir(rest)
	}
	return ""
}
