// Package source opens what users name to read a history from: a data directory or an archive.
//
// It is apart from package past because it imports the archive. The embedded store imports past,
// and must not link the S3 client.
package source

import (
	"context"
	"strings"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/vfs"
)

// IsURL reports whether a place is the URL of an archive and not the name of a directory.
func IsURL(place string) bool { return strings.Contains(place, "://") }

// Open opens a data directory or an archive, by its path or its URL. It refuses an ambiguous
// archive. Call done after the last use of src, to remove what was fetched.
func Open(ctx context.Context, place string) (src history.Source, done func(), err error) {
	o, err := OpenAt(ctx, place, history.Latest(), nil)
	if err != nil {
		return src, nil, err
	}
	return o.Source, o.Close, nil
}

// OpenOwn opens the archive of a running store, as history.Reach needs it. url is the store's
// setting, which may be "". group is the name of its group in a cluster, or "".
func OpenOwn(ctx context.Context, url, group string, owner archive.Owner) (src history.Source, done func(), err error) {
	var store archive.Store
	switch {
	case url == "":
		return src, nil, nil
	case group == "":
		store, err = archive.Open(ctx, url)
	default:
		store, err = groupStore(ctx, url, group)
	}
	if err != nil {
		return src, nil, err
	}
	return Of(archive.OpenOwn(ctx, store, owner))
}

// Of turns the results of opening an archive into those of Open.
func Of(fsys *archive.FS, dir string, err error) (history.Source, func(), error) {
	if fsys == nil || err != nil {
		return history.Source{}, nil, err
	}
	src := history.Source{
		FS: fsys, Dir: dir, Notes: fsys.Notes, Doubtful: fsys.Unproven, Joints: fsys.Joints, CutMS: fsys.CutMS,
		Shared: fsys.Shared, Superseded: fsys.Superseded, Outage: fsys.Outage, HistoryID: fsys.ID,
		FromMS: fsys.FromMS, Damage: fsys.Damage, Closed: fsys.Closed,
		Excerpt: func(n history.Need) (vfs.FS, bool, error) { return fsys.Excerpt(archive.Need(n)) },
	}
	if fsys.Origin != nil {
		src.Origin = func() (history.Source, func(), error) { return Of(fsys.Origin()) }
	}
	return src, fsys.Close, nil
}
