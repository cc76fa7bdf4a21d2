package source

import (
	"context"
	"errors"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/former"
)

// OpenGroups opens all histories of all groups if a place is the archive of a cluster. Any
// other place is that of one group. Call done after the last use of the sources.
func OpenGroups(ctx context.Context, place string) (sources []history.Source, done func(), err error) {
	place = Resolve(place)
	url, id, err := archive.SplitHistory(place)
	if !IsURL(place) || id != 0 || err != nil || checkReadable(place) != nil { // Open reports what is wrong
		src, done, err := Open(ctx, place)
		return []history.Source{src}, done, err
	}
	store, err := archive.OpenStore(url)
	if err != nil {
		return nil, nil, err
	}
	groups, err := archive.Groups(ctx, store)
	if err != nil {
		return nil, nil, err
	}

	var all []former.Place
	if len(groups) == 0 {
		all, err = openAll(ctx, store)
	} else {
		all, err = openFolders(ctx, url, groups...)
	}
	for _, p := range all {
		sources = append(sources, p.Source)
	}
	return sources, func() { closeAll(all) }, err
}

// openFolders opens all histories in the folders of some groups, given the archive URL of their
// cluster. It adds those at the URL itself, where the first group may continue an older archive.
// The caller must check whose histories these are.
func openFolders(ctx context.Context, url string, groups ...string) (all []former.Place, err error) {
	var places []string
	for _, group := range groups {
		places = append(places, archive.GroupURL(url, group))
	}
	for _, place := range append(places, url) {
		found, err := openIfExists(ctx, place)
		if err != nil {
			closeAll(all)
			return nil, err
		}
		for _, p := range found {
			p.Source.Spare = p.Source.Spare || place == url
			all = append(all, p)
		}
	}
	return all, nil
}

// openIfExists is openAll for a place that may have no archive.
func openIfExists(ctx context.Context, url string) ([]former.Place, error) {
	store, err := archive.OpenStore(url)
	if err != nil {
		return nil, err
	}
	if exists, err := archive.Exists(ctx, store); !exists || err != nil {
		return nil, err
	}
	return openAll(ctx, store)
}

// openAll opens the histories of an archive in the order of archive.OpenAll.
func openAll(ctx context.Context, store archive.Store) (all []former.Place, err error) {
	c, err := archive.ReadCatalog(ctx, store)
	if err != nil {
		return nil, err
	}
	histories, dir, err := c.OpenAll(ctx)
	for i, fsys := range histories {
		src, done, _ := sourceOf(fsys, dir, nil) // it only passes an error on
		src.Spare = i > 0
		all = append(all, former.Place{Source: src, Close: done})
	}
	return all, err
}

func closeAll(places []former.Place) {
	for _, p := range places {
		p.Close()
	}
}

// defaultOf returns the history that an archive's URL stands for. That is the current one, unless
// it is of a drained group, and a later group of the cluster has taken the name.
func defaultOf(all []former.Place) former.Place {
	if len(all) == 1 || !all[1].Source.Shared || all[1].Source.CutMS <= all[0].Source.CutMS {
		return all[0]
	}
	if old := newestMarker(all[0].Source); old != nil && old.Complete().Empty() {
		if m := newestMarker(all[1].Source); m != nil && m.Cluster == old.Cluster {
			return all[1]
		}
	}
	return all[0]
}

// newestMarker returns nil if a history has no marker, or can't be read.
func newestMarker(src history.Source) *slot.Marker {
	h, err := history.Open(src)
	if err != nil {
		return nil
	}
	defer h.Close()
	marker, _ := h.NewestMarker(nil) // nil after an error
	return marker
}

// groupStore returns the folder of a group below the archive URL of its cluster. If the group has
// no folder, it returns the URL itself, where the first group may continue an older archive.
func groupStore(ctx context.Context, url, group string) (archive.Store, error) {
	for _, place := range []string{archive.GroupURL(url, group), url} {
		store, err := archive.OpenStore(place)
		if err != nil {
			return nil, err
		}
		if exists, err := archive.Exists(ctx, store); exists || err != nil {
			return store, err
		}
	}
	return nil, errors.New("there is no archive of group " + group)
}
