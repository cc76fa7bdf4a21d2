package source

import (
	"context"

	"github.com/kevydb/kevy/internal/archive"
)

// Places returns the places of the groups that a place has. If it is the archive URL of a cluster,
// these are the folders of the groups, and then the URL itself if the first group's archive is
// there. Any other place is that of one group.
func Places(ctx context.Context, place string) (places []string, err error) {
	if !IsURL(place) {
		return []string{place}, nil
	}
	url, history, err := archive.SplitHistory(place)
	if err != nil || history != 0 {
		return []string{place}, err
	}
	store, err := archive.OpenStore(url)
	if err != nil {
		return nil, err
	}
	groups, err := archive.Groups(ctx, store)
	if err != nil {
		return nil, err
	}
	for _, group := range groups {
		places = append(places, archive.GroupURL(url, group))
	}
	exists, err := archive.Exists(ctx, store)
	if exists || len(places) == 0 {
		places = append(places, place)
	}
	return places, err
}

// PlaceOf returns where the archive of a group is, given the archive URL of its cluster. If the
// group has no folder, that is the URL itself. The caller must then check whose archive it gets.
func PlaceOf(ctx context.Context, url, group string) (string, error) {
	folder := archive.GroupURL(url, group)
	store, err := archive.OpenStore(folder)
	if err != nil {
		return "", err
	}
	if exists, err := archive.Exists(ctx, store); exists || err != nil {
		return folder, err
	}
	return url, nil
}
