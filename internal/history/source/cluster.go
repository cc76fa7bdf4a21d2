package source

import (
	"context"
	"errors"
	"slices"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
)

// OpenGroups opens the archives of all groups if a place is the archive URL of a cluster. Any other
// place is that of one group. Call done after the last use of the sources.
func OpenGroups(ctx context.Context, place string) (sources []history.Source, done func(), err error) {
	places, err := groupPlaces(ctx, place)
	if err != nil {
		return nil, nil, err
	}
	var closers []func()
	done = func() {
		for _, closer := range closers {
			closer()
		}
	}
	for _, place := range places {
		src, closer, err := Open(ctx, place)
		if err != nil {
			done()
			return nil, nil, err
		}
		sources, closers = append(sources, src), append(closers, closer)
	}
	return sources, done, nil
}

// groupPlaces returns the places that OpenGroups opens.
func groupPlaces(ctx context.Context, place string) (places []string, err error) {
	url, id, err := archive.SplitHistory(place)
	if !IsURL(place) || id != 0 || err != nil {
		return []string{place}, nil // Open reports a wrong URL
	}
	store, err := archive.OpenStore(url)
	if err != nil {
		return nil, err
	}
	groups, err := archive.Groups(ctx, store)
	if len(groups) == 0 || err != nil {
		return []string{place}, err
	}
	for _, group := range groups {
		places = append(places, archive.GroupURL(url, group))
	}

	// An archive at the URL itself is that of the first group, unless the group has a folder by now.
	if exists, err := archive.Exists(ctx, store); !exists || err != nil {
		return places, err
	}
	first, err := groupAt(ctx, url)
	if first != "" && !slices.Contains(groups, first) {
		places = append(places, url)
	}
	return places, err
}

// groupAt returns the name of the group whose archive is at a URL, or "" if it is of no cluster.
func groupAt(ctx context.Context, url string) (string, error) {
	src, done, err := Open(ctx, url)
	if err != nil {
		return "", err
	}
	defer done()
	h, err := history.Open(src)
	if err != nil {
		return "", err
	}
	defer h.Close()
	marker, err := h.NewestMarker(nil)
	if marker == nil {
		return "", err
	}
	return marker.Group, nil
}

// openGroup opens the current history in the archive of one group, given the archive URL of its
// cluster. The caller must check whose history that is.
func openGroup(ctx context.Context, url, group string) (src history.Source, done func(), err error) {
	store, err := groupStore(ctx, url, group)
	if err != nil {
		return src, nil, err
	}
	return sourceOf(archive.OpenFS(ctx, store))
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
