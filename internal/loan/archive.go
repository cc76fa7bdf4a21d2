package loan

import (
	"context"

	"github.com/kevydb/kevy/internal/history"
)

// OpenPlace opens a data directory or an archive. It is nil unless the program imports package
// kevyarchive.
var OpenPlace func(ctx context.Context, name string) (Place, error)

// Place is an open data directory or archive.
type Place struct {
	history.Source
	// At returns the source from which the tools would read a point. It is nil for a data directory.
	At    func(context.Context, history.Point) (src history.Source, done func(), err error)
	Close func()
}
